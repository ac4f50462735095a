//! Questions that the recorder has asked a release, with its answers.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::Party;
use super::browser::Browser;
use crate::releases::{Answer, assert_includes};

#[derive(Deserialize)]
pub(super) struct Queries {
    answers: Vec<Answer>,
    calls: Vec<Call>,
}

/// A call of the web API, and some fields of the release's reply.
#[derive(Deserialize)]
struct Call {
    user: String,
    method: String,
    request: Value,
    reply: Value,
}

impl Queries {
    pub fn assert_same_answers(&self, party: &Party, node: &str) {
        self.answers.iter().for_each(|it| party.assert_answer(it));

        // Each login is a device, and one too many would log out the host's own.
        let mut browsers = BTreeMap::new();
        for Call { user, method, request, reply } in &self.calls {
            let browser =
                browsers.entry(user).or_insert_with(|| Browser::log_in(party, node, user));
            let now = browser.call(method, request);
            assert_includes(&now, reply, &format!("{user}: {method}"));
        }
    }
}
