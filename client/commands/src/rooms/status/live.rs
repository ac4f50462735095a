//! The parts of `jam status` that describe live sound.

use jam_listener::options::target::Target;
use jam_listener::print::fields::EntryField;
use jam_listener::print::live::{LiveDetails, LiveStatus, outdated, upgrade_advice};
use jam_listener::print::playing::{Caption, mark};
use jam_listener::print::text;
use jam_proto::live::{Hold, Live};
use jam_proto::playing::Sound;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::live_client::LiveClient;
use serde_json::{Value, json};

use crate::common::view::View;

/// Reads the title and the problem of the live sound. The rest of the status is worth showing
/// without them, so a failure leaves them empty.
pub(super) async fn details(target: &mut Target, view: &View) -> LiveDetails {
    let Some(live) = view.playing().sound.live() else { return LiveDetails::default() };
    let request = wire::ShowLiveRequest { room: target.room.to_string() };
    let asking = target.cluster.ask("the live sound's title", async |node, _| {
        node.service(LiveClient::new).show(request.clone()).await
    });

    match asking.await {
        Ok(reply) if reply.stream == live.stream.0 => {
            LiveDetails { title: reply.title, problem: reply.problem }
        }
        // The reply is about another stream.
        Ok(_) => LiveDetails::default(),
        Err(failure) => {
            tracing::info!(%failure, "the live sound's title is not known");
            LiveDetails::default()
        }
    }
}

/// The value of a `--format` field for live sound, which has no album, length or track.
pub(super) fn field(live: &Live, details: &LiveDetails, field: EntryField) -> String {
    let caption = Caption::of_live(live, details);
    match field {
        EntryField::Entry => caption.id.to_string(),
        EntryField::Song => caption.song,
        EntryField::Title => caption.title,
        EntryField::Artist => caption.artist,
        _ => String::new(),
    }
}

/// Adds the field `live` to a status. While the live sound replaces the current song, it also
/// overwrites the fields about that song.
pub(super) fn add_to_json(status: &mut Value, view: &View, details: &LiveDetails) {
    let Some(live) = view.room.live() else { return };
    status["live"] = json!({
        "stream": live.stream.0,
        "kind": live.kind.as_str(),
        "name": live.name,
        "by": live.by.name(),
        "delay_ms": live.delay_ms,
        "hold": live.hold.map(Hold::as_str),
        "title": (!details.title.is_empty()).then_some(&details.title),
        "problem": (!details.problem.is_empty()).then_some(&details.problem),
        "must_upgrade": outdated(&view.reply.listeners),
    });

    let playing = view.playing();
    let live = match playing.sound {
        Sound::Nothing | Sound::Entry(_) => return,
        Sound::Live(live) => live,
    };
    let caption = Caption::of_live(live, details);
    status["playing"] = json!(playing.is_playing);
    status["silent_because"] = json!(LiveStatus::of(&view.room, live, details).silence);
    status["title"] = json!(caption.title);
    status["artist"] = json!(caption.artist);
    for song_field in ["entry", "track", "frame", "frames", "sample_rate"] {
        status[song_field] = Value::Null;
    }
}

/// The lines that replace those about the current song.
pub(super) fn current_lines(view: &View, live: &Live, details: &LiveDetails) -> String {
    let playing = view.playing();
    let song = Caption::of_live(live, details).song;
    let status = LiveStatus::of(&view.room, live, details);
    let mut out = format!("{} {song}  {}\n", mark(playing.is_playing), status.origin);

    let votes = view.room.votes(live.stream);
    if !votes.voters.is_empty() {
        out += &format!("  {} to skip\n", text::tally(votes.voters.len(), votes.needed));
    }
    if let Some(why) = &status.silence {
        out += &format!("  silent: {why}\n");
    }

    let waiting = playing.queue;
    if let Some(entry) = &waiting.entry {
        let at = text::clock(waiting.position);
        out += &format!("  after the live sound: {}, from {at}\n", text::entry_song(entry));
    }
    if let Some(advice) = upgrade_advice(&view.reply.listeners) {
        out += &format!("! {advice}\n");
    }
    out
}

/// The line about a station that requests have interrupted.
pub(super) fn interrupted_line(view: &View) -> Option<String> {
    let live = view.playing().interrupted_station?;
    Some(format!("  {} goes on after the requests\n", text::clean(&live.name)))
}

#[cfg(test)]
mod tests {
    use jam_listener::print::fields::StatusField;
    use jam_proto::time::SharedTime;

    use super::super::{current_lines, status_field};
    use super::*;
    use crate::live_room::{empty_room, start_station};

    #[test]
    fn a_status_shows_live_sound_and_who_must_upgrade() {
        let mut room = empty_room();
        let details = LiveDetails { title: "Tide".into(), problem: "it is down".into() };
        let silent = current_lines(&View::at(&room, SharedTime(0)), None, &details);
        assert_eq!(silent, "  silent: nothing is queued and nobody has pressed play yet\n");

        start_station(&mut room);
        let mut view = View::at(&room, SharedTime(0));
        view.reply.listeners.push(wire::Listener { user: "cy".into(), ..Default::default() });
        let lines = [
            "▶ Radio One — Tide  live, started by bob\n",
            "  silent: it is down\n",
            "! cy must upgrade Jam to hear live sound\n",
        ];
        assert_eq!(current_lines(&view, None, &details), lines.concat());

        let field = |field| status_field(&view, &details, field);
        assert_eq!(field(StatusField::State), "playing");
        assert_eq!(field(StatusField::Room), room.code().to_string());
        assert_eq!(field(StatusField::Position), "");
        assert_eq!(field(StatusField::Current(EntryField::Song)), "Radio One — Tide");
        assert_eq!(field(StatusField::Current(EntryField::AddedBy)), "bob");

        let mut status = json!({"playing": false, "entry": 3});
        add_to_json(&mut status, &view, &details);
        assert_eq!(status["playing"], true);
        assert_eq!(status["entry"], Value::Null);
        assert_eq!(status["live"]["title"], "Tide");
        assert_eq!(status["live"]["must_upgrade"], json!(["cy"]));
    }
}
