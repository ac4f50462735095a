//! Runs the real listener without its terminal, and decodes what its virtual device plays.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_audio::{MissingOutput, OutputSpec, PlayerConfig, Sink, Trims, VIRTUAL_RATE, VirtualSpec};
use jam_link::{Address, Bearer};
use jam_listener::error::Failure;
use jam_listener::listener::{Listener, ListenerConfig};
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_listener::net::connection::{ClusterConnection, Dialer};
use jam_listener::net::news::News;
use jam_listener::songs::disk::DiskCache;
use jam_listener::songs::quality::QualityLimit;
use jam_proto::event::Entry;
use jam_proto::ids::RoomCode;
use jam_proto::room::Room;
use jam_proto::time::{Flicks, SharedTime};
use jam_world::World;
use tokio::time::{Instant, sleep};

use super::coded_listener::{CodedListener, Known};
use super::{Song, WorkloadContext, guest};
use crate::history::seed::Stream;
use crate::history::{ListenerSample, What};
use crate::promises::sometimes;

/// The folder of the song cache, within the listener's home.
const CACHE: &str = "songs";
const CACHE_BYTES: u64 = 64 << 20;
/// The time between two samples of the listener's state.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The time before a listener that could not join tries again.
const RETRY_AFTER: Duration = Duration::from_millis(300);
const TIMEOUT: Duration = Duration::from_secs(10);
/// The largest clock drift of a device, in ppm.
const DRIFT_PPM_MAX: i64 = 120;

/// Converts the clocks of one machine to true time.
pub trait TrueClock: Send + Sync {
    /// The true time at which CLOCK_MONOTONIC_RAW read `raw_ns`, in ns.
    fn true_at_raw(&self, raw_ns: i64) -> f64;
    /// The true time at which CLOCK_MONOTONIC read `mono_ns`, in ns.
    fn true_at_mono(&self, mono_ns: i64) -> f64;
    /// The rate of CLOCK_MONOTONIC, where true time has the rate 1.
    fn mono_rate(&self) -> f64;
}

/// A listener in the context's last room.
#[derive(Clone)]
pub struct InProcessListener {
    name: String,
    clock: Arc<dyn TrueClock>,
    context: WorkloadContext,
    room: RoomCode,
    drift_ppm: f64,
    rate: u32,
    /// Counts the attempts to join. Each one is a new incarnation in the history.
    lives: Arc<AtomicU32>,
}

impl InProcessListener {
    /// Creates a listener on a machine with these clocks.
    pub fn new(name: &str, clock: Arc<dyn TrueClock>, context: &WorkloadContext) -> Self {
        let mut random = Stream::new(context.seed, &format!("device of {name}"));
        let drift_ppm = random.within(-DRIFT_PPM_MAX..=DRIFT_PPM_MAX) as f64;
        let room = context.rooms.last().expect("there is the host's").clone();
        Self {
            name: name.to_owned(),
            clock,
            context: context.clone(),
            room,
            drift_ppm,
            rate: VIRTUAL_RATE,
            lives: Arc::default(),
        }
    }

    /// Sets the sample rate of the device.
    pub(crate) fn at_rate(self, rate: u32) -> Self {
        Self { rate, ..self }
    }

    /// Listens for as long as the process lives, and joins again after each failure.
    pub async fn listen(self, world: World) {
        loop {
            let life = self.lives.fetch_add(1, Ordering::Relaxed) + 1;
            if let Err(failure) = self.join(&world, life).await {
                tracing::info!(listener = self.name, %failure, "can't listen");
            }
            sleep(RETRY_AFTER).await;
        }
    }

    /// Joins the room, and samples the listener until it fails.
    async fn join(&self, world: &World, life: u32) -> Result<(), Failure> {
        let dialer = Dialer::new(world.clone(), Bearer::default());
        let servers: Result<Vec<Address>, _> =
            self.context.addresses.iter().map(|address| Address::parse(address)).collect();
        let servers = servers.map_err(|error| Failure::Usage(error.to_string()))?;
        let cluster = ClusterConnection::find(dialer, servers, TIMEOUT).await?;

        let WorkloadContext { people, home, seed, .. } = &self.context;
        let dialer = if *people {
            guest::dialer(&cluster, &self.name, &self.room, home, *seed).await?
        } else {
            cluster.dialer().clone()
        };

        let cache = DiskCache::open(world, self.context.home.join(CACHE), CACHE_BYTES);
        let device = self.new_device(life);
        let mut listener = Listener::start(ListenerConfig {
            nodes: NodeDirectory::new(dialer, cluster.addresses()),
            cluster: cluster.id().to_vec(),
            room: self.room.clone(),
            user: self.name.clone(),
            cache: cache.map_err(|error| Failure::local("no cache", error))?,
            quality: QualityLimit::Original,
            missing_output: MissingOutput::Fail,
            player: PlayerConfig {
                normalizes: true,
                output: OutputSpec::Virtual(VirtualSpec { drift_ppm: self.drift_ppm, wav: None }),
                host: None,
                volume: 1.0,
                trim_ns: None,
                trims: Trims::default(),
                trace: None,
                sink: Some(Box::new(device.clone())),
                urgent: false,
            },
        })?;

        let mut next = Instant::now();
        loop {
            next += POLL_INTERVAL;
            loop {
                match listener.next(next.saturating_duration_since(Instant::now())).await {
                    Ok(Some(News::Changed { .. })) => {
                        self.context.recorder.sometimes(sometimes::LEFT_OUTDATED_NODE);
                    }
                    Ok(Some(_)) => {}
                    Ok(None) => break,
                    Err(failure) => return self.leave(listener, &device, failure).await,
                }
            }

            self.record_sample(world, life, &listener, &device);
            // After a pause of the process, the samples that were missed are skipped.
            next = next.max(Instant::now());
        }
    }

