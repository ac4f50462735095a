//! `jam library hidden` and `restore`.

use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_listener::print::{rows, text};
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::{HiddenSongsRequest, RestoreSongsRequest, Row};
use serde_json::json;

use crate::common::catalog::is_id;
use crate::common::once;

pub(super) async fn list(options: &Options, output: Output) -> Result<(), Failure> {
    let mut cluster = options.find_for_operator().await?;
    let hidden = read(options, &mut cluster).await?;
    rows::show(output, &hidden, "no songs are hidden");
    Ok(())
}

pub(super) async fn restore(
    options: &Options,
    names: &[String],
    output: Output,
) -> Result<(), Failure> {
    let mut cluster = options.find_for_operator().await?;
    let hidden = read(options, &mut cluster).await?;
    let separate: Result<Vec<String>, Failure> =
        names.iter().map(|name| resolve(&hidden, name)).collect();
    let ids = match separate {
        Ok(ids) => ids,
        // The words may be one title without quotes.
        Err(failure) => vec![resolve(&hidden, &names.join(" ")).map_err(|_| failure)?],
    };

    let request = RestoreSongsRequest { ids };
    let sending = once::send(options, &mut cluster, "the change of the library", async |node| {
        node.service(LibraryClient::new).restore(request.clone()).await
    });
    sending.await?;

    let restored = hidden.iter().filter(|row| request.ids.contains(&row.id)).count();
    let songs = text::count(restored, "song");
    output.show(|| json!({"restored": restored}), || format!("restored {songs}"));
    Ok(())
}

async fn read(options: &Options, cluster: &mut ClusterConnection) -> Result<Vec<Row>, Failure> {
    let mut all = Vec::new();
    loop {
        let request = HiddenSongsRequest { offset: all.len() as u32 };
        cluster.extend(options.deadline);
        let asked = cluster.ask("the hidden songs", async |node, _| {
            node.service(LibraryClient::new).hidden(request).await
        });
        let page = asked.await?;

        let is_empty = page.rows.is_empty();
        all.extend(page.rows);
        if is_empty || all.len() >= page.total as usize {
            return Ok(all);
        }
    }
}

/// The id of the song that a name stands for.
fn resolve(hidden: &[Row], name: &str) -> Result<String, Failure> {
    if is_id(name) {
        return Ok(name.to_owned());
    }

    let title = name.to_lowercase();
    let mut named = hidden.iter().filter(|row| row.title.to_lowercase() == title);
    let (code, problem) = match (named.next(), named.next()) {
        (Some(only), None) => return Ok(only.id.clone()),
        (None, _) => (ErrorCode::ItemUnknown, "no hidden song is"),
        _ => (ErrorCode::Invalid, "several hidden songs are"),
    };
    let name = text::clean(name);
    Err(Failure::refused(
        code,
        format!("{problem} called '{name}'; give an id from `jam library hidden`"),
    ))
}
