//! The commands for logins, accounts, invites and a room's members.

mod account;
pub mod accounts;
pub mod api_tokens;
pub mod app_passwords;
pub mod ban;
pub mod calls;
pub mod devices;
pub mod invite;
pub mod invites;
pub mod kick;
pub mod login;
pub mod logout;
pub mod me;
pub mod member;
mod new_login;
pub mod passwd;
pub mod passwords;
pub mod register;
pub mod requests;
pub mod role;
pub mod unban;
pub mod whoami;

pub use new_login::follow_link;
