//! Three real speakers, without outputs, that give each other the sound at random. A fourth
//! attaches and is never heard of again.

use std::time::Duration;

use futures_util::future::{FutureExt, join, select_all};
use jam_audio::{OutputSpec, PlayerConfig, Trims};
use jam_listener::listener::speaker::{Speaker, Start};
use jam_listener::listener::{Listener, ListenerConfig};
use jam_listener::songs::disk::DiskCache;
use jam_listener::songs::quality::QualityLimit;
use jam_proto::wire::v1 as wire;
use tokio::time::{Instant, sleep};

use super::{Account, NAME};
use crate::history::listening::{SPEAKERS, SpeakersNote};
use crate::history::seed::Stream;

const DEAD: &str = "000000000000dead";
const LOOK_EVERY: Duration = Duration::from_millis(25);
/// For the last hand-off to end.
const QUIET: Duration = Duration::from_secs(4);
/// A healthy cluster has noticed a dead speaker by then, and the living have found it again.
const SETTLED_NS: i64 = 10_000_000_000;

impl Account {
    pub(super) async fn pass_sound_around(&self, draws: Stream) {
        let (speaker, room) = (DEAD.to_owned(), self.room.to_string());
        let dead = &wire::AttachSpeakerRequest { speaker, room, ..Default::default() };
        self.insist(|node| async move { node.speakers().attach(dead.clone()).await }).await;
        let asked = wire::ClusterStatusRequest::default;
        let status = self.insist(|node| async move { node.cluster().status(asked()).await }).await;
        let devices = (0..3).map(|number| self.device(number, &status.cluster_id)).collect();
        join(self.drive(devices, draws), self.note_list()).await;
    }

    async fn drive(&self, mut devices: Vec<(Listener, Speaker)>, mut draws: Stream) {
        let (mut noted, mut acts_at) = (None, Instant::now());
        loop {
            select_all(devices.iter_mut().map(|device| wait(device).boxed_local())).await;
            if acts_at <= Instant::now() && !self.time_left().is_zero() {
                let to = devices[draws.below(3) as usize].1.id().to_owned();
                devices[draws.below(3) as usize].1.send(&to, draws.one_in(5));
                acts_at = Instant::now() + Duration::from_millis(draws.below(1_200));
            }
            let mut now = None;
            for (listener, speaker) in &mut devices {
                let look = listener.look();
                now = now.max(look.now);
                if let Err(refusal) = speaker.step(listener, &look) {
                    tracing::debug!(%refusal, "a hand-off was refused");
                }
            }
            let Some(now) = now else { continue };
            let sounding = devices.iter().filter(|(_, speaker)| speaker.sounds_at(now));
            let sounding: Vec<_> = sounding.map(|(_, speaker)| speaker.id().to_owned()).collect();
            if noted.replace(sounding.clone()).as_ref() != Some(&sounding) {
                self.context.recorder.note_as(SPEAKERS, &SpeakersNote::Sounding(sounding));
            }
        }
    }

    async fn note_list(&self) {
        let recorder = &self.context.recorder;
        let settled_ns = recorder.now_ns().max(self.context.healed_ns) + SETTLED_NS;
        sleep(self.time_left() + QUIET).await;
        let asked = wire::ListSpeakersRequest {};
        let list = self.insist(|node| async move { node.speakers().list(asked).await }).await;
        let has_dead = list.speakers.iter().any(|speaker| speaker.id == DEAD);
        let mut sounding: Vec<_> =
            list.speakers.into_iter().filter(|it| it.sounds).map(|it| it.id).collect();
        sounding.sort();
        if recorder.now_ns() >= settled_ns {
            recorder.note_as(SPEAKERS, &SpeakersNote::Listed { sounding, has_dead });
        }
    }

    fn device(&self, number: u64, cluster: &[u8]) -> (Listener, Speaker) {
        let (dialer, folder) =
            (self.nodes.dialer(), self.context.home.join(format!("lou{number}")));
        let listener = Listener::start(ListenerConfig {
            dialer: dialer.clone(),
            cluster: cluster.to_vec(),
            addresses: self.nodes.all().to_vec(),
            room: self.room.clone(),
            user: NAME.into(),
            cache: DiskCache::open(dialer.world(), folder, 8 << 20)
                .expect("this disk has no faults"),
            quality: QualityLimit::Original,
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
        let speaker = Speaker::new(&listener, number, "", 100, start);
        (listener, speaker)
    }
}

async fn wait((listener, speaker): &mut (Listener, Speaker)) {
    tokio::select! {
        biased;
        () = speaker.changed() => {}
        _ = listener.next(LOOK_EVERY) => {}
    }
}
