/* A sound card in software for a program under test: an ALSA plugin that takes stereo at 48 kHz by its own clock.
 *
 * It has the type, the settings and the files that chaos/src/sound/card.rs reads: FILE.s16 is what it was given, in mono, and FILE.idx
 * has a line "start NS RATE FRAME" for each time that it began to play, and "stop NS PLAYED GIVEN stop|xrun" when that ended.
 *
 * Settings that make it as imperfect as real cards:
 *   ppm            its clock is fast by this much
 *   step_us        its pointer moves in steps of this length
 *   delay_runs_on  1: the delay is interpolated between steps
 *   jitter_us      the timestamp of each step is late by up to this much
 * A plugin can't set timestamps. They move with the pointer only if this library is also in LD_PRELOAD.
 *
 * With CARD_REAL_TIME in the environment, the thread that feeds the card gets real-time priority, if this user may give it.
 *
 * Benchmarks build it with -DEXACT_WAKEUPS: it then wakes the program only when there is room, so it adds no delay or CPU time.
 */
#include <alsa/asoundlib.h>
#include <alsa/pcm_external.h>
#include <sched.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#define RATE 48000
/* No divisor of a step or a period, so that wakeups are late by varying amounts. */
#define WAKE_EVERY_NS 1300000

struct card {
    snd_pcm_ioplug_t plug;
    FILE *sound, *index;
    double rate;          /* frames in a second of CLOCK_MONOTONIC */
    long long began_ns;   /* 0 while it stands */
    long long before;     /* frames in the file before this stretch */
    long long given;      /* frames of this stretch */
    long long step;       /* frames that the pointer moves at a time */
    long long room;       /* free frames at which the program is woken; 0: a period */
    double jitter_ns;
    int delay_runs_on;
};

static struct card *_Atomic running;

static long long monotonic_ns(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000000LL + now.tv_nsec;
}

static long long played(const struct card *card) {
    return card->began_ns ? (long long)((monotonic_ns() - card->began_ns) * 1e-9 * card->rate) : 0;
}

static long long stepped(const struct card *card) {
    return played(card) / card->step * card->step;
}

/* The program may write again once the pointer has passed this frame. */
static long long writable_at(const struct card *card) {
    return card->given - (long long)card->plug.buffer_size + (card->room ? card->room : (long long)card->plug.period_size);
}

static void schedule_wakeup(const struct card *card) {
#ifdef EXACT_WAKEUPS
    long long frame = writable_at(card);
    /* 1 is in the past, and 0 disarms the timer. */
    long long ns = frame <= 0 ? 1 : card->began_ns ? card->began_ns + (long long)(frame * 1e9 / card->rate) + 2000 : 0;
    const struct itimerspec wakeup = {.it_value = {ns / 1000000000, ns % 1000000000}};
    timerfd_settime(card->plug.poll_fd, TFD_TIMER_ABSTIME, &wakeup, NULL);
#endif
}

static int sw_params(snd_pcm_ioplug_t *plug, snd_pcm_sw_params_t *params) {
#ifdef EXACT_WAKEUPS
    struct card *card = plug->private_data;
    snd_pcm_uframes_t room;
    if (!snd_pcm_sw_params_get_avail_min(params, &room)) card->room = room;
#endif
    return 0;
}

/* Replaces ALSA's function: as in Linux, a running card's timestamp is that of the pointer's last move. */
void snd_pcm_status_get_htstamp(const snd_pcm_status_t *status, snd_htimestamp_t *timestamp) {
    const struct card *card = running;
    long long ns = monotonic_ns();
    if (card) {
        uint64_t frames = stepped(card), hash = frames * 0x9E3779B97F4A7C15u;
        hash = (hash ^ hash >> 29) * 0x9E3779B97F4A7C15u;
        ns = card->began_ns + (long long)(frames * 1e9 / card->rate + (hash >> 48) / 65536.0 * card->jitter_ns);
    }
    *timestamp = (snd_htimestamp_t){ns / 1000000000, ns % 1000000000};
}

static int start(snd_pcm_ioplug_t *plug) {
    struct card *card = plug->private_data;
    if (getenv("CARD_REAL_TIME")) sched_setscheduler(0, SCHED_RR, &(struct sched_param){.sched_priority = 2});
    card->began_ns = monotonic_ns();
    running = card;
    schedule_wakeup(card);
    fprintf(card->index, "start %lld %f %lld\n", card->began_ns, card->rate, card->before);
    return fflush(card->index) ? -EIO : 0;
}

static int stop(snd_pcm_ioplug_t *plug) {
    struct card *card = plug->private_data;
    if (running == card) running = NULL;
    if (card->began_ns) {
        long long frames = played(card);
        int ran_dry = frames > card->given;
        fprintf(card->index, "stop %lld %lld %lld %s\n", monotonic_ns(), ran_dry ? card->given : frames, card->given,
                ran_dry ? "xrun" : "stop");
    }
    card->before += card->given;
    card->began_ns = card->given = 0;
    schedule_wakeup(card);
    return 0;
}

