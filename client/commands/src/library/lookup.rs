//! `jam library lyrics`

use clap::{Args, ValueEnum};
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::wire::v1::lyrics_lookup_client::LyricsLookupClient;
use jam_proto::wire::v1::{ConfigureLyricsLookupRequest, ShowLyricsLookupRequest};
use serde_json::json;

use crate::common::once;

#[derive(Args, Debug)]
pub(super) struct LookupArgs {
    /// Without it, show the setting
    pub(super) state: Option<Switch>,
    /// Ask this server instead of lrclib.net
    #[arg(long, value_name = "URL", requires = "state")]
    lrclib_url: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Switch {
    On,
    Off,
}

pub(super) async fn run(
    options: &Options,
    args: LookupArgs,
    output: Output,
) -> Result<(), Failure> {
    let mut cluster = options.find_for_operator().await?;
    let settings = if let Some(state) = args.state {
        let url = args.lrclib_url.unwrap_or_default();
        let request = ConfigureLyricsLookupRequest { enabled: state == Switch::On, url };
        let sending = once::send(options, &mut cluster, "the change of the lookup", async |node| {
            node.service(LyricsLookupClient::new).configure(request.clone()).await
        });
        sending.await?
    } else {
        let asking = cluster.ask("the lookup of lyrics", async |node, _| {
            node.service(LyricsLookupClient::new).show(ShowLyricsLookupRequest {}).await
        });
        asking.await?
    };

    let revealed = format!(
        "{} learns this server's IP address, and the title, artist, album and length of each queued song without lyrics",
        text::clean(&settings.url)
    );
    let line = if settings.enabled {
        format!("the lookup of lyrics is on: {revealed}")
    } else {
        format!("the lookup of lyrics is off; with `jam library lyrics on`, {revealed}")
    };
    output.show(|| json!({"enabled": settings.enabled, "url": settings.url}), || line);
    Ok(())
}
