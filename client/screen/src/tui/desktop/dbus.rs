//! MPRIS and notifications on the session's D-Bus.

use std::collections::HashMap;
use std::path::Path;

use jam_listener::options::SeekTo;
use jam_listener::print::playing::Caption;
use jam_proto::ids::EntryId;
use jam_proto::time::Flicks;
use mpris_server::zbus::{self, Connection, Variant};
use mpris_server::{Metadata, PlaybackStatus, Player, Time, TrackId};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use super::{Control, DesktopState, Request};

/// Widgets count on by themselves. They are told of a position that is further than this from their
/// count: µs.
const JUMP_US: i64 = 1_000_000;
const NOTIFICATIONS: &str = "org.freedesktop.Notifications";
const ESCAPED_IN_PATHS: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'.').remove(b'_');

pub(super) async fn run(
    has_media_keys: bool,
    notifies: bool,
    told: watch::Receiver<DesktopState>,
    asked: &mpsc::Sender<Request>,
) {
    let serving = async { if has_media_keys { serve(told.clone(), asked).await } else { Ok(()) } };
    let notifying = async { if notifies { notify(told.clone()).await } else { Ok(()) } };
    let ended = tokio::join!(serving, notifying);
    if let (Err(error), _) | (_, Err(error)) = ended {
        tracing::info!(%error, "can't connect to the desktop session");
    }
}

async fn serve(
    mut told: watch::Receiver<DesktopState>,
    asked: &mpsc::Sender<Request>,
) -> zbus::Result<()> {
    let name = format!("jam.instance{}", std::process::id());
    let player = Player::builder(&name).identity("Jam").can_control(true).build().await?;
    connect(&player, asked);
    let telling = async {
        let mut told_at = Instant::now();
        loop {
            let now = told.borrow_and_update().clone();
            update(&player, &now, std::mem::replace(&mut told_at, Instant::now())).await?;
            if told.changed().await.is_err() {
                return Ok(());
            }
        }
    };
    tokio::select! {
        () = player.run() => Ok(()),
        ended = telling => ended,
    }
}

fn connect(player: &Player, asked: &mpsc::Sender<Request>) {
    let asker = || {
        let asked = asked.clone();
        move |request| asked.try_send(request).unwrap_or(())
    };
    let always = |request| {
        let ask = asker();
        move |_: &Player| ask(request)
    };
    player.connect_play(always(Request::Play));
    player.connect_pause(always(Request::Pause));
    player.connect_stop(always(Request::Pause));
    player.connect_play_pause(always(Request::Control(Control::Toggle)));
    player.connect_next(always(Request::Control(Control::Skip)));
    player.connect_previous(always(Request::Control(Control::Back)));
    let ask = asker();
    player.connect_seek(move |_, by| ask(Request::Seek(SeekTo::By(flicks(by)))));
    let ask = asker();
    player.connect_set_position(move |player, track, to| {
        let is_inside = !to.is_negative() && Some(to) <= player.metadata().length();
        if player.metadata().trackid().as_ref() == Some(track) && is_inside {
            ask(Request::Seek(SeekTo::At(flicks(to))));
        }
    });
    let ask = asker();
    player.connect_set_shuffle(move |_, is_on| ask(Request::Shuffle(is_on)));
    let ask = asker();
    player.connect_set_volume(move |_, volume| {
        ask(Request::Volume((volume.clamp(0.0, 1.0) * 100.0).round() as u8));
    });
}

