//! What feature levels 22 to 24 store in a party, as `scripts/compat.d/everyday_data.py` left it.

use std::collections::BTreeMap;
use std::fs;

use serde::Deserialize;
use serde_json::{Value, json};

use super::browser::Browser;
use super::queries::Queries;
use super::{ANN, CLOCK_AHEAD_SECS, MACHINE, Party, RESTORED, parties, recordings, stop};
use crate::cluster::wait;
use crate::hosting::host::{last_line, text};
use crate::releases::{Answer, assert_includes, includes};

/// The account whose alarm was stopped.
const RISER: &str = "riser";
/// The address of a machine that takes the place of Carol's.
const SUCCESSOR: &str = "192.0.2.1:7730";

#[tokio::test]
async fn everyday_use_goes_on_where_it_stopped() {
    for mut party in parties() {
        // A snooze ends within an hour.
        party.clock_offset_secs -= CLOCK_AHEAD_SECS;
        let Some(facts) = &party.facts.everyday else { continue };
        let everyday = Everyday { party: &party, facts };

        let hosts = party.resume().await;
        everyday.assert_resumed_state();
        facts.snoozed.iter().for_each(|it| party.assert_answer(it));

        everyday.assert_offline_position_is_reported();
        for round in &facts.rounds {
            everyday.assert_cluster_has_feed_url(round);
            everyday.assert_logged_out_guest_can_be_banned(round);
        }
        everyday.assert_imports_and_undo(ANN).await;
        recordings::assert_originals_return(&party);
        everyday.assert_removed_machine_is_replaced().await;
        hosts.into_iter().rev().for_each(stop);
    }
}

pub(super) fn assert_resumed(party: &Party) {
    let Some(facts) = &party.facts.everyday else { return };
    Everyday { party, facts }.assert_resumed_state();
}

/// A restore ends logins and API tokens, and forgets guests.
pub(super) async fn assert_restored(party: &Party) {
    let Some(facts) = &party.facts.everyday else { return };
    let everyday = Everyday { party, facts };

    party.shell(&format!("echo '{}' >password", facts.password));
    for user in facts.rounds.iter().map(|round| round.user.as_str()).chain([RISER]) {
        party.jam(user, &format!("login {user} --password-file=password --servers={RESTORED}"));
    }

    everyday.assert_backed_up_state(RESTORED);
    for round in &facts.rounds {
        assert_eq!(everyday.status_with_token(RESTORED, &round.tokens.valid), "401");
        // The backup lacks the key to the URL, so it can only come from the client's state.
        everyday.assert_exports_feed_url(round);
    }
    everyday.assert_imports_and_undo(RESTORED).await;
}

/// The field `everyday` of `party.json`.
#[derive(Deserialize)]
pub(super) struct Facts {
    rounds: [Round; 2],
    /// Of every account that the recorder has registered.
    password: String,
    /// Imports, podcasts, lyrics, room settings, a stopped alarm, and interrupted songs.
    in_backup: Queries,
    /// API tokens.
    not_in_backup: Vec<Answer>,
    snoozed: Vec<Answer>,
    /// By user: removed songs and imported ratings.
    exports: BTreeMap<String, Value>,
}

/// The state that was made on one side of the snapshot.
#[derive(Deserialize)]
struct Round {
    user: String,
    tokens: Tokens,
    feed_url: String,
    /// A room with the request of a guest who has logged out, and that guest's id.
    closed: String,
    logged_out_guest: String,
    /// A room whose radio has replaced the album First Light.
    radio: String,
}

#[derive(Deserialize)]
struct Tokens {
    valid: String,
    revoked: String,
}

struct Everyday<'a> {
    party: &'a Party,
    facts: &'a Facts,
}

