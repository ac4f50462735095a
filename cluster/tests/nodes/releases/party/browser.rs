//! Calls the web API of a recorded party, as a browser does.

use std::fs;

use serde_json::{Value, json};

use super::{MACHINE, Party};
use crate::hosting::host::text;

/// One person's login to the web API, for the state that no command shows.
pub(super) struct Browser<'a> {
    party: &'a Party,
    node: &'a str,
    /// The flags that curl needs for this login.
    flags: String,
}

impl<'a> Browser<'a> {
    pub fn log_in(party: &'a Party, node: &'a str, user: &str) -> Self {
        let mut browser = Self { party, node, flags: format!("-H 'Origin: http://{node}'") };

        let password =
            party.lan.done(MACHINE, &format!("cat /var/lib/{user}/.local/share/jam/*/password"));
        let attempt = hex::encode(rand::random::<[u8; 32]>());
        let request = json!({"action": "log_in", "name": user, "password": password.trim(), "attempt": attempt});
        let reply = browser.post("/web/session", &request);

        let token = text(&reply["login"]["access_token"]);
        browser.flags += &format!(" -H 'Authorization: Bearer {token}'");
        browser
    }

    pub fn call(&self, method: &str, request: &Value) -> Value {
        self.post(&format!("/web/api/{method}"), request)
    }

    pub fn post(&self, path: &str, request: &Value) -> Value {
        let body = format!("-H 'Content-Type: application/json' --data '{request}'");
        self.curl(path, &body).parse().expect("JSON")
    }

    pub fn download(&self, path: &str) -> Vec<u8> {
        self.curl(path, "--output downloaded");
        fs::read(self.party.path("downloaded")).expect("a file")
    }

    fn curl(&self, path: &str, more_flags: &str) -> String {
        let Self { party, node, flags } = self;
        let curl = format!("curl -sS --fail-with-body {flags} {more_flags} http://{node}{path}");
        party.lan.done(MACHINE, &curl)
    }
}
