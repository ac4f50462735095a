//! The commands for logins, accounts, invites and a room's members.

mod account;
pub(crate) mod accounts;
mod admit;
pub(super) mod app_passwords;
pub(crate) mod ban;
pub(super) mod calls;
pub(crate) mod devices;
pub(crate) mod invite;
pub(crate) mod invites;
pub(crate) mod kick;
pub(crate) mod login;
pub(crate) mod logout;
pub(crate) mod me;
pub(crate) mod member;
pub(crate) mod passwd;
pub(crate) mod passwords;
pub(crate) mod register;
pub(crate) mod role;
pub(crate) mod unban;
pub(crate) mod whoami;

pub(super) use admit::follow_link;
