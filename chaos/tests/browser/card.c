/* A sound card in software for a browser under test: an ALSA plugin that takes stereo at 48 kHz by its own clock.
 *
 * It has the type, the settings and the files that chaos/src/card.rs reads: FILE.s16 is what it was given, in mono, and FILE.idx
 * has a line "start NS RATE FRAME" for each time that it began to play. Chromium asks for free room and never waits on a
 * descriptor, so the card wakes nobody.
 */
#include <alsa/asoundlib.h>
#include <alsa/pcm_external.h>
#include <stdint.h>
#include <time.h>

#define RATE 48000

struct card {
    snd_pcm_ioplug_t plug;
    FILE *sound, *index;
    double rate;          /* frames in a second of CLOCK_MONOTONIC */
    long long began_ns;   /* 0 while it stands */
    long long before;     /* frames in the file before this stretch */
    long long given;      /* frames of this stretch */
};

static long long monotonic_ns(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000000LL + now.tv_nsec;
}

static long long played(const struct card *card) {
    return card->began_ns ? (long long)((monotonic_ns() - card->began_ns) * 1e-9 * card->rate) : 0;
}

static int start(snd_pcm_ioplug_t *plug) {
    struct card *card = plug->private_data;
    card->began_ns = monotonic_ns();
    fprintf(card->index, "start %lld %f %lld\n", card->began_ns, card->rate, card->before);
    return fflush(card->index) ? -EIO : 0;
}

static int stop(snd_pcm_ioplug_t *plug) {
    struct card *card = plug->private_data;
    card->before += card->given;
    card->began_ns = card->given = 0;
    return 0;
}

static snd_pcm_sframes_t pointer(snd_pcm_ioplug_t *plug) {
    const struct card *card = plug->private_data;
    long long frames = played(card);
    return frames > card->given ? -EPIPE : frames % (long long)plug->buffer_size;
}

static int delay(snd_pcm_ioplug_t *plug, snd_pcm_sframes_t *frames) {
    const struct card *card = plug->private_data;
    *frames = card->given - played(card);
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
    return fflush(card->sound) ? -EIO : (snd_pcm_sframes_t)frames;
}

static int release(snd_pcm_ioplug_t *plug) {
    struct card *card = plug->private_data;
    fclose(card->sound);
    fclose(card->index);
    free(card);
    return 0;
}

static const snd_pcm_ioplug_callback_t callbacks = {
    .start = start, .stop = stop, .prepare = stop, .pointer = pointer, .delay = delay, .transfer = transfer, .close = release,
};

static FILE *append(const char *file, const char *extension) {
    char path[4096];
    snprintf(path, sizeof path, "%s.%s", file, extension);
    return fopen(path, "ae");
}

static void allow_only(snd_pcm_ioplug_t *plug, int what, unsigned value) {
    snd_pcm_ioplug_set_param_list(plug, what, 1, &value);
}

SND_PCM_PLUGIN_DEFINE_FUNC(rig) {
    snd_config_t *setting;
    const char *file;
    double ppm = 0;
    if (stream != SND_PCM_STREAM_PLAYBACK || snd_config_search(conf, "file", &setting) || snd_config_get_string(setting, &file))
        return -EINVAL;
    if (!snd_config_search(conf, "ppm", &setting)) snd_config_get_ireal(setting, &ppm);

    struct card *card = calloc(1, sizeof *card);
    if (!card || !(card->sound = append(file, "s16")) || !(card->index = append(file, "idx"))) return -errno;
    card->rate = RATE * (1 + ppm * 1e-6);
    card->before = ftell(card->sound) / 2;
    card->plug = (snd_pcm_ioplug_t){
        .version = SND_PCM_IOPLUG_VERSION, .name = "a test's sound card", .callback = &callbacks, .private_data = card,
        .poll_fd = fileno(card->sound), .poll_events = POLLOUT,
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
