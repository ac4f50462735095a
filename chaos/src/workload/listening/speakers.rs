//! Three real speakers, without outputs, that hand playback to each other at random. A fourth
//! speaker attaches and then never responds again.

use std::time::Duration;

use futures_util::future::{FutureExt, join, select_all};
use jam_audio::{MissingOutput, OutputSpec, PlayerConfig, Trims};
use jam_listener::listener::speaker::{Speaker, SpeakerConfig, Start};
use jam_listener::listener::{Listener, ListenerConfig};
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_listener::songs::disk::DiskCache;
use jam_listener::songs::quality::QualityLimit;
use jam_proto::wire::v1 as wire;
use tokio::time::{Instant, sleep};

use super::{Account, NAME};
use crate::history::listening::{SPEAKERS, SpeakersNote};
use crate::history::seed::Stream;

/// The id of the speaker that never responds.
const DEAD: &str = "000000000000dead";
const SPEAKER_COUNT: u64 = 3;
const POLL_INTERVAL: Duration = Duration::from_millis(25);
/// The time allowed for the last hand-off to finish.
const QUIET: Duration = Duration::from_secs(4);
/// Within this time, a healthy cluster has noticed a dead speaker, and the live speakers have
/// reconnected.
const SETTLED_NS: i64 = 10_000_000_000;
/// The longest time between two hand-offs.
const HANDOFF_INTERVAL_MS_MAX: u64 = 1_200;
/// In one of this many hand-offs, the other speakers keep playing.
const KEEP_OTHERS_ONE_IN: u64 = 5;
const CACHE_BYTES: u64 = 8 << 20;
const FULL_VOLUME: u8 = 100;

/// One running speaker with its listener.
struct Device {
    listener: Listener,
    speaker: Speaker,
}

impl Account {
    pub(super) async fn run_speakers(&self, random: Stream) {
        let dead = &wire::AttachSpeakerRequest {
            speaker: DEAD.to_owned(),
            room: self.room.to_string(),
            ..Default::default()
        };
        self.retry(|node| async move { node.speakers().attach(dead.clone()).await }).await;

        let request = wire::ClusterStatusRequest::default;
        let status = self.retry(|node| async move { node.cluster().status(request()).await }).await;
        let devices =
            (0..SPEAKER_COUNT).map(|number| self.device(number, &status.cluster_id)).collect();
        join(self.drive(devices, random), self.record_listed_speakers()).await;
    }

    /// Runs the speakers, starts random hand-offs, and records each change of the set that is
    /// playing.
    async fn drive(&self, mut devices: Vec<Device>, mut random: Stream) {
        let mut noted = None;
        let mut next_handoff = Instant::now();

        loop {
            select_all(devices.iter_mut().map(|device| wait(device).boxed_local())).await;

            if next_handoff <= Instant::now() && !self.context.time_left().is_zero() {
                let target = random.below(SPEAKER_COUNT) as usize;
                let sender = random.below(SPEAKER_COUNT) as usize;
                let keeps_others = random.one_in(KEEP_OTHERS_ONE_IN);
                let target_id = devices[target].speaker.id().to_owned();
                devices[sender].speaker.send(&target_id, keeps_others);
                next_handoff =
                    Instant::now() + Duration::from_millis(random.below(HANDOFF_INTERVAL_MS_MAX));
            }

            let mut now = None;
            for Device { listener, speaker } in &mut devices {
                let snapshot = listener.look();
                now = now.max(snapshot.now);
                if let Err(refusal) = speaker.step(listener, &snapshot) {
                    tracing::debug!(%refusal, "a hand-off was refused");
                }
            }

            let Some(now) = now else { continue };
            let sounding = devices.iter().filter(|device| device.speaker.sounds_at(now));
            let sounding: Vec<_> = sounding.map(|device| device.speaker.id().to_owned()).collect();
            let previous = noted.replace(sounding.clone());
            if previous.as_ref() != Some(&sounding) {
                self.context.recorder.note_as(SPEAKERS, &SpeakersNote::Sounding(sounding));
            }
        }
    }

    /// Records which speakers the cluster lists after the workload has ended, provided that it has
    /// had time to settle.
    async fn record_listed_speakers(&self) {
        let recorder = &self.context.recorder;
        let settled_ns = recorder.now_ns().max(self.context.healed_ns) + SETTLED_NS;
        sleep(self.context.time_left() + QUIET).await;

        let request = wire::ListSpeakersRequest {};
        let list = self.retry(|node| async move { node.speakers().list(request).await }).await;
        let has_dead = list.speakers.iter().any(|speaker| speaker.id == DEAD);
        let mut sounding: Vec<_> = list
            .speakers
            .into_iter()
            .filter(|speaker| speaker.sounds)
            .map(|speaker| speaker.id)
            .collect();
        sounding.sort();

        if recorder.now_ns() >= settled_ns {
            recorder.note_as(SPEAKERS, &SpeakersNote::Listed { sounding, has_dead });
        }
    }

    /// Starts a speaker. Only speaker 0 is playing at first.
    fn device(&self, number: u64, cluster: &[u8]) -> Device {
        let dialer = self.nodes.dialer();
        let folder = self.context.home.join(format!("lou{number}"));

        let listener = Listener::start(ListenerConfig {
            nodes: NodeDirectory::new(dialer.clone(), self.nodes.all().to_vec()),
            cluster: cluster.to_vec(),
            room: self.room.clone(),
            user: NAME.into(),
            cache: DiskCache::open(dialer.world(), folder, CACHE_BYTES)
                .expect("this disk has no faults"),
            quality: QualityLimit::Original,
            missing_output: MissingOutput::Fail,
            player: PlayerConfig {
                output: OutputSpec::None,
                host: None,
                volume: 1.0,
                normalizes: false,
                trim_ns: None,
                trims: Trims::default(),
                trace: None,
                sink: None,
                urgent: false,
            },
        })
        .expect("a player without an output always starts");

        let start = if number == 0 { Start::Sounding } else { Start::Silent };
        let default_name = "";
        let config = SpeakerConfig {
            id: number,
            name: default_name,
            volume: FULL_VOLUME,
            start,
            is_house: false,
        };
        let speaker = Speaker::new(&listener, config);
        Device { listener, speaker }
    }
}

/// Waits until the speaker or its listener has news, or for one poll interval.
async fn wait(device: &mut Device) {
    let Device { listener, speaker } = device;
    tokio::select! {
        biased;
        () = speaker.changed() => {}
        _ = listener.next(POLL_INTERVAL) => {}
    }
}
