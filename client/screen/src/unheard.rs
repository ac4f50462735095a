//! The notice that no leader's clock is reachable.

use jam_link::NoAnswer;
use jam_listener::net::news::Unheard;
use jam_listener::print::text;
use serde_json::{Value, json};

use crate::notice::Notice;

/// Says which nodes do not answer, and what that means for playback.
pub(crate) fn unheard(why: &Unheard, has_time: bool) -> Notice {
    let (what, node, silent) = match why {
        Unheard::Leader { node, at } => ("leader", Some(*node), std::slice::from_ref(at)),
        Unheard::NoLeader { silent } => ("no_leader", None, &silent[..]),
        Unheard::Nobody { silent } => ("nobody", None, &silent[..]),
    };
    let silent: Vec<Value> = silent
        .iter()
        .map(|NoAnswer { address, why, .. }| json!({"address": address.to_string(), "why": why}))
        .collect();
    let json = json!({"event": "unheard", "why": what, "node": node, "silent": silent, "has_time": has_time});

    let consequence = match (has_time, why) {
        (true, _) => "playback continues with the last known clock",
        (false, Unheard::Leader { .. }) => {
            "playback can't start without its clock; check that the address is reachable from here"
        }
        (false, _) => "playback can't start without a leader's clock",
    };
    Notice { json, message: text::clean(&format!("{why}; {consequence}")) }
}

#[cfg(test)]
mod tests {
    use jam_link::Address;

    use super::*;

    fn no_answer(address: &str, why: &str) -> NoAnswer {
        let address = Address::parse(address).expect("an address");
        NoAnswer { address, why: why.into(), is_definite: false }
    }

    #[test]
    fn the_notice_names_the_unreachable_addresses_and_the_consequence() {
        let leader = Unheard::Leader { node: 2, at: no_answer("10.0.0.2:7702", "no answer") };
        let Notice { json: value, message } = unheard(&leader, false);
        assert_eq!(
            message,
            "node 2 leads but does not answer at 10.0.0.2:7702: no answer; playback can't start without its clock; check that the address is reachable from here"
        );
        assert_eq!(
            (value["node"].as_u64(), &value["silent"][0]["address"]),
            (Some(2), &json!("10.0.0.2:7702"))
        );

        let silent = vec![
            no_answer("b:7702", "nothing listens there"),
            no_answer("c:7703", "nothing listens there"),
        ];
        let Notice { message, .. } = unheard(&Unheard::NoLeader { silent }, true);
        assert_eq!(
            message,
            "no node leads: a majority has to run (b:7702, c:7703: nothing listens there); playback continues with the last known clock"
        );
    }
}
