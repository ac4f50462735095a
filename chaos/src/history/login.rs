//! What happens to a login.

use serde::{Deserialize, Serialize};

/// One step in the life of a login, as its owner sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LoginStep {
    /// A node took one of its tokens, for a call that needs a quorum.
    Taken,
    /// A node said that it has ended, in these words.
    Refused(String),
    /// Something is sent that ends it: a logout, or a token that was replaced.
    Ending,
    /// The logout was acknowledged.
    Ended,
    /// A node took what was forged or stolen of it.
    Deceived(String),
}
