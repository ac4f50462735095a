//! Commands about people.

mod account;
mod admit;
pub(super) mod app_passwords;
pub(super) mod ban;
pub(super) mod calls;
pub(super) mod code_login;
mod export;
pub(super) mod invites;
mod others;

use crate::error::Failure;
use crate::options::{DevicesVerb, InvitesVerb, MeVerb, Options, PeopleVerb, PersonVerb};
pub(super) use admit::follow_link;

/// `typed` is without a login yet: a link may lead to another cluster than the last login's.
pub(super) async fn run(typed: &Options, verb: PersonVerb) -> Result<(), Failure> {
    let options = &typed.logged_in();
    match verb {
        PersonVerb::Register(args) => admit::register(typed, args).await,
        PersonVerb::Passwd { reset: Some(link), device } => {
            admit::recover(typed, &link, device).await
        }
        PersonVerb::Login { name, device } => {
            admit::log_in(&typed.for_password()?, name, device).await
        }
        PersonVerb::Passwd { reset: None, device } => {
            account::set_password(&typed.for_password()?, &device).await
        }
        PersonVerb::Logout { everywhere } => account::log_out(options, everywhere).await,
        PersonVerb::Whoami => account::whoami(options).await,
        PersonVerb::Devices { verb: None } => account::devices(options).await,
        PersonVerb::Devices { verb: Some(DevicesVerb::Forget { device }) } => {
            account::forget_device(options, &device).await
        }
        PersonVerb::Me(MeVerb::Rename { name }) => account::rename(options, name).await,
        PersonVerb::Me(MeVerb::Export) => export::run(options).await,
        PersonVerb::Me(MeVerb::Delete { yes }) => account::delete(options, yes).await,
        PersonVerb::Invite(args) => invites::to_room(options, &args).await,
        PersonVerb::Invites { verb: None } => invites::list(options).await,
        PersonVerb::Invites { verb: Some(InvitesVerb::Withdraw { invite }) } => {
            invites::withdraw(options, &invite).await
        }
        PersonVerb::People { verb: None } => others::list(options).await,
        PersonVerb::People { verb: Some(verb) } => match verb {
            PeopleVerb::Invite { operator, lifetime, uses } => {
                invites::to_register(options, operator, lifetime, uses).await
            }
            PeopleVerb::Reset { name } => others::reset(options, &name).await,
            PeopleVerb::Forget { name, unverified, yes } => {
                others::forget(options, name, unverified, yes).await
            }
        },
    }
}