    async fn leave(
        &self,
        listener: Listener,
        device: &Device,
        why: Failure,
    ) -> Result<(), Failure> {
        listener.stop().await;
        device.decoder().end();
        self.record_output(device);
        Err(why)
    }

    /// Records the listener's current state, and what it has played since the last sample.
    fn record_sample(&self, world: &World, life: u32, listener: &Listener, device: &Device) {
        let snapshot = listener.look();
        let due =
            snapshot.room.as_deref().zip(snapshot.now).and_then(|(room, now)| due_next(room, now));
        let has_due = due.is_none_or(|(entry, frame)| listener.has_sound(&entry, frame));
        let clock = snapshot.clock.as_deref();

        // Each clock reading consumes some of the simulation's time step, so one serves for all
        // fields.
        let raw_ns = world.clock.raw_ns();
        self.context.recorder.note(What::Listens(ListenerSample {
            listener: self.name.clone(),
            life,
            at_ns: self.clock.true_at_raw(raw_ns).round() as i64,
            room: self.room.as_str().to_owned(),
            revision: snapshot.room.as_ref().map_or(0, |room| room.revision().0),
            epoch: clock.map_or(0, |clock| clock.epoch),
            term: clock.map_or(0, |clock| clock.term),
            shared: clock.map(|clock| clock.map.at(raw_ns).0),
            bound_ns: clock.map_or(i64::MAX, |clock| clock.bound_ns),
            unheard_ns: clock.map(|clock| (raw_ns - clock.standing.heard_raw_ns).max(0)),
            state: snapshot.status.state.as_str().to_owned(),
            song_here: has_due && (snapshot.song_here || snapshot.status.entry.is_none()),
        }));
        self.record_output(device);
    }

    fn record_output(&self, device: &Device) {
        let heard = device.decoder().heard();
        for stretch in heard {
            self.context.recorder.note(What::Heard(stretch));
        }
    }

    fn new_device(&self, life: u32) -> Device {
        let known = |song: &Song| Known { track: song.track, length_ns: song.length_ns };
        let songs = self.context.concert.iter().map(known).collect();
        Device {
            clock: self.clock.clone(),
            rate: self.rate,
            mono_frame_ns: 1e9 / (f64::from(self.rate) * (1.0 + self.drift_ppm * 1e-6)),
            decoder: Arc::new(Mutex::new(CodedListener::new(&self.name, life, songs))),
            begun: None,
        }
    }
}

/// The entry that should be playing at the next sample, and its frame at that time.
///
/// The player updates its status only every 80 ms. So the status can miss a shorter wait for the
/// next song.
fn due_next(room: &Room, now: SharedTime) -> Option<(Entry, u64)> {
    let sounding = room.at(now + Flicks::from_millis(POLL_INTERVAL.as_millis() as i64));
    if !sounding.playing {
        return None;
    }

    let entry = sounding.entry?;
    let frame = u64::try_from(sounding.position.as_frames(entry.sample_rate)).ok()?;
    Some((entry, frame))
}

/// The sink of the virtual device, which passes the output to the decoder.
#[derive(Clone)]
struct Device {
    clock: Arc<dyn TrueClock>,
    rate: u32,
    mono_frame_ns: f64,
    decoder: Arc<Mutex<CodedListener>>,
    /// The first frame of the last buffer, and the CLOCK_MONOTONIC time at which it played, in ns.
    begun: Option<(u64, i64)>,
}

impl Device {
    fn decoder(&self) -> MutexGuard<'_, CodedListener> {
        self.decoder.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn hear(&self, at_mono_ns: i64, sound: &[f32]) {
        let frame_ns = self.mono_frame_ns / self.clock.mono_rate();
        self.decoder().hear(self.clock.true_at_mono(at_mono_ns), frame_ns, sound);
    }
}

impl Sink for Device {
    fn take(&mut self, first_frame: u64, at_mono_ns: i64, sound: &[f32]) {
        self.begun = Some((first_frame, at_mono_ns));
        self.hear(at_mono_ns, sound);
    }

    fn silence(&mut self, first_frame: u64, frames: u64) {
        let Some((frame, at_mono_ns)) = self.begun else { return };
        let since_ns = (first_frame - frame) as f64 * self.mono_frame_ns;
        self.hear(at_mono_ns + since_ns as i64, &vec![0.0; frames as usize * 2]);
    }

    fn rate(&self) -> u32 {
        self.rate
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::ids::EntryId;

    use super::*;
    use crate::promises::story::{Story, code};

    #[test]
    fn the_next_song_is_due_one_sample_before_it_begins() {
        let mut story = Story::begin();
        story.enqueue("ann");
        story.enqueue("ann");
        story.play("ann");
        story.wait_ms(5_000);

        let room = story.shard.room(&code()).expect("it was created");
        let seam = room.at(SharedTime(story.shared())).until.expect("the first song ends");
        let due = |millis| {
            let now = seam + Flicks::from_millis(millis);
            due_next(room, now).map(|(entry, frame)| (entry.id, frame == 0))
        };

        assert_eq!(due(-51), Some((EntryId(1), false)));
        assert_eq!(due(-50), Some((EntryId(2), true)));
        assert_eq!(due(3_600_000), None, "the queue is dry");
    }
}
