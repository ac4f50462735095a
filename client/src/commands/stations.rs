//! `jam station`: the user's saved radio stations.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use jam_fetch::Url;
use jam_files::location::is_web_address;
use jam_proto::error_code::ErrorCode;
use jam_proto::live;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::live_client::LiveClient;
use jam_proto::wire::v1::stations_client::StationsClient;
use serde_json::json;

use crate::common::once;
use crate::error::{Failure, malformed};
use crate::net::connection::ClusterConnection;
use crate::options::target::Target;
use crate::options::{Options, StationArgs, StationVerb};
use crate::print::output::Output;
use crate::print::text;

/// In base64, so much fits into one request.
const FILE_BYTES_MAX: usize = 45 << 10;
/// Of the stations that match ambiguous words.
const CHOICES_MAX: usize = 5;

pub(super) async fn run(
    options: &Options,
    args: StationArgs,
    output: Output,
) -> Result<(), Failure> {
    match args.verb.unwrap_or(StationVerb::List { words: Vec::new() }) {
        StationVerb::List { words } => show(options, &words.join(" "), output).await,
        StationVerb::Add { source, name } if is_web_address(&source) => {
            save(options, source, name.unwrap_or_default(), output).await
        }
        StationVerb::Add { source, name: None } => import(options, Path::new(&source), output).await,
        StationVerb::Add { .. } => Err(Failure::Usage(
            "a name needs an address that starts with http:// or https://; for a file, use `jam station rename` afterwards"
                .to_owned(),
        )),
        StationVerb::Play { words } => {
            let mut target = Target::find_to_play(options).await?;
            let station = best(options, &mut target.cluster, &words.join(" ")).await?;
            play(options, &mut target, &station, output).await
        }
        StationVerb::Rename { station, name } => rename(options, &station, name, output).await,
        StationVerb::Remove { words } => remove(options, &words.join(" "), output).await,
    }
}

pub(super) fn is_id(word: &str) -> bool {
    word.strip_prefix("station-").is_some_and(|number| number.parse::<u64>().is_ok())
}

/// Whether `words` are its id or its whole name.
pub(super) fn is_named(station: &wire::Station, words: &str) -> bool {
    station.id == words || station.name.to_lowercase() == words.trim().to_lowercase()
}

/// The best match first, or without words all by name.
pub(super) async fn matching(
    options: &Options,
    cluster: &mut ClusterConnection,
    words: &str,
) -> Result<Vec<wire::Station>, Failure> {
    let asked = wire::ListStationsRequest { words: words.to_owned(), user: options.user()? };
    let asking = cluster.ask("your stations", async |node, _| {
        node.service(StationsClient::new).list(asked.clone()).await
    });
    Ok(asking.await?.stations)
}

/// The station with this id or name, or else the only match.
pub(super) async fn best(
    options: &Options,
    cluster: &mut ClusterConnection,
    words: &str,
) -> Result<wire::Station, Failure> {
    let mut found = matching(options, cluster, "").await?;
    found.retain(|station| is_named(station, words));
    if found.is_empty() && !is_id(words) && !words.trim().is_empty() {
        found = matching(options, cluster, words).await?;
    }
    choose(&found, words).cloned()
}

/// The one of `found` that `words` name, or else the only one. A station replaces what a room hears, so this takes no guess.
pub(super) fn choose<'a>(
    found: &'a [wire::Station],
    words: &str,
) -> Result<&'a wire::Station, Failure> {
    let mut meant = Vec::from_iter(found.iter().filter(|station| is_named(station, words)));
    if meant.is_empty() {
        meant.extend(found);
    }
    match meant[..] {
        [] => Err(unknown(words)),
        [only] => Ok(only),
        _ => {
            let choices =
                Vec::from_iter(meant.iter().copied().take(CHOICES_MAX).map(label)).join(", ");
            let count = meant.len();
            Err(Failure::Usage(format!(
                "{count} stations match; give a whole name or an id, such as {choices}"
            )))
        }
    }
}

pub(super) async fn play(
    options: &Options,
    target: &mut Target,
    station: &wire::Station,
    output: Output,
) -> Result<(), Failure> {
    let asked = wire::StartLiveRequest {
        room: target.room.to_string(),
        kind: live::Kind::Station.as_str().to_owned(),
        name: station.name.clone(),
        url: station.url.clone(),
        user: options.user()?,
        ..Default::default()
    };
    let cluster = &mut target.cluster;
    let starting = once::change(options, cluster, "the station", &asked, async |node, request| {
        let asked = wire::StartLiveRequest { request, ..asked.clone() };
        node.service(LiveClient::new).start(asked).await
    });
    let stream = starting.await?.stream;
    output.show(
        || json!({"id": station.id, "name": station.name, "stream": stream}),
        || format!("tuning in to {}", text::clean(&station.name)),
    );
    output.remark("`jam skip` returns to the queue");
    Ok(())
}

async fn show(options: &Options, words: &str, output: Output) -> Result<(), Failure> {
    let stations = matching(options, &mut options.find().await?, words).await?;
    if stations.is_empty() {
        output.remark("no stations were found; `jam station add URL` saves one");
    } else if output.is_json() {
        stations.iter().for_each(|station| output.show(|| json!(station), String::new));
    } else {
        let cells = |it: &wire::Station| {
            vec![text::clean(&it.id), text::clean(&it.name), without_password(&it.url)]
        };
        output.line(text::table(&Vec::from_iter(stations.iter().map(cells))));
    }
    Ok(())
}

