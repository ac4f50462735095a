//! `jam volume`

use std::time::Duration;

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::bridges_client::BridgesClient;
use jam_screen::commands::JobKind;
use tokio::time::timeout;

use super::list::{self, adjust, connect, named, print};
use crate::common::run::{Context, Run};

const VOLUME_MAX: u32 = 100;
const BRIDGES_TIMEOUT: Duration = Duration::from_secs(1);

/// Show or set the volume of your playing devices
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam volume 40\n  jam volume +10 --on kitchen\n  jam volume mute"
)]
pub struct VolumeArgs {
    /// From 0 to 100, a step such as +5 or -5, mute or unmute
    #[arg(allow_negative_numbers = true, value_name = "VOLUME", value_parser = volume_change)]
    pub(crate) change: Option<VolumeChange>,
    /// Only this speaker, by its name or id from `jam speakers`
    #[arg(long, value_name = "NAME")]
    pub(crate) on: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VolumeChange {
    To(u32),
    By(i32),
    Muted(bool),
}

impl VolumeChange {
    fn request_for(self, speaker: &wire::Speaker) -> wire::AdjustSpeakerRequest {
        let mut request =
            wire::AdjustSpeakerRequest { speaker: speaker.id.clone(), ..Default::default() };
        match self {
            Self::To(volume) => request.volume = Some(volume),
            Self::By(step) => {
                request.volume = Some(speaker.volume.saturating_add_signed(step).min(VOLUME_MAX));
            }
            Self::Muted(muted) => request.muted = Some(muted),
        }
        request
    }
}

impl Run for VolumeArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        let Self { change, on } = self;
        let mut cluster = connect(options).await?;
        let mut list = list::read(&mut cluster).await?;

        let chosen = match on {
            Some(name) => vec![named(&list, &name)?],
            None => list
                .speakers
                .iter()
                .filter(|speaker| speaker.sounds && speaker.room == list.room)
                .cloned()
                .collect(),
        };
        if chosen.is_empty() {
            let why =
                "none of your devices has the sound; start `jam listen`, or name one with --on";
            return Err(Failure::refused(ErrorCode::Invalid, why));
        }

        if let Some(change) = change {
            for speaker in &chosen {
                list = adjust(&mut cluster, change.request_for(speaker)).await?;
            }
        }

        print(options, &list, |speaker| chosen.iter().any(|other| other.id == speaker.id));
        if change == Some(VolumeChange::Muted(true)) && !options.json {
            // `chosen` is not empty, and all its speakers are in one room.
            mention_bridges(options, &mut cluster, chosen[0].room.clone()).await;
        }
        Ok(())
    }

    fn changes_something(&self) -> bool {
        self.change.is_some()
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// Tells the user that muting does not reach the network speakers of the room's bridges. This is
/// only a hint, so it neither fails nor waits for long.
async fn mention_bridges(options: &Options, cluster: &mut ClusterConnection, room: String) {
    let request = wire::ListBridgesRequest { room, user: options.user().unwrap_or_default() };
    let answer = cluster.ask("the bridges", async |node, _| {
        node.service(BridgesClient::new).list(request.clone()).await
    });
    let Ok(Ok(list)) = timeout(BRIDGES_TIMEOUT, answer).await else { return };

    let mut devices = list.bridges.iter().flat_map(|bridge| &bridge.devices);
    if devices.any(|device| device.state == "playing") {
        options.output().remark("network speakers play on; use `jam bridge devices off all`");
    }
}

fn volume_change(text: &str) -> Result<VolumeChange, String> {
    match (text, text.trim_end_matches('%').parse::<i32>()) {
        ("mute" | "unmute", _) => Ok(VolumeChange::Muted(text == "mute")),
        (_, Ok(step @ -100..=100)) if text.starts_with(['+', '-']) => Ok(VolumeChange::By(step)),
        (_, Ok(percent @ 0..=100)) => Ok(VolumeChange::To(percent.unsigned_abs())),
        _ => Err("must be from 0 to 100, a step such as +5 or -5, mute or unmute".into()),
    }
}
