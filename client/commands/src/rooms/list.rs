//! `jam rooms`

use std::cmp::Reverse;

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::print::{colour, text};
use jam_proto::wire::v1 as wire;
use jam_screen::commands::JobKind;
use serde_json::{Value, json};

use crate::common::look::{SHOW_STALE, explain_no_quorum, report_age, with_age};
use crate::common::run::{Context, Run};

/// List your rooms and the listed ones, those with listeners first
#[derive(Args, Debug, Clone)]
#[command(after_help = "Examples:\n  jam rooms\n  jam rooms friday --limit 5")]
pub struct RoomsArgs {
    /// List only rooms whose name contains this word, or whose code begins with it
    pub word: Option<String>,
    /// List at most this number of rooms
    #[arg(long, value_name = "ROOMS")]
    pub limit: Option<usize>,
    /// Read from one node without a quorum; the output says how stale it may be
    #[arg(long)]
    pub stale: bool,
}

impl Run for RoomsArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let mut cluster = options.find().await?;
        let asking = cluster.ask("the rooms", async |node, _| {
            if self.stale {
                node.rooms().stale_rooms(wire::ListRoomsRequest {}).await
            } else {
                node.rooms().list_rooms(wire::ListRoomsRequest {}).await
            }
        });
        let listed = asking.await.map_err(|failure| explain_no_quorum(failure, SHOW_STALE))?;
        let wire::ListRoomsReply { mut rooms, stale_ms } = listed;
        report_age(output, self.stale, stale_ms);

        let all = rooms.len();
        if let Some(word) = self.word.as_ref().map(|word| word.to_lowercase()) {
            let matches = |room: &wire::RoomSummary| {
                room.name.to_lowercase().contains(&word)
                    || room.code.to_lowercase().starts_with(&word)
            };
            // A person who types `jam rooms list` means all rooms, unless one matches that word.
            if word != "list" || output.is_json() || rooms.iter().any(matches) {
                rooms.retain(matches);
            }
        }

        // Rooms with listeners come first, then those that are playing, then those with a longer
        // queue.
        rooms.sort_by_key(|room| Reverse((room.listeners, room.playing, room.entries)));
        let found = rooms.len();
        rooms.truncate(self.limit.unwrap_or(usize::MAX));

        if output.is_json() {
            for room in &rooms {
                output.show(|| with_age(room_json(room), self.stale, stale_ms), String::new);
            }
            return Ok(());
        }

        match (all, found) {
            (0, _) => output.remark("no rooms yet; `jam create NAME` makes one"),
            (_, 0) => output.remark("no room matches; `jam rooms` lists all"),
            _ => output.show(|| Value::Null, || colour::with_heading(&room_table(&rooms))),
        }
        if rooms.len() < found {
            output.remark(&format!("and {} more", found - rooms.len()));
        }
        Ok(())
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

fn room_table(rooms: &[wire::RoomSummary]) -> String {
    let header = ["CODE", "NAME", "", "SONGS", "LISTENING", ""].map(str::to_owned).to_vec();
    let rows = rooms.iter().map(|room| {
        let state = if room.playing { "playing" } else { "paused" };
        vec![
            room.code.clone(),
            text::clean(&room.name),
            state.to_owned(),
            room.entries.to_string(),
            room.listeners.to_string(),
            room.expires_in_secs.map(text::expiry).unwrap_or_default(),
        ]
    });
    text::table(&std::iter::once(header).chain(rows).collect::<Vec<_>>())
}

fn room_json(room: &wire::RoomSummary) -> Value {
    json!({
        "room": room.code,
        "name": room.name,
        "playing": room.playing,
        "entries": room.entries,
        "listeners": room.listeners,
        "expires_in_secs": room.expires_in_secs,
    })
}
