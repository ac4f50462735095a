//! `jam speakers`, and the commands that start and control players.

pub mod here;
pub mod join;
mod list;
pub mod listen;
pub mod outputs;
mod player;
mod send;
mod sharing;
pub mod sleep;
pub mod volume;

use clap::{Args, Subcommand};
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::{speakers, text};
use jam_proto::wire::v1 as wire;
use jam_screen::commands::JobKind;
use serde_json::json;

use self::list::{adjust, connect, is_same, named, print};
use self::sharing::Share;
use crate::common::run::{Context, Run};

/// List and share your speakers, and see which of them are playing
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam speakers\n  jam speakers stop kitchen\n  jam speakers share kitchen ben\n  jam speakers cap 2"
)]
pub struct SpeakersArgs {
    #[command(subcommand)]
    pub(crate) verb: Option<SpeakersVerb>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum SpeakersVerb {
    /// Silence one of your speakers; it keeps running
    #[command(after_help = "Example:\n  jam speakers stop kitchen")]
    Stop {
        /// Its name or id
        name: String,
    },
    /// Let other accounts play on your `jam host`, headless player or bridge
    #[command(
        after_help = "Examples:\n  jam speakers share kitchen ben cleo\n  jam speakers share kitchen --invite LINK     a link from `jam people invite`"
    )]
    Share {
        /// Its name or id
        name: String,
        /// The names of the accounts
        #[arg(required_unless_present = "invite", value_name = "ACCOUNT")]
        accounts: Vec<String>,
        /// Share it with each account that is registered with this link
        #[arg(long, value_name = "LINK", conflicts_with = "accounts")]
        invite: Option<String>,
    },
    /// Stop sharing a speaker; its borrower loses it at once
    #[command(
        after_help = "Examples:\n  jam speakers unshare kitchen ben\n  jam speakers unshare kitchen\n\nFor somebody else's speaker, this gives up your own share."
    )]
    Unshare {
        /// Its name or id
        name: String,
        /// The names of the accounts [default: all, and open invites]
        #[arg(value_name = "ACCOUNT")]
        accounts: Vec<String>,
    },
    /// Take your speaker back from the person who is using it
    #[command(after_help = "Example:\n  jam speakers take-back kitchen")]
    TakeBack {
        /// Its name or id
        name: String,
    },
    /// Limit how many devices of each account play at once (for operators)
    #[command(after_help = "Examples:\n  jam speakers cap 2\n  jam speakers cap 0      no limit")]
    Cap {
        /// The limit, or 0 for none
        number: u32,
    },
    /// List them, as `jam speakers` does
    #[command(after_help = "Example:\n  jam speakers list")]
    List,
}

impl Run for SpeakersArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        match self.verb.unwrap_or(SpeakersVerb::List) {
            SpeakersVerb::List => show(options).await,
            SpeakersVerb::Stop { name } => stop(options, &name).await,
            SpeakersVerb::Share { name, invite: Some(link), .. } => {
                sharing::invite(options, &name, &link).await
            }
            SpeakersVerb::Share { name, accounts, .. } => {
                sharing::share(options, &name, accounts, Share::Grant).await
            }
            SpeakersVerb::Unshare { name, accounts } => {
                sharing::share(options, &name, accounts, Share::Withdraw).await
            }
            SpeakersVerb::TakeBack { name } => sharing::take_back(options, &name).await,
            SpeakersVerb::Cap { number } => set_cap(options, number).await,
        }
    }

    fn changes_something(&self) -> bool {
        !matches!(self.verb, None | Some(SpeakersVerb::List))
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

async fn show(options: &Options) -> Result<(), Failure> {
    let mut cluster = connect(options).await?;
    let list = list::read(&mut cluster).await?;
    print(options, &list, |_| true);

    if let Some(takeover) = speakers::lasting_takeover(&list) {
        options.output().remark(&speakers::takeover(takeover));
    }
    if speakers::rows(&list).is_empty() {
        options.output().remark("none of your devices runs a player; `jam listen` starts one");
    }
    if list.cap > 0 {
        options.output().remark(&format!("this cluster lets {} sound at once", list.cap));
    }
    Ok(())
}

async fn stop(options: &Options, name: &str) -> Result<(), Failure> {
    let mut cluster = connect(options).await?;
    let before = list::read(&mut cluster).await?;
    let chosen = named(&before, name)?;

    let request =
        wire::AdjustSpeakerRequest { speaker: chosen.id.clone(), stop: true, ..Default::default() };
    let after = adjust(&mut cluster, request).await?;
    print(options, &after, |speaker| is_same(speaker, &chosen));
    Ok(())
}

async fn set_cap(options: &Options, cap: u32) -> Result<(), Failure> {
    let mut cluster = options.find_for_operator().await?;
    cluster
        .edit("the cap", &mut false, async |node, _| {
            node.speakers().set_cap(wire::SpeakerCap { cap }).await
        })
        .await?;

    let limit =
        if cap == 0 { "Any number of devices".into() } else { text::count(cap as usize, "device") };
    options
        .output()
        .show(|| json!({"cap": cap}), || format!("{limit} of an account may sound at once."));
    Ok(())
}
