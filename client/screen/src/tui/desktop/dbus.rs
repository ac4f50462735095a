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

/// Widgets advance the position by themselves. They get a `Seeked` signal when the true position
/// differs from theirs by more than this.
const JUMP_US: i64 = 1_000_000;
const NOTIFICATIONS: &str = "org.freedesktop.Notifications";
/// The `expire_timeout` that leaves the choice to the notification server.
const DEFAULT_EXPIRY: i32 = -1;
const ESCAPED_IN_PATHS: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'.').remove(b'_');

/// Runs the enabled features until they end or fail.
pub(super) async fn run(
    has_media_keys: bool,
    notifies: bool,
    states: watch::Receiver<DesktopState>,
    requests: &mpsc::Sender<Request>,
) {
    let serving =
        async { if has_media_keys { serve(states.clone(), requests).await } else { Ok(()) } };
    let notifying = async { if notifies { notify(states.clone()).await } else { Ok(()) } };
    let ended = tokio::join!(serving, notifying);
    if let (Err(error), _) | (_, Err(error)) = ended {
        tracing::info!(%error, "can't connect to the desktop session");
    }
}

/// Registers as an MPRIS player, and publishes each new state.
async fn serve(
    mut states: watch::Receiver<DesktopState>,
    requests: &mpsc::Sender<Request>,
) -> zbus::Result<()> {
    let name = format!("jam.instance{}", std::process::id());
    let player = Player::builder(&name).identity("Jam").can_control(true).build().await?;
    connect(&player, requests);

    let publishing = async {
        let mut updated_at = Instant::now();
        loop {
            let state = states.borrow_and_update().clone();
            let last_update = std::mem::replace(&mut updated_at, Instant::now());
            update(&player, &state, last_update).await?;
            if states.changed().await.is_err() {
                return Ok(());
            }
        }
    };
    tokio::select! {
        () = player.run() => Ok(()),
        ended = publishing => ended,
    }
}

/// Forwards the player's D-Bus methods as requests.
fn connect(player: &Player, requests: &mpsc::Sender<Request>) {
    let new_sender = || {
        let requests = requests.clone();
        // A request is dropped if too many wait, or if the screen has closed.
        move |request| requests.try_send(request).unwrap_or(())
    };
    let always = |request| {
        let send = new_sender();
        move |_: &Player| send(request)
    };

    player.connect_play(always(Request::Play));
    player.connect_pause(always(Request::Pause));
    player.connect_stop(always(Request::Pause));
    player.connect_play_pause(always(Request::Control(Control::Toggle)));
    player.connect_next(always(Request::Control(Control::Skip)));
    player.connect_previous(always(Request::Control(Control::Back)));

    let send = new_sender();
    player.connect_seek(move |_, by| send(Request::Seek(SeekTo::By(flicks(by)))));

    let send = new_sender();
    player.connect_set_position(move |player, track, to| {
        let is_inside = !to.is_negative() && Some(to) <= player.metadata().length();
        if player.metadata().trackid().as_ref() == Some(track) && is_inside {
            send(Request::Seek(SeekTo::At(flicks(to))));
        }
    });

    let send = new_sender();
    player.connect_set_shuffle(move |_, is_on| send(Request::Shuffle(is_on)));

    let send = new_sender();
    player.connect_set_volume(move |_, volume| {
        send(Request::Volume((volume.clamp(0.0, 1.0) * 100.0).round() as u8));
    });
}

/// Sets the player's properties. The player sends a signal for each one that changes.
async fn update(player: &Player, state: &DesktopState, last_update: Instant) -> zbus::Result<()> {
    let was_playing = player.playback_status() == PlaybackStatus::Playing;
    let passed_us = if was_playing { last_update.elapsed().as_micros() as i64 } else { 0 };
    let expected_us = player.position().as_micros() + passed_us;
    let position = time(state.position);
    player.set_position(position);
    player.set_metadata(metadata(state)).await?;

    let has_sound = state.caption.is_some();
    let status = match (has_sound, state.is_playing) {
        (false, _) => PlaybackStatus::Stopped,
        (true, true) => PlaybackStatus::Playing,
        (true, false) => PlaybackStatus::Paused,
    };
    player.set_playback_status(status).await?;
    player.set_volume(f64::from(state.volume_percent) / 100.0).await?;
    player.set_shuffle(state.is_shuffled).await?;

    player.set_can_go_next(state.may_skip).await?;
    player.set_can_go_previous(state.may_go_back).await?;
    // GNOME hides a player that can't play, and guests should see the song too.
    player.set_can_play(state.may_pause || has_sound).await?;
    player.set_can_pause(state.may_pause).await?;
    player.set_can_seek(state.may_seek).await?;

    if (position.as_micros() - expected_us).abs() > JUMP_US {
        player.seeked(position).await?;
    }
    Ok(())
}

fn metadata(state: &DesktopState) -> Metadata {
    let Some(caption) = &state.caption else {
        return Metadata::builder().trackid(TrackId::NO_TRACK).build();
    };
    let tag = |tag: &str| (!tag.is_empty()).then(|| tag.to_owned());

    let mut metadata = Metadata::builder().trackid(track_id(caption.id)).build();
    // Without a length, widgets show no progress.
    metadata.set_length(caption.length.map(time));
    metadata.set_title(tag(&caption.title));
    metadata.set_artist(tag(&caption.artist).map(|artist| [artist]));
    metadata.set_album(tag(&caption.album));
    metadata.set_art_url(state.cover.as_deref().map(url));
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

/// Shows a notification for each song that begins. It replaces the previous notification.
async fn notify(mut states: watch::Receiver<DesktopState>) -> zbus::Result<()> {
    let bus = Connection::session().await?;
    let mut shown = None;
    let mut previous_id = 0_u32;
    loop {
        let subject = |state: &DesktopState| state.caption.as_ref().map(Subject::of);
        let is_new_song = |state: &DesktopState| {
            state.is_playing && state.origin.is_some() && subject(state) != shown
        };
        let begun = states.wait_for(is_new_song).await;
        let Ok(state) = begun.map(|state| state.clone()) else { return Ok(()) };
        shown = subject(&state);

        let Some(summary) = state.caption.map(|caption| caption.song) else { continue };
        // The body may be read as markup.
        let body = state.origin.unwrap_or_default().replace('&', "&amp;").replace('<', "&lt;");
        let actions = Vec::<&str>::new();
        let hints = HashMap::<&str, Variant>::new();
        let icon = "audio-x-generic";
        let arguments = ("Jam", previous_id, icon, summary, body, actions, hints, DEFAULT_EXPIRY);

        let path = "/org/freedesktop/Notifications";
        let call =
            bus.call_method(Some(NOTIFICATIONS), path, Some(NOTIFICATIONS), "Notify", &arguments);
        match call.await {
            Ok(reply) => previous_id = reply.body().deserialize()?,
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
