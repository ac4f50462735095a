//! `jam last-song`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::party_client::PartyClient;
use jam_screen::commands::JobKind;
use serde_json::json;

use super::{OTHER_ROOM, read_recap, room_name};
use crate::common::once;
use crate::common::run::{Context, Run};

/// Close requests, and end the evening after the current song
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  jam last-song\n  jam last-song --cancel")]
pub struct LastSongArgs {
    /// The room's code or name [default: the current room]
    #[arg(value_name = "ROOM")]
    pub(crate) room: Option<String>,
    /// Open requests again, and bring back what was waiting
    #[arg(long)]
    pub(crate) cancel: bool,
}

impl Run for LastSongArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();
        let mut target = Target::find(options, self.room.as_deref()).await?;
        let requests = if self.cancel { Requests::Open } else { Requests::Close };
        last_song(options, &mut target, requests, output).await
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// Reopens requests that an earlier evening has closed, for `jam host`. Returns whether requests
/// are open; those that were closed this evening stay closed.
pub async fn begin_evening(options: &Options, target: &mut Target) -> Result<bool, Failure> {
    let recap = read_recap(options, target).await?;
    if recap.new_evening {
        last_song(options, target, Requests::Open, Output::silent()).await?;
        return Ok(true);
    }
    Ok(!recap.requests_closed)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Requests {
    Close,
    Open,
}

/// Closes the room's requests, or opens them again, and prints the outcome.
async fn last_song(
    options: &Options,
    target: &mut Target,
    requests: Requests,
    output: Output,
) -> Result<(), Failure> {
    let cancel = requests == Requests::Open;
    let room = target.room.to_string();
    let user = options.user()?;
    let asked = wire::LastSongRequest { room, cancel, request: String::new(), user };
    let calling = once::change(
        options,
        &mut target.cluster,
        "the last song",
        &asked,
        async |node, request| {
            let asked = wire::LastSongRequest { request, ..asked.clone() };
            node.service(PartyClient::new).last_song(asked).await
        },
    );
    let reply = calling.await?;

    let line = match (cancel, reply.title.is_empty()) {
        (true, _) if !reply.changed => {
            let room = room_name(target).await;
            format!("requests were already open in {room}; to reopen a party, {OTHER_ROOM}")
        }
        (true, _) => "requests are open".to_owned(),
        (false, true) => "requests are closed, and the evening is over".to_owned(),
        (false, false) => {
            format!(
                "requests are closed; the last song is {}",
                text::song(&reply.title, &reply.artist)
            )
        }
    };

    output.show(|| json!(reply), || text::clean(&line));
    if !cancel {
        output.remark("`jam recap` shows the evening, and `jam last-song --cancel` continues it");
    }
    Ok(())
}
