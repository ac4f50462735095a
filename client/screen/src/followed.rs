//! Notices about the node that sends the room's events, and about whether it is up to date.

use jam_listener::listener::follow::Followed;
use jam_listener::net::news::Outdated;
use serde_json::{Value, json};

use crate::notice::Notice;

/// The listener has switched to another node.
pub(crate) fn changed(from: u64, to: u64, why: Outdated) -> Notice {
    let json = json!({"event": "following", "node": to, "left": from, "why": why.as_str()});
    let problem = match why {
        Outdated::CutOff => "was cut off",
        Outdated::Lags => "was behind",
    };
    Notice { json, message: format!("switched to node {to}: node {from} {problem}") }
}

/// Neither the followed node nor any other is up to date.
pub(crate) fn outdated(node: u64, why: Outdated) -> Notice {
    let json = json!({"event": "outdated", "node": node, "why": why.as_str()});
    let problem = describe_problem(node, why);
    let message = format!("{problem}, and no other node is up to date; playing buffered audio");
    Notice { json, message }
}

/// The followed node is up to date again.
pub(crate) fn up_to_date(node: u64) -> Notice {
    let json = json!({"event": "up_to_date", "node": node});
    Notice { json, message: format!("node {node} is up to date again") }
}

/// Describes the followed node's problem for the status line, if it has one.
pub(crate) fn in_words(followed: Option<Followed>) -> Option<String> {
    let followed = followed?;
    Some(describe_problem(followed.node, followed.outdated?))
}

/// Adds the followed node and its state to the JSON object of a `sync` event.
pub(crate) fn put_into(value: &mut Value, followed: Option<Followed>) {
    value["node"] = json!(followed.map(|followed| followed.node));
    value["outdated"] =
        json!(followed.and_then(|followed| followed.outdated).map(Outdated::as_str));
}

fn describe_problem(node: u64, why: Outdated) -> String {
    match why {
        Outdated::CutOff => format!("node {node} is cut off"),
        Outdated::Lags => format!("node {node} is behind"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_notice_says_why_another_node_is_followed() {
        let Notice { json: value, message } = changed(3, 2, Outdated::CutOff);
        assert_eq!(message, "switched to node 2: node 3 was cut off");
        assert_eq!((value["node"].as_u64(), value["left"].as_u64()), (Some(2), Some(3)));
        assert_eq!(value["why"], "cut_off");

        assert_eq!(changed(3, 2, Outdated::Lags).message, "switched to node 2: node 3 was behind");
        assert_eq!(
            outdated(3, Outdated::CutOff).message,
            "node 3 is cut off, and no other node is up to date; playing buffered audio"
        );
        assert_eq!(up_to_date(3).message, "node 3 is up to date again");
    }

    #[test]
    fn the_status_line_names_the_node_only_while_it_is_outdated() {
        let followed = |outdated| Some(Followed { node: 3, outdated });
        assert_eq!(in_words(None), None);
        assert_eq!(in_words(followed(None)), None);
        let behind = in_words(followed(Some(Outdated::Lags)));
        assert_eq!(behind.as_deref(), Some("node 3 is behind"));

        let mut value = json!({});
        put_into(&mut value, followed(Some(Outdated::CutOff)));
        assert_eq!(value, json!({"node": 3, "outdated": "cut_off"}));
        put_into(&mut value, None);
        assert_eq!(value, json!({"node": null, "outdated": null}));
    }
}