async fn save(options: &Options, url: String, name: String, output: Output) -> Result<(), Failure> {
    let user = options.user()?;
    let asked = wire::SaveStationRequest { url, name, check: true, user, ..Default::default() };
    let cluster = &mut options.find().await?;
    let saving = once::change(options, cluster, "the station", &asked, async |node, request| {
        let asked = wire::SaveStationRequest { request, ..asked.clone() };
        node.service(StationsClient::new).save(asked).await
    });
    let reply = saving.await?;
    let station = reply.station.as_ref().ok_or_else(|| malformed("it names no station"))?;
    let verb = if reply.is_new { "saved" } else { "already saved:" };
    output.show(|| json!(reply), || format!("{verb} {}", label(station)));
    if !reply.warning.is_empty() {
        output.warn(&format!("it may not play: {}", text::clean(&reply.warning)));
    }
    Ok(())
}

async fn import(options: &Options, path: &Path, output: Output) -> Result<(), Failure> {
    let file = STANDARD.encode(read(path)?);
    let asked = wire::ImportStationsRequest { file, user: options.user()?, request: String::new() };
    let cluster = &mut options.find().await?;
    let saving = once::change(options, cluster, "the stations", &asked, async |node, request| {
        let asked = wire::ImportStationsRequest { request, ..asked.clone() };
        node.service(StationsClient::new).import(asked).await
    });
    let reply = saving.await?;
    let added = text::count(reply.added as usize, "station");
    let known = match reply.known {
        0 => String::new(),
        count => format!("; you had {count} already"),
    };
    output.show(|| json!(reply), || format!("saved {added}{known}"));
    if reply.skipped > 0 {
        let count = reply.skipped;
        output.warn(&format!(
            "skipped {count} of the file's entries: a station needs an http or https address"
        ));
    }
    Ok(())
}

fn read(path: &Path) -> Result<Vec<u8>, Failure> {
    let name = text::path(path);
    let mut bytes = Vec::new();
    let limit = FILE_BYTES_MAX as u64 + 1;
    File::open(path).and_then(|file| file.take(limit).read_to_end(&mut bytes)).map_err(
        |error| {
            let what =
                format!("can't read {name} (an address must start with http:// or https://)");
            Failure::local(what, error)
        },
    )?;
    if bytes.len() > FILE_BYTES_MAX {
        let kib = FILE_BYTES_MAX >> 10;
        let why =
            format!("{name} is larger than {kib} KiB, the limit for a file of stations; split it");
        return Err(Failure::refused(ErrorCode::Limit, why));
    }
    Ok(bytes)
}

async fn rename(
    options: &Options,
    words: &str,
    name: String,
    output: Output,
) -> Result<(), Failure> {
    let cluster = &mut options.find().await?;
    let station = exactly(options, cluster, words).await?;
    let asked = wire::EditStationRequest {
        id: station.id.clone(),
        name: Some(name.clone()),
        user: options.user()?,
        ..Default::default()
    };
    let renaming = once::change(options, cluster, "the station", &asked, async |node, request| {
        let asked = wire::EditStationRequest { request, ..asked.clone() };
        node.service(StationsClient::new).edit(asked).await
    });
    renaming.await?;
    let renamed = wire::Station { name: name.trim().to_owned(), ..station };
    output.show(|| json!(renamed), || format!("renamed to {}", label(&renamed)));
    Ok(())
}

/// Prints the address, with which the station can be saved again.
async fn remove(options: &Options, words: &str, output: Output) -> Result<(), Failure> {
    let cluster = &mut options.find().await?;
    let station = exactly(options, cluster, words).await?;
    let user = options.user()?;
    let asked = wire::RemoveStationRequest { id: station.id.clone(), user, request: String::new() };
    let removing = once::change(options, cluster, "the station", &asked, async |node, request| {
        let asked = wire::RemoveStationRequest { request, ..asked.clone() };
        node.service(StationsClient::new).remove(asked).await
    });
    removing.await?;
    let line =
        || format!("removed {}, {}", text::clean(&station.name), without_password(&station.url));
    output.show(|| json!(station), line);
    Ok(())
}

/// An edit takes no guess.
async fn exactly(
    options: &Options,
    cluster: &mut ClusterConnection,
    words: &str,
) -> Result<wire::Station, Failure> {
    let mut found = matching(options, cluster, "").await?;
    found.retain(|station| is_named(station, words));
    if found.len() > 1 {
        let ids = Vec::from_iter(found.iter().map(|station| text::clean(&station.id))).join(", ");
        return Err(Failure::Usage(format!("several stations have this name; give one of {ids}")));
    }
    found.pop().ok_or_else(|| unknown(words))
}

fn unknown(words: &str) -> Failure {
    let why = format!("you have no station '{}'; `jam station` lists yours", text::clean(words));
    Failure::refused(ErrorCode::ItemUnknown, why)
}

fn label(station: &wire::Station) -> String {
    text::clean(&format!("{} ({})", station.name, station.id))
}

/// Other people may see the screen. `--json` has the whole address.
fn without_password(url: &str) -> String {
    let Ok(mut url) = Url::parse(url) else { return String::new() };
    if url.password().is_some() {
        // This fails only for a URL without a host, which has no password.
        let _ = url.set_password(Some("***"));
    }
    url.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_name_chooses_among_several_stations() {
        let found = ["Jazz Two", "Jazz"]
            .map(|name| wire::Station { name: name.into(), ..Default::default() });
        assert_eq!(choose(&found, "jazz").ok(), Some(&found[1]));
        assert_eq!(choose(&found[..1], "jaz").ok(), Some(&found[0]));
        assert!(choose(&found, "jaz").is_err());
    }

    #[test]
    fn a_list_shows_no_password() {
        assert_eq!(without_password("http://ann:word@a.example/1"), "http://ann:***@a.example/1");
        assert_eq!(without_password("http://a.example/1"), "http://a.example/1");
    }
}
