//! `jam recap`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::{rows, text};
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::playlists_client::PlaylistsClient;
use jam_screen::commands::JobKind;
use serde_json::json;

use super::{OTHER_ROOM, read_recap, room_name};
use crate::common::once;
use crate::common::run::{Context, Run};

/// Show the set list and the most upvoted songs of the last evening
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  jam recap\n  jam recap --save Friday")]
pub struct RecapArgs {
    /// The room's code or name [default: the current room]
    #[arg(value_name = "ROOM")]
    pub(crate) room: Option<String>,
    /// Save the set list as a playlist
    #[arg(long, value_name = "NAME")]
    pub(crate) save: Option<String>,
}

impl Run for RecapArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let mut target = Target::find(options, self.room.as_deref()).await?;
        let Some(recap) = read_recap(options, &mut target).await?.recap else {
            let room = room_name(&mut target).await;
            let message = format!(
                "{room} has no recap for you; {OTHER_ROOM}, or end its evening with `jam last-song`"
            );
            return Err(Failure::refused(ErrorCode::NoSongs, message));
        };

        if let Some(name) = self.save {
            return save_recap(options, &mut target, &recap, name, output).await;
        }
        output.show(|| json!(recap), || recap_text(&recap));
        Ok(())
    }

    fn changes_something(&self) -> bool {
        self.save.is_some()
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

fn recap_text(recap: &wire::Recap) -> String {
    let mut page =
        format!("{}: {}", text::clean(&recap.name), text::count(recap.songs.len(), "song"));
    let set_list = if recap.since_arrival { "Set list since you came" } else { "Set list" };

    for (heading, songs) in [("Most upvoted", &recap.most_upvoted), (set_list, &recap.songs)] {
        if songs.is_empty() {
            continue;
        }
        let lines = songs.iter().enumerate().map(|(index, played)| {
            let name = played.song.as_ref().map(rows::name).unwrap_or_default();
            let upvotes = match played.upvotes {
                0 => String::new(),
                count => text::count(count as usize, "upvote"),
            };
            vec![(index + 1).to_string(), name, text::clean(&played.by), upvotes]
        });
        page += &format!("\n\n{heading}\n{}", text::table(&lines.collect::<Vec<_>>()));
    }
    page
}

/// Saves the set list as a playlist, without the songs that the user can no longer play.
async fn save_recap(
    options: &Options,
    target: &mut Target,
    recap: &wire::Recap,
    name: String,
    output: Output,
) -> Result<(), Failure> {
    let songs = recap.songs.iter().filter_map(|played| played.song.as_ref());
    let ids: Vec<String> = songs.map(|song| song.id.clone()).filter(|id| !id.is_empty()).collect();
    let saved = ids.len();
    let left_out = recap.songs.len() - saved;
    if saved == 0 {
        let message = "you can play none of these songs any more; `jam recap` lists them";
        return Err(Failure::refused(ErrorCode::NoSongs, message));
    }

    let asked =
        wire::CreatePlaylistRequest { name, ids, user: options.user()?, ..Default::default() };
    let saving = once::change(
        options,
        &mut target.cluster,
        "the playlist",
        &asked,
        async |node, request| {
            let asked = wire::CreatePlaylistRequest { request, ..asked.clone() };
            node.service(PlaylistsClient::new).create(asked).await
        },
    );
    saving.await?;

    output.show(
        || json!({"name": asked.name, "songs": saved, "left_out": left_out}),
        || format!("saved {} as {}", text::count(saved, "song"), text::clean(&asked.name)),
    );
    if left_out > 0 {
        output.warn(&format!(
            "left out {} that you can't play any more",
            text::count(left_out, "song")
        ));
    }
    Ok(())
}