static snd_pcm_sframes_t pointer(snd_pcm_ioplug_t *plug) {
    const struct card *card = plug->private_data;
    return played(card) > card->given ? -EPIPE : stepped(card) % (long long)plug->buffer_size;
}

static int delay(snd_pcm_ioplug_t *plug, snd_pcm_sframes_t *frames) {
    const struct card *card = plug->private_data;
    *frames = card->given - (card->delay_runs_on ? played(card) : stepped(card));
    return *frames < 0 ? -EPIPE : 0;
}

static snd_pcm_sframes_t transfer(snd_pcm_ioplug_t *plug, const snd_pcm_channel_area_t *areas,
                                  snd_pcm_uframes_t offset, snd_pcm_uframes_t frames) {
    struct card *card = plug->private_data;
    const int16_t *stereo = (const int16_t *)areas->addr + 2 * offset;
    for (snd_pcm_uframes_t frame = 0; frame < frames; frame++, stereo += 2) {
        int16_t mono = (stereo[0] + stereo[1]) / 2;
        fwrite(&mono, sizeof mono, 1, card->sound);
    }
    card->given += frames;
    schedule_wakeup(card);
    return fflush(card->sound) ? -EIO : (snd_pcm_sframes_t)frames;
}

static int poll_revents(snd_pcm_ioplug_t *plug, struct pollfd *polled, unsigned count, unsigned short *events) {
    const struct card *card = plug->private_data;
    uint64_t ticks;
    if (read(plug->poll_fd, &ticks, sizeof ticks) < 0 && errno != EAGAIN) return -errno;
    *events = stepped(card) >= writable_at(card) ? POLLOUT : 0;
    schedule_wakeup(card);
    return 0;
}

static int release(snd_pcm_ioplug_t *plug) {
    struct card *card = plug->private_data;
    stop(plug);
    close(plug->poll_fd);
    fclose(card->sound);
    fclose(card->index);
    free(card);
    return 0;
}

static const snd_pcm_ioplug_callback_t callbacks = {
    .start = start, .stop = stop, .prepare = stop, .pointer = pointer, .delay = delay, .transfer = transfer, .close = release,
    .poll_revents = poll_revents, .sw_params = sw_params,
};

static FILE *append(const char *file, const char *extension) {
    char path[4096];
    snprintf(path, sizeof path, "%s.%s", file, extension);
    return fopen(path, "ae");
}

static void allow_only(snd_pcm_ioplug_t *plug, int what, unsigned value) {
    snd_pcm_ioplug_set_param_list(plug, what, 1, &value);
}

static double number(snd_config_t *conf, const char *name) {
    snd_config_t *setting;
    double value = 0;
    if (!snd_config_search(conf, name, &setting)) snd_config_get_ireal(setting, &value);
    return value;
}

SND_PCM_PLUGIN_DEFINE_FUNC(rig) {
    snd_config_t *setting;
    const char *file;
    if (stream != SND_PCM_STREAM_PLAYBACK || snd_config_search(conf, "file", &setting) || snd_config_get_string(setting, &file))
        return -EINVAL;
    const struct itimerspec wakeups = {{0, WAKE_EVERY_NS}, {0, WAKE_EVERY_NS}};
    int timer = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    if (timer < 0 || timerfd_settime(timer, 0, &wakeups, NULL)) return -errno;

    struct card *card = calloc(1, sizeof *card);
    if (!card || !(card->sound = append(file, "s16")) || !(card->index = append(file, "idx"))) return -errno;
    card->rate = RATE * (1 + number(conf, "ppm") * 1e-6);
    card->step = number(conf, "step_us") * RATE / 1e6;
    if (card->step < 1) card->step = 1;
    card->jitter_ns = number(conf, "jitter_us") * 1e3;
    card->delay_runs_on = number(conf, "delay_runs_on");
    card->before = ftell(card->sound) / 2;
    card->plug = (snd_pcm_ioplug_t){
        .version = SND_PCM_IOPLUG_VERSION, .name = "a test's sound card", .callback = &callbacks, .private_data = card,
        .poll_fd = timer, .poll_events = POLLIN,
    };
    int failed = snd_pcm_ioplug_create(&card->plug, name, stream, mode);
    if (failed) return failed;
    allow_only(&card->plug, SND_PCM_IOPLUG_HW_ACCESS, SND_PCM_ACCESS_RW_INTERLEAVED);
    allow_only(&card->plug, SND_PCM_IOPLUG_HW_FORMAT, SND_PCM_FORMAT_S16_LE);
    allow_only(&card->plug, SND_PCM_IOPLUG_HW_CHANNELS, 2);
    allow_only(&card->plug, SND_PCM_IOPLUG_HW_RATE, RATE);
    snd_pcm_ioplug_set_param_minmax(&card->plug, SND_PCM_IOPLUG_HW_PERIODS, 2, 32);
    snd_pcm_ioplug_set_param_minmax(&card->plug, SND_PCM_IOPLUG_HW_BUFFER_BYTES, 1 << 10, 1 << 17);
    *pcmp = card->plug.pcm;
    return 0;
}
SND_PCM_PLUGIN_SYMBOL(rig);