/// The player sends a signal for each property that changes.
async fn update(player: &Player, now: &DesktopState, told_at: Instant) -> zbus::Result<()> {
    let was_playing = player.playback_status() == PlaybackStatus::Playing;
    let passed_us = if was_playing { told_at.elapsed().as_micros() as i64 } else { 0 };
    let (counted_us, position) = (player.position().as_micros() + passed_us, time(now.position));
    player.set_position(position);
    player.set_metadata(metadata(now)).await?;
    let has_sound = now.caption.is_some();
    let status = match (has_sound, now.is_playing) {
        (false, _) => PlaybackStatus::Stopped,
        (true, true) => PlaybackStatus::Playing,
        (true, false) => PlaybackStatus::Paused,
    };
    player.set_playback_status(status).await?;
    player.set_volume(f64::from(now.volume_percent) / 100.0).await?;
    player.set_shuffle(now.is_shuffled).await?;
    player.set_can_go_next(now.may_skip).await?;
    player.set_can_go_previous(now.may_go_back).await?;
    // GNOME hides a player that can't play, and guests should see the song too.
    player.set_can_play(now.may_pause || has_sound).await?;
    player.set_can_pause(now.may_pause).await?;
    player.set_can_seek(now.may_seek).await?;
    if (position.as_micros() - counted_us).abs() > JUMP_US {
        player.seeked(position).await?;
    }
    Ok(())
}

fn metadata(now: &DesktopState) -> Metadata {
    let Some(caption) = &now.caption else {
        return Metadata::builder().trackid(TrackId::NO_TRACK).build();
    };
    let tag = |tag: &str| (!tag.is_empty()).then(|| tag.to_owned());

    let mut metadata = Metadata::builder().trackid(track_id(caption.id)).build();
    // Without a length, widgets show no progress.
    metadata.set_length(caption.length.map(time));
    metadata.set_title(tag(&caption.title));
    metadata.set_artist(tag(&caption.artist).map(|artist| [artist]));
    metadata.set_album(tag(&caption.album));
    metadata.set_art_url(now.cover.as_deref().map(url));
    metadata
}

fn track_id(id: EntryId) -> TrackId {
    TrackId::try_from(format!("/jam/entry/{id}")).expect("digits fit into a path")
}

/// What a notification is about.
#[derive(PartialEq)]
enum Subject {
    Entry(EntryId),
    /// A stream's songs differ only in their titles.
    StreamTitle(String),
}

impl Subject {
    fn of(caption: &Caption) -> Self {
        match caption.length {
            Some(_) => Self::Entry(caption.id),
            None => Self::StreamTitle(caption.title.clone()),
        }
    }
}

/// Shows each song that begins, in the place of the notification before.
async fn notify(mut told: watch::Receiver<DesktopState>) -> zbus::Result<()> {
    let bus = Connection::session().await?;
    let mut shown = None;
    let mut replaced = 0_u32;
    loop {
        let subject = |now: &DesktopState| now.caption.as_ref().map(Subject::of);
        let is_news =
            |now: &DesktopState| now.is_playing && now.origin.is_some() && subject(now) != shown;
        let begun = told.wait_for(is_news).await;
        let Ok(now) = begun.map(|now| now.clone()) else { return Ok(()) };
        shown = subject(&now);
        let Some(summary) = now.caption.map(|caption| caption.song) else { continue };
        // The body may be read as markup.
        let body = now.origin.unwrap_or_default().replace('&', "&amp;").replace('<', "&lt;");
        let (actions, hints) = (Vec::<&str>::new(), HashMap::<&str, Variant>::new());
        let fields = ("Jam", replaced, "audio-x-generic", summary, body, actions, hints, -1_i32);
        let path = "/org/freedesktop/Notifications";
        let call =
            bus.call_method(Some(NOTIFICATIONS), path, Some(NOTIFICATIONS), "Notify", &fields);
        match call.await {
            Ok(reply) => replaced = reply.body().deserialize()?,
            Err(error) => tracing::info!(%error, "a notification was not shown"),
        }
    }
}

fn url(path: &Path) -> String {
    format!("file://{}", percent_encode(path.as_os_str().as_encoded_bytes(), ESCAPED_IN_PATHS))
}

fn time(length: Flicks) -> Time {
    Time::from_nanos(length.as_nanos())
}

fn flicks(time: Time) -> Flicks {
    Flicks::from_nanos(time.as_micros().saturating_mul(1000))
}
