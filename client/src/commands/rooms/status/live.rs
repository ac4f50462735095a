//! What `jam status` says of live sound.

use jam_proto::live::Hold;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::live_client::LiveClient;
use serde_json::{Value, json};

use crate::common::view::View;
use crate::options::target::Target;
use crate::print::fields::{EntryField, StatusField};
use crate::print::live::{LiveDetails, ShownLive, outdated, upgrade_advice};
use crate::print::text;

/// The rest of the status is worth showing without these, so a failure leaves them empty.
pub(super) async fn details(target: &mut Target, view: &View) -> LiveDetails {
    let Some(live) = view.room.current_live() else { return LiveDetails::default() };
    let request = wire::ShowLiveRequest { room: target.room.to_string() };
    let asked = target.cluster.ask("the live sound's title", async |node, _| {
        node.service(LiveClient::new).show(request.clone()).await
    });
    match asked.await {
        Ok(reply) if reply.stream == live.stream.0 => {
            LiveDetails { title: reply.title, problem: reply.problem }
        }
        Ok(_) => LiveDetails::default(),
        Err(failure) => {
            tracing::info!(%failure, "the live sound's title is not known");
            LiveDetails::default()
        }
    }
}

/// What `--format` says, if live sound takes the place of this field.
pub(super) fn field(view: &View, details: &LiveDetails, field: StatusField) -> Option<String> {
    let shown = ShownLive::of(&view.room, details)?;
    Some(match field {
        StatusField::State => if shown.is_playing { "playing" } else { "paused" }.to_owned(),
        StatusField::Current(EntryField::Entry) => shown.stream.to_string(),
        StatusField::Current(EntryField::Song) => shown.song(),
        StatusField::Current(EntryField::Title) => shown.title,
        StatusField::Current(EntryField::Artist) => shown.name,
        StatusField::Current(EntryField::AddedBy) => text::clean(&view.room.live()?.by),
        StatusField::Current(_) | StatusField::Position => String::new(),
        _ => return None,
    })
}

/// Adds `live` to a status. While it takes the place of the current song, the fields about that song follow.
pub(super) fn put_into(status: &mut Value, view: &View, details: &LiveDetails) {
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
    let Some(shown) = ShownLive::of(&view.room, details) else { return };
    status["playing"] = json!(shown.is_playing);
    status["silent_because"] = json!(shown.silence);
    status["title"] = json!(shown.title);
    status["artist"] = json!(shown.name);
    for of_song in ["entry", "track", "frame", "frames", "sample_rate"] {
        status[of_song] = Value::Null;
    }
}

/// The lines in place of those about the current song, if live sound takes its place.
pub(super) fn current_lines(view: &View, details: &LiveDetails) -> Option<String> {
    let shown = ShownLive::of(&view.room, details)?;
    let mut out = format!("{} {}  {}\n", shown.mark(), shown.song(), shown.origin);
    let votes = view.room.votes(shown.stream);
    if !votes.voters.is_empty() {
        out += &format!("  {} to skip\n", text::tally(votes.voters.len(), votes.needed));
    }
    if let Some(why) = &shown.silence {
        out += &format!("  silent: {why}\n");
    }
    let waiting = view.current();
    if let Some(entry) = &waiting.entry {
        let at = text::clock(waiting.position);
        out += &format!("  after the live sound: {}, from {at}\n", text::entry_song(entry));
    }
    if let Some(advice) = upgrade_advice(&view.reply.listeners) {
        out += &format!("! {advice}\n");
    }
    Some(out)
}

/// The line about a station that requests have interrupted.
pub(super) fn interrupted_line(view: &View) -> Option<String> {
    let live = view.room.live().filter(|live| live.hold == Some(Hold::Interrupted))?;
    Some(format!("  {} goes on after the requests\n", text::clean(&live.name)))
}

#[cfg(test)]
mod tests {
    use jam_proto::time::SharedTime;

    use super::*;
    use crate::print::live::tests::{empty_room, start_station};

    #[test]
    fn a_status_shows_live_sound_and_who_must_upgrade() {
        let mut room = empty_room();
        let details = LiveDetails { title: "Tide".into(), problem: "it is down".into() };
        assert_eq!(current_lines(&View::at(&room, SharedTime(0)), &details), None);
        start_station(&mut room);
        let mut view = View::at(&room, SharedTime(0));
        view.reply.listeners.push(wire::Listener { user: "cy".into(), ..Default::default() });
        let lines = [
            "▶ Radio One — Tide  live, started by bob\n",
            "  silent: it is down\n",
            "! cy must upgrade Jam to hear live sound\n",
        ];
        assert_eq!(current_lines(&view, &details), Some(lines.concat()));
        assert_eq!(field(&view, &details, StatusField::State).as_deref(), Some("playing"));
        assert_eq!(field(&view, &details, StatusField::Room), None);

        let mut status = json!({"playing": false, "entry": 3});
        put_into(&mut status, &view, &details);
        assert_eq!(status["playing"], true);
        assert_eq!(status["entry"], Value::Null);
        assert_eq!(status["live"]["title"], "Tide");
        assert_eq!(status["live"]["must_upgrade"], json!(["cy"]));
    }
}