impl Everyday<'_> {
    fn assert_resumed_state(&self) {
        self.assert_backed_up_state(ANN);
        self.facts.not_in_backup.iter().for_each(|it| self.party.assert_answer(it));

        for Round { tokens, .. } in &self.facts.rounds {
            assert_eq!(self.status_with_token(ANN, &tokens.valid), "200");
            assert_eq!(self.status_with_token(ANN, &tokens.revoked), "401");
        }
    }

    fn assert_backed_up_state(&self, node: &str) {
        self.facts.in_backup.assert_same_answers(self.party, node);
        recordings::assert_marks(self.party);

        for (user, then) in &self.facts.exports {
            assert_includes(&self.party.export(user), then, &format!("{user}'s export"));
        }
    }

    fn status_with_token(&self, node: &str, token: &str) -> String {
        let flags =
            format!("-H 'Authorization: Bearer {token}' -H 'Content-Type: application/json'");
        let curl = format!("curl -sS -o /dev/null -w '%{{http_code}}' {flags} --data '{{}}'");
        self.party.lan.done(MACHINE, &format!("{curl} http://{node}/web/rooms"))
    }

    /// The episode was heard only after the party had stopped.
    fn assert_offline_position_is_reported(&self) {
        let [_, Round { user, .. }] = &self.facts.rounds;
        self.party.jam(user, "download");

        let episodes = self.party.jam(user, "podcast episodes");
        let heard =
            episodes.iter().find(|it| it["title"] == "Late Bulletin 3").expect("an episode");
        assert!(heard["position_ms"].as_u64() > Some(10_000), "{heard}");
    }

    /// Without the client's copy, the node has to decrypt it.
    fn assert_cluster_has_feed_url(&self, round: &Round) {
        self.party.shell(&format!("rm -r {}/.local/state/jam/podcasts", round.user));
        self.assert_exports_feed_url(round);
    }

    fn assert_exports_feed_url(&self, Round { user, feed_url, .. }: &Round) {
        let opml = self.party.lan.done(MACHINE, &self.party.script(user, "jam podcast export"));
        assert!(opml.contains(feed_url), "{opml}");
    }

    fn assert_logged_out_guest_can_be_banned(&self, round: &Round) {
        let Round { closed, logged_out_guest, .. } = round;
        let ban = format!("ban {closed} {logged_out_guest} --remove-requests");
        assert_eq!(self.party.last("ann", &ban)["removed_requests"], 1);
    }

    /// This changes the state, so it comes last.
    async fn assert_imports_and_undo(&self, node: &str) {
        let ann = Browser::log_in(self.party, node, "ann");
        for round in &self.facts.rounds {
            self.assert_removed_songs_stay_out(&round.user);
            self.assert_dropped_rating_goes(&round.user);
            self.assert_list_returns(&ann, &round.radio).await;
        }
    }

    /// The user has removed Night 09 and unliked Night 18. Only an import has removed Night 15.
    fn assert_removed_songs_stay_out(&self, user: &str) {
        let titles = |command: &str| -> Vec<String> {
            let songs = self.party.jam(user, command);
            songs.iter().map(|song| text(&song["title"]).to_owned()).collect()
        };

        self.party.shell(&format!("echo 'Night 15,The Owls,Long Night,' >>{user}/Trip.csv"));
        self.party.jam(user, &format!("playlist import {user}/Trip.csv"));
        assert_eq!(titles("playlist show Trip"), ["Night 08", "Night 10", "Night 15"]);

        let likes = titles("likes");
        self.party.jam(user, &format!("playlist import {user}/Likes.csv --likes"));
        assert_eq!(titles("likes"), likes);
    }

    /// Only its stored origin shows that the rating came from the library that now lacks it.
    fn assert_dropped_rating_goes(&self, user: &str) {
        self.party
            .shell(&format!("sed -i 's/Night 06/Night 20/; s/00AB/00AC/' {user}/Library.xml"));
        let summary = self.party.last(user, &format!("import {user}/Library.xml"));
        assert_includes(&summary, &json!({"added": 1, "dropped": 1}), "the second import");
    }

    async fn assert_list_returns(&self, ann: &Browser<'_>, room: &str) {
        ann.call("Order/Edit", &json!({"room": room, "action": "undo_list", "request": room}));

        let expected = json!({"list": {"title": "First Light"}, "radio": null});
        let status = || self.party.last("ann", &format!("status {room}"));
        wait("the earlier list", async || includes(&status(), &expected).then_some(())).await;
    }

    /// This needs the founder's key, and the record of the account that has lost its machine.
    async fn assert_removed_machine_is_replaced(&self) {
        let invite = self.party.last("ann", "cluster invite --account=carol");
        let flags = format!("--join={} --listen={SUCCESSOR}", text(&invite["token"]));
        let host =
            self.party.spawn("dana", &format!("jam host {flags} --output=none --json >dana"));
        wait("the new machine", async || {
            let printed = fs::read_to_string(self.party.path("dana")).ok()?;
            last_line(&printed, |line| line["link"].is_string())
        })
        .await;

        assert_eq!(self.party.last("dana", "whoami")["name"], "carol");
        stop(host);
    }
}
