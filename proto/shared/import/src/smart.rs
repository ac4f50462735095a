//! Turns a smart playlist of Navidrome into a request.

use std::path::Path;

use jam_files::nsp;
use jam_proto::wire::v1::{SaveSmartPlaylistRequest, SmartRule, SmartRules};

/// The request that saves `list`. Unless it `is_new`, the caller adds the id of the playlist.
pub fn request(list: nsp::SmartList, name: String, is_new: bool) -> SaveSmartPlaylistRequest {
    let definition = SmartRules {
        rules: list.rules.into_iter().map(to_wire).collect(),
        any: list.is_any,
        order: list.order,
        limit: list.limit,
    };
    SaveSmartPlaylistRequest {
        name: Some(name),
        description: Some(list.comment).filter(|comment| !comment.is_empty()),
        // A second import must not publish what has been made private since.
        visibility: (list.is_public && is_new).then(|| "public".to_owned()),
        rules: Some(definition),
        ..Default::default()
    }
}

/// Whether saving under `name` replaces the rules of the smart playlist with this title.
pub fn is_same_name(title: &str, name: &str) -> bool {
    title.to_lowercase() == name.trim().to_lowercase()
}

pub fn is_nsp(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("nsp"))
}

fn to_wire(rule: nsp::Rule) -> SmartRule {
    SmartRule {
        field: rule.field.to_owned(),
        operator: rule.operator.to_owned(),
        value: rule.value,
        rules: rule.rules.into_iter().map(to_wire).collect(),
    }
}
