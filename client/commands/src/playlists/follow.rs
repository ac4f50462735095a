//! `jam follow` and `jam unfollow`

use clap::Args;
use jam_listener::error::Failure;
use jam_proto::error_code::ErrorCode;
use jam_proto::playlists::User;
use jam_proto::wire::v1::Row;
use jam_screen::commands::JobKind;

use super::args::Page;
use super::names::id_in;
use super::service::{Like, Service};
use crate::common::catalog::is_id;
use crate::common::run::{Context, Run};

/// Follow a person or an artist, or list those that you follow
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam follow sam\n  jam follow --type artist new order\n  jam follow"
)]
pub struct FollowArgs {
    /// A name or an id
    pub(crate) name: Vec<String>,
    /// What the name stands for [default: an account of that name, else an artist]
    #[arg(long = "type", value_name = "TYPE", value_parser = ["person", "artist"])]
    pub(crate) kind: Option<String>,
}

/// Stop following a person or an artist
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  jam unfollow sam")]
pub struct UnfollowArgs {
    /// A name or an id
    #[arg(required = true)]
    pub(crate) name: Vec<String>,
    /// What the name stands for [default: an account of that name, else an artist]
    #[arg(long = "type", value_name = "TYPE", value_parser = ["person", "artist"])]
    pub(crate) kind: Option<String>,
}

impl Run for FollowArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let (mut service, request_id) =
            Service::open_once(options, &format!("Follow({self:?})")).await?;
        let outcome = service.follow(&self, Like::Set).await;
        request_id.close(outcome)
    }

    fn changes_something(&self) -> bool {
        !self.name.is_empty()
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::MayAdd)
    }
}

impl Run for UnfollowArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let args = FollowArgs { name: self.name, kind: self.kind };
        let (mut service, request_id) =
            Service::open_once(options, &format!("Unfollow({args:?})")).await?;
        let outcome = service.follow(&args, Like::Undo).await;
        request_id.close(outcome)
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::MayAdd)
    }
}

impl Service<'_> {
    /// Follows a person or an artist, or stops following. Without a name, it lists those that the
    /// user follows.
    async fn follow(&mut self, args: &FollowArgs, like: Like) -> Result<(), Failure> {
        let typed = args.name.join(" ");
        let name = id_in(&typed).unwrap_or(&typed);
        let kind = args.kind.as_deref();
        let kinds = kind.map_or(vec!["person", "artist"], |kind| vec![kind]);

        if name.is_empty() {
            return self.print_likes(&kinds, Page::default()).await;
        }
        if like == Like::Undo {
            let row = self.find_liked(name, &kinds).await?;
            return self.set_likes_and_print(&[row], like).await;
        }

        let is_person = kind == Some("person") || User::parse(name).is_some();
        // Without a login, any name is a valid person, so a plain name then means an artist.
        let may_be_account = kind.is_none() && !is_id(name) && self.options.login.is_some();
        if is_person || may_be_account {
            let id =
                User::parse(name).map_or_else(|| format!("user-{name}"), |user| user.to_string());
            let person =
                Row { r#type: "person".to_owned(), id, title: name.to_owned(), ..Row::default() };
            match self.set_likes_and_print(&[person], like).await {
                // No account has this name, so it may be an artist's.
                Err(failure) if !is_person && failure.code() == ErrorCode::PersonUnknown => {}
                outcome => return outcome,
            }
        }

        match self.catalog.resolve(name, "artist").await {
            Ok(row) => self.set_likes_and_print(&[row], like).await,
            Err(Failure::Refused { code: code @ ErrorCode::ItemUnknown, message, .. })
                if kind.is_none() =>
            {
                Err(Failure::refused(
                    code,
                    format!("{message}, or follow a person with --type person"),
                ))
            }
            Err(failure) => Err(failure),
        }
    }
}
