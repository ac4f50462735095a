//! The commands that edit a room's order: its requests, its list and its picks, whether or not they are queued yet.

mod shift;

use std::fmt::Debug;

use jam_proto::error_code::ErrorCode;
use jam_proto::level::FeatureLevel;
use jam_proto::wire::v1::order_client::OrderClient;
use jam_proto::wire::v1::{EditOrderReply, EditOrderRequest, OrderPage};
use serde_json::{Value, json};

use super::edit::Editor;
use super::once::{self, RequestId};
use super::order::{read, show};
use super::preparation::PreparationBar;
use super::view::View;
use crate::commands::queue::listing;
use crate::error::Failure;
use crate::options::target::Target;
use crate::options::{self, Options, OrderVerb};
use crate::print::output::Output;
use crate::print::text;

pub(crate) async fn run(options: &Options, verb: OrderVerb, output: Output) -> Result<(), Failure> {
    let open = async |word: Option<&str>| {
        Target::find(options, word).await.map(|target| OrderEditor { options, target, output })
    };
    match verb {
        OrderVerb::ListAll(args) => listing::all(options, &args, output).await,
        OrderVerb::Upvote { room, row, undo } => open(room.word()).await?.upvote(&row, undo).await,
        OrderVerb::WithdrawVote(room) => open(room.word()).await?.withdraw_vote().await,
        OrderVerb::UndoClear(room) => open(room.word()).await?.undo_clear().await,
        OrderVerb::Move(args) => open(args.room.word()).await?.shift(args).await,
        OrderVerb::RemoveGroups(words) => {
            let is_entry = |word: &String| word.parse::<u64>().is_ok();
            let (target, rows) = Target::find_in(options, &words, is_entry).await?;
            if rows.is_empty() || rows.iter().any(|word| options::row(word).is_err()) {
                let usage =
                    "--group takes one entry number or row id of each group; see `jam queue --all`";
                return Err(Failure::Usage(usage.into()));
            }
            OrderEditor { options, target, output }.remove("remove_group", rows).await
        }
        OrderVerb::Shuffle { room, is_on } => {
            let (word, is_on) = match (room.word(), is_on) {
                (Some(mode @ ("on" | "off")), None)
                    if Target::find_if_room(options, mode, false).await?.is_none() =>
                {
                    (None, Some(mode == "on"))
                }
                typed => typed,
            };
            open(word).await?.shuffle(is_on).await
        }
    }
}

/// Who edits which room's order, and where the result goes.
pub(crate) struct OrderEditor<'a> {
    pub options: &'a Options,
    pub target: Target,
    pub output: Output,
}

