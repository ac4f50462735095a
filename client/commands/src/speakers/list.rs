//! Reads the list of speakers, finds one by name, and prints some.

use jam_listener::error::Failure;
use jam_listener::listener::speaker::request_id;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_listener::print::{speakers, text};
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::{self as wire, Speaker, SpeakerList};

use crate::common::table::show_rows;

pub(super) async fn connect(options: &Options) -> Result<ClusterConnection, Failure> {
    if options.login.is_none() {
        let why = "your devices find each other through an account; run `jam login` or `jam register`, or listen with `jam join`";
        let why = options.stopped_party().unwrap_or_else(|| why.to_owned());
        return Err(Failure::refused(ErrorCode::Unauthenticated, why));
    }
    options.find().await
}

pub(super) async fn read(cluster: &mut ClusterConnection) -> Result<SpeakerList, Failure> {
    cluster
        .ask("your speakers", async |node, _| {
            node.speakers().list(wire::ListSpeakersRequest {}).await
        })
        .await
}

pub(super) async fn adjust(
    cluster: &mut ClusterConnection,
    change: wire::AdjustSpeakerRequest,
) -> Result<SpeakerList, Failure> {
    let change = wire::AdjustSpeakerRequest { request: request_id(), ..change };
    cluster
        .edit("the change", &mut false, async |node, _| {
            node.speakers().adjust(change.clone()).await
        })
        .await
}

/// By its id or its name, or by the beginning of only one name. Of several with one name, the
/// user's own newest one counts.
pub(super) fn named(list: &SpeakerList, word: &str) -> Result<Speaker, Failure> {
    let all = speakers::rows(list);
    let folded = word.to_lowercase();
    let is_exact =
        |it: &&Speaker| it.id == folded || it.house == folded || it.name.to_lowercase() == folded;
    if let Some(own) = list.speakers.iter().rfind(is_exact).filter(|_| !word.is_empty()) {
        return Ok(own.clone());
    }
    let mut found: Vec<_> = all.iter().filter(is_exact).collect();
    if found.is_empty() {
        found = all.iter().filter(|it| it.name.to_lowercase().starts_with(&folded)).collect();
    }
    let why = match found[..] {
        [one] => return Ok(one.clone()),
        [] => "is none of your running players; start `jam listen` there, or see `jam speakers`",
        _ => "fits several players; give a whole name or an id from `jam speakers`",
    };
    Err(Failure::refused(ErrorCode::Invalid, format!("'{}' {why}", text::clean(word))))
}

/// A house speaker has another id while it is not in the user's own list.
pub(super) fn is_same(one: &Speaker, other: &Speaker) -> bool {
    one.id == other.id || !one.house.is_empty() && one.house == other.house
}

pub(super) fn print(options: &Options, list: &SpeakerList, is_shown: impl Fn(&Speaker) -> bool) {
    let mut shown = speakers::rows(list);
    shown.retain(is_shown);
    let row = |it: &Speaker| {
        let cells = speakers::cells(it, &list.house, &list.room);
        cells.into_iter().chain([it.id.clone()]).chain(speakers::sharing(it, &list.house)).collect()
    };
    show_rows(options.output(), &[], &shown, |it| speakers::json(it, &list.house), row);
}
