//! The records of a login.

use serde::{Deserialize, Serialize};

/// One step in the life of a login, as its owner sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LoginStep {
    /// A node accepted one of its tokens, for a call that needs a quorum.
    Taken,
    /// A node reported that the login has ended, with this message.
    Refused(String),
    /// A request that ends the login is about to be sent: a logout, or a refresh with a replaced
    /// token.
    Ending,
    /// The logout was acknowledged.
    Ended,
    /// A node accepted a forged or stolen token, which the text describes.
    Deceived(String),
}
