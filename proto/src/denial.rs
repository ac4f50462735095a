//! Why somebody may not do something.

use crate::error_code::ErrorCode;
use crate::limits::OWN_INVITES_MAX;

/// Why a request about people, or by a person, was refused. Each says what to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each has its sentence")]
pub enum Denial {
    #[error("this needs a login; run `jam login`, or follow an invite with `jam join LINK`")]
    NeedsLogin,
    #[error("a guest can't do this; ask somebody with an account")]
    NeedsAccount,
    #[error(
        "only an operator may do this; log in as one, or pass --token-file DATA/admin-token on a node's machine"
    )]
    NeedsOperator,
    #[error("only a node itself does this")]
    NeedsNode,
    #[error(
        "this cluster takes new accounts by invitation only; ask a member to run `jam people invite`"
    )]
    NeedsInvite,
    #[error("you are not invited to this room; ask somebody in it for a link")]
    NotInvited,
    #[error("your invite lets you listen only; ask for one as a guest to add songs")]
    ListensOnly,
    #[error("the access token has expired; get a new one with the refresh token")]
    TokenExpired,
    #[error("this node does not know this login yet; try again, or try another node")]
    Behind,
    #[error("this device is logged out; run `jam login`, or `jam logout` to go on without a login")]
    LoggedOut,
    #[error(
        "two copies of this device's login were used, so it was ended; run `jam login`, and look at `jam devices`"
    )]
    Stolen,
    #[error("this refresh token was replaced by a later one")]
    Superseded,
    #[error("the name or the password is wrong; an operator can help with `jam people reset NAME`")]
    WrongPassword,
    #[error("an account has this name, or one that looks like it; choose another name")]
    NameTaken,
    #[error("this invite is used up, withdrawn, expired or for something else; ask for a new one")]
    InviteVoid,
    #[error("this cluster has an operator already; ask them for an invite")]
    Claimed,
    #[error(
        "this is the last operator; make another one first with `jam people invite --operator`"
    )]
    LastOperator,
    #[error("this is your own account; run `jam passwd`, or pass a node's admin token")]
    OwnAccount,
    #[error("there is no such account; `jam people` lists them")]
    PersonUnknown,
    #[error("there is no such room; `jam rooms` lists them")]
    RoomUnknown,
    #[error("the cluster does not have this song (any more); add the file again")]
    TrackGone,
    #[error(
        "one person may have {OWN_INVITES_MAX} invites, and each counts for an hour after its end; withdraw some, and wait"
    )]
    TooManyInvites,
    #[error("the limit of {1} {0} is reached; remove some first")]
    Full(&'static str, usize),
}

impl Denial {
    /// The stable code for programs.
    pub fn code(self) -> ErrorCode {
        match self {
            Self::NeedsLogin | Self::Superseded => ErrorCode::Unauthenticated,
            Self::NeedsAccount
            | Self::NeedsOperator
            | Self::NeedsNode
            | Self::NeedsInvite
            | Self::NotInvited
            | Self::Claimed
            | Self::OwnAccount
            | Self::LastOperator => ErrorCode::Forbidden,
            Self::ListensOnly => ErrorCode::NotAllowed,
            Self::TokenExpired => ErrorCode::TokenExpired,
            Self::Behind => ErrorCode::Behind,
            Self::LoggedOut | Self::Stolen => ErrorCode::LoggedOut,
            Self::WrongPassword => ErrorCode::WrongPassword,
            Self::NameTaken => ErrorCode::NameTaken,
            Self::InviteVoid => ErrorCode::InviteVoid,
            Self::PersonUnknown => ErrorCode::PersonUnknown,
            Self::RoomUnknown => ErrorCode::RoomUnknown,
            Self::TrackGone => ErrorCode::TrackGone,
            Self::Full(..) | Self::TooManyInvites => ErrorCode::Limit,
        }
    }
}