impl OrderEditor<'_> {
    /// `jam play ROW`
    pub async fn play(&mut self, row: &str) -> Result<(), Failure> {
        let reply = self.edit("play", row).await?;
        self.show(&reply, json!({"row": row}), format!("playing {}", song(&reply, row)));
        Ok(())
    }

    /// `jam remove ROW…`. `action` is `remove` or `remove_group`.
    pub async fn remove(&mut self, action: &str, rows: &[String]) -> Result<(), Failure> {
        // One id for the whole command: a second run repeats none of its parts.
        let id = self.request_id(&(action, rows))?;
        let removing = async {
            for (at, row) in rows.iter().enumerate() {
                let reply = self.send(action, row, "", format!("{}-{at}", id.text)).await?;
                let (count, what) = match action {
                    "remove" => (1, song(&reply, row)),
                    _ => (reply.count, text::count(reply.count as usize, "song")),
                };
                self.show(&reply, json!({"row": row, "removed": count}), format!("removed {what}"));
            }
            Ok(())
        };
        let outcome = removing.await;
        id.close(outcome)
    }

    async fn upvote(&mut self, row: &str, undo: bool) -> Result<(), Failure> {
        let (action, verb) =
            if undo { ("withdraw_upvote", "no longer upvoting") } else { ("upvote", "upvoted") };
        let reply = self.edit(action, row).await?;
        let count = text::count(reply.count as usize, "upvote");
        let done = format!("{verb} {}: {count}", song(&reply, row));
        self.show(&reply, json!({"row": row, "upvotes": reply.count}), done);
        Ok(())
    }

    async fn withdraw_vote(&mut self) -> Result<(), Failure> {
        let (view, user) = (View::of(&mut self.target).await?, self.options.author()?);
        let done =
            match view.current().entry.filter(|it| view.room.votes(it.id).voters.contains(&user)) {
                Some(entry) => format!("withdrew your vote to skip {}", text::entry_song(&entry)),
                None => "you have no vote to skip the current song".to_owned(),
            };
        let reply = self.edit("withdraw_vote", "").await?;
        self.show(&reply, json!({}), done);
        Ok(())
    }

    async fn undo_clear(&mut self) -> Result<(), Failure> {
        let reply = self.edit("undo_clear", "").await?;
        let mut done = format!("restored {}", text::count(reply.count as usize, "request"));
        let order = read::for_message(self.options, &mut self.target, self.output).await;
        // A playlist may have been deleted since the clear.
        let has_songs = |order: &&OrderPage| order.list.is_none() || order.from_list > 0;
        if let Some(source) = order.as_ref().filter(has_songs).and_then(show::source) {
            done += &format!(" and {source}");
        }
        self.show(&reply, json!({"restored": reply.count}), done);
        Ok(())
    }

    /// Without a mode, it mixes the songs again.
    async fn shuffle(mut self, is_on: Option<bool>) -> Result<(), Failure> {
        let list = match is_on {
            Some(_) => read::head(self.options, &mut self.target).await?.and_then(|it| it.list),
            None => None,
        };
        let (action, done) = match (is_on, list) {
            (Some(true), Some(list)) if list.shuffle => {
                ("shuffle_on", "shuffle is on already; `jam shuffle` mixes the songs again".into())
            }
            (Some(false), Some(list)) => {
                let title = text::clean(&list.title);
                ("shuffle_off", format!("shuffle is off: {title} goes on in its own order"))
            }
            (Some(false), None) => {
                ("shuffle_off", "no list is playing, and the requests keep their order".into())
            }
            _ => return Editor::of(self.options, self.target, self.output).shuffle().await,
        };
        let reply = self.edit(action, "").await?;
        self.show(&reply, json!({}), done);
        Ok(())
    }

    async fn edit(&mut self, action: &str, row: &str) -> Result<EditOrderReply, Failure> {
        let id = self.request_id(&(action, row))?;
        let outcome = self.send(action, row, "", id.text.clone()).await;
        id.close(outcome)
    }

    fn request_id(&self, content: &dyn Debug) -> Result<RequestId, Failure> {
        RequestId::open(self.options, &self.target.cluster, &(&self.target.room, content))
    }

    async fn send(
        &mut self,
        action: &str,
        row: &str,
        before: &str,
        request: String,
    ) -> Result<EditOrderReply, Failure> {
        let [room, action, row, before] =
            [self.target.room.as_str(), action, row, before].map(str::to_owned);
        let user = self.options.user()?;
        let asked = EditOrderRequest {
            room,
            action,
            row,
            before,
            request,
            user,
            report_progress: true,
            undoes: 0,
        };
        let mut bar = PreparationBar::new(self.options);
        loop {
            let sending =
                once::send(self.options, &mut self.target.cluster, "the edit", async |node| {
                    node.service(OrderClient::new).edit(asked.clone()).await
                });
            let reply = sending.await.map_err(|failure| match failure.code() {
                ErrorCode::Unimplemented => needs_upgrade(),
                _ => failure,
            })?;
            let Some(preparation) = &reply.preparing else {
                self.target.used(None);
                return Ok(reply);
            };
            bar.show(preparation);
        }
    }

    fn show(&self, reply: &EditOrderReply, mut object: Value, done: String) {
        object["room"] = self.target.room.as_str().into();
        object["revision"] = reply.revision.into();
        self.output.show(|| object, || done);
    }
}

fn song(reply: &EditOrderReply, row: &str) -> String {
    reply.song.as_ref().map_or_else(|| format!("song {row}"), show::song_name)
}

fn needs_upgrade() -> Failure {
    let message = format!(
        "this needs feature level {}; upgrade every node, and see `jam cluster feature-level`",
        FeatureLevel::LISTS.0
    );
    Failure::refused(ErrorCode::LevelNeeded, message)
}
