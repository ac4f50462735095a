//! `jam scrobble`: connects ListenBrainz and Last.fm, and shows the state of each connection.

use std::io::{IsTerminal, Read, stdin};
use std::time::Duration;

use clap::{Args, Subcommand};
use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_listener::print::{dates, text};
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::scrobbling_client::ScrobblingClient;
use jam_proto::wire::v1::{self as wire, AddScrobblerRequest, Scrobbler, ScrobblerList};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::common::once;
use crate::common::prompt::confirm;
use crate::common::run::{Context, Run};

const POLL_INTERVAL: Duration = Duration::from_secs(3);
const APPROVAL_TIMEOUT: Duration = Duration::from_secs(600);
/// This is more than any token takes, even in UTF-16.
const SECRET_BYTES_MAX: u64 = 2_000;
const HISTORY_OFF: &str =
    "your history is off, so nothing new is sent; `jam privacy history on` turns it on";

/// Send your plays to ListenBrainz or Last.fm
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  jam scrobble connect listenbrainz\n  jam scrobble")]
pub struct ScrobbleArgs {
    #[command(subcommand)]
    pub(crate) verb: Option<ScrobbleVerb>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum ScrobbleVerb {
    /// Send your plays to a service from now on, or give it a new token
    #[command(
        after_help = "Examples:\n  jam scrobble connect listenbrainz\n  jam scrobble connect listenbrainz https://maloja.example.org/apis/listenbrainz < token.txt\n  jam scrobble connect lastfm\n\nFor ListenBrainz it asks for the user token from https://listenbrainz.org/settings/.\nFor Last.fm it prints a link, and waits until you have allowed access there."
    )]
    Connect {
        /// The service, or the API that your server has
        #[arg(value_parser = ["listenbrainz", "lastfm"])]
        service: String,
        /// The address of another server with the API of ListenBrainz
        #[arg(value_name = "URL")]
        address: Option<String>,
    },
    /// Show your services, how many plays each has got, and any problem
    #[command(after_help = "Example:\n  jam scrobble list")]
    List,
    /// Stop sending to a service, and delete its token and the plays that wait for it
    #[command(
        visible_alias = "remove",
        after_help = "Example:\n  jam scrobble disconnect listenbrainz"
    )]
    Disconnect {
        /// Its name or address, as `jam scrobble` shows them
        name: String,
    },
    /// Let people connect Last.fm, with an API account of yours (for operators)
    #[command(
        after_help = "Examples:\n  jam scrobble lastfm-key 0123456789abcdef0123456789abcdef\n  jam scrobble lastfm-key none\n\nCreate the account at https://www.last.fm/api/account/create. The command asks for its shared secret."
    )]
    LastfmKey {
        /// The API key, or `none` to remove it
        #[arg(value_name = "KEY")]
        api_key: String,
        /// The address of another server with the API of Last.fm
        #[arg(value_name = "URL")]
        address: Option<String>,
    },
}

impl Run for ScrobbleArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        match self.verb {
            None | Some(ScrobbleVerb::List) => show(options).await,
            Some(ScrobbleVerb::Connect { service, address }) => {
                connect(options, service, address).await
            }
            Some(ScrobbleVerb::Disconnect { name }) => disconnect(options, &name).await,
            Some(ScrobbleVerb::LastfmKey { api_key, address }) => {
                set_lastfm_key(options, api_key, address.unwrap_or_default()).await
            }
        }
    }

    fn changes_something(&self) -> bool {
        !matches!(self.verb, None | Some(ScrobbleVerb::List))
    }
}

async fn show(options: &Options) -> Result<(), Failure> {
    let output = options.output();
    let mut cluster = options.find().await?;
    let list = list(options, &mut cluster).await?;
    for scrobbler in &list.scrobblers {
        output.show(|| to_json(scrobbler), || describe(scrobbler));
    }

    if list.scrobblers.is_empty() {
        output.remark("no service is connected; try `jam scrobble connect listenbrainz`");
    } else if list.is_history_off {
        output.remark(HISTORY_OFF);
    }
    Ok(())
}

/// Connects the account to a scrobbling service. Last.fm needs the user's approval, and other
/// services need a token.
async fn connect(options: &Options, service: String, url: Option<String>) -> Result<(), Failure> {
    let output = options.output();
    if service == "lastfm" && url.is_some() {
        let why = "leave out the address; an operator sets it with `jam scrobble lastfm-key`";
        return Err(Failure::Usage(why.to_owned()));
    }

    let mut cluster = options.find().await?;
    // This also refuses somebody without an account, before they look for their token.
    let is_history_off = list(options, &mut cluster).await?.is_history_off;
    let token = match service.as_str() {
        "lastfm" => authorize(options, &mut cluster).await?,
        _ => read_secret("user token")?,
    };

    let url = url.unwrap_or_default();
    let asked = AddScrobblerRequest { service, url, token, request: String::new() };
    // Last.fm is polled until the user has allowed access.
    let deadline = Instant::now() + APPROVAL_TIMEOUT;
    let added = loop {
        let reply =
            once::change(options, &mut cluster, "the connection", &asked, async |node, request| {
                let asked = AddScrobblerRequest { request, ..asked.clone() };
                node.service(ScrobblingClient::new).add(asked).await
            })
            .await?;
        if let Some(added) = reply.added {
            break added;
        }
        if Instant::now() >= deadline {
            let why = "access was not allowed within 10 minutes; run the command again";
            return Err(Failure::refused(ErrorCode::Invalid, why));
        }
        sleep(POLL_INTERVAL).await;
    };

    output.show(|| to_json(&added), || format!("Your plays now go to {}.", name(&added)));
    if is_history_off {
        output.warn(HISTORY_OFF);
    }
    Ok(())
}

/// Shows the link at which the user allows access to Last.fm, and returns the link's token.
async fn authorize(options: &Options, cluster: &mut ClusterConnection) -> Result<String, Failure> {
    cluster.allow_slow_answers();
    let asked = wire::AuthorizeLastFmRequest {};
    let wire::LastFmAuthorization { url, token } = cluster
        .ask("the link", async |node, _| node.service(ScrobblingClient::new).authorize(asked).await)
        .await?;

    options.output().show(
        || json!({"type": "authorization", "url": url}),
        || {
            format!(
                "Open this link and allow access. This command waits for that.\n{}",
                text::clean(&url)
            )
        },
    );
    Ok(token)
}

/// Disconnects a scrobbling service. It asks first if plays are waiting, since those are then never
/// sent.
async fn disconnect(options: &Options, word: &str) -> Result<(), Failure> {
    let mut cluster = options.find().await?;
    let own = list(options, &mut cluster).await?.scrobblers;
    let found = find(&own, word)?;

    let waiting = text::count(found.waiting as usize, "play");
    let question = format!(
        "`jam scrobble connect` replaces a token and keeps the plays that wait.\nDisconnect {}, and never send {waiting}?",
        name(found)
    );
    if found.waiting != 0 {
        confirm(&question)?;
    }

    let asked = wire::RemoveScrobblerRequest { id: found.id };
    once::send(options, &mut cluster, "the disconnection", async |node| {
        node.service(ScrobblingClient::new).remove(asked).await
    })
    .await?;

    let message = || format!("Your plays no longer go to {}.", name(found));
    options.output().show(|| json!({"disconnected": found.url, "unsent": found.waiting}), message);
    if found.waiting > 0 {
        options.output().warn(&format!("{waiting} had not been sent, and never will be"));
    }
    Ok(())
}

/// Sets the cluster's Last.fm key, whose secret it asks for. The key `none` removes it.
async fn set_lastfm_key(options: &Options, api_key: String, url: String) -> Result<(), Failure> {
    let asked = match api_key.as_str() {
        "none" => wire::SetLastFmKeyRequest::default(),
        _ => wire::SetLastFmKeyRequest { secret: read_secret("shared secret")?, api_key, url },
    };

    let mut cluster = options.find().await?;
    let list = once::send(options, &mut cluster, "the key", async |node| {
        node.service(ScrobblingClient::new).set_key(asked.clone()).await
    })
    .await?;

    let message = if list.has_lastfm_key {
        "People can now connect Last.fm."
    } else {
        "The key is removed. Plays for Last.fm wait until there is a new one."
    };
    options.output().show(|| json!({"has_lastfm_key": list.has_lastfm_key}), || message.to_owned());
    Ok(())
}

async fn list(
    options: &Options,
    cluster: &mut ClusterConnection,
) -> Result<ScrobblerList, Failure> {
    let asked = wire::ListScrobblersRequest {};
    cluster.extend(options.deadline);
    cluster
        .ask("the lookup", async |node, _| node.service(ScrobblingClient::new).list(asked).await)
        .await
}

/// Finds one of the user's services by its address or title, or else by its API.
fn find<'a>(own: &'a [Scrobbler], word: &str) -> Result<&'a Scrobbler, Failure> {
    let is_word =
        |text: &str| text.trim_end_matches('/').eq_ignore_ascii_case(word.trim_end_matches('/'));
    let mut found = Vec::from_iter(
        own.iter().filter(|scrobbler| is_word(&scrobbler.url) || is_word(&scrobbler.title)),
    );
    if found.is_empty() {
        found.extend(own.iter().filter(|scrobbler| is_word(&scrobbler.service)));
    }

    let why = match found[..] {
        [only] => return Ok(only),
        [] => "you have no service of this name; `jam scrobble` shows yours",
        _ => "several of your services have this name; give the address that `jam scrobble` shows",
    };
    Err(Failure::refused(ErrorCode::Invalid, why))
}

/// Reads a secret from the terminal or from standard input. It is never taken from the command
/// line, where other users would see it.
fn read_secret(what: &str) -> Result<String, Failure> {
    let read = if stdin().is_terminal() {
        rpassword::prompt_password(format!("Paste the {what} (it stays hidden): "))
    } else {
        let mut bytes = Vec::new();
        stdin()
            .take(SECRET_BYTES_MAX)
            .read_to_end(&mut bytes)
            .map(|_| jam_files::decode_text(&bytes))
    };

    let secret = read.map_err(|error| Failure::local(format!("can't read the {what}"), error))?;
    match secret.trim() {
        "" => Err(Failure::Usage(format!(
            "the {what} is missing; paste it, or pass it by standard input"
        ))),
        secret => Ok(secret.to_owned()),
    }
}

fn to_json(scrobbler: &Scrobbler) -> Value {
    let mut object = json!(scrobbler);
    object["type"] = "scrobbler".into();
    object
}

fn name(scrobbler: &Scrobbler) -> String {
    if scrobbler.user.is_empty() {
        text::clean(&scrobbler.title)
    } else {
        text::clean(&format!("{} as {}", scrobbler.title, scrobbler.user))
    }
}

/// Describes a service, its counts and its problems, in several lines.
fn describe(scrobbler: &Scrobbler) -> String {
    let plays = |count: u64| text::count(count as usize, "play");
    let mut lines = vec![format!("{} sent, {} waiting", plays(scrobbler.sent), scrobbler.waiting)];
    if scrobbler.sent > 0 {
        lines.push(format!("last sent {}", dates::minute(scrobbler.sent_unix)));
    }

    if scrobbler.state == "needs_token" {
        let is_own_server =
            scrobbler.service == "listenbrainz" && scrobbler.title != "ListenBrainz";
        let address = if is_own_server { format!(" {}", scrobbler.url) } else { String::new() };
        lines.push(format!("stopped: {}", scrobbler.problem));
        lines.push(format!("to go on, run `jam scrobble connect {}{address}`", scrobbler.service));
    } else if !scrobbler.problem.is_empty() {
        lines.push(format!("delayed, and Jam keeps trying: {}", scrobbler.problem));
    }

    if scrobbler.rejected > 0 {
        let rejected = plays(scrobbler.rejected);
        lines.push(format!("{rejected} rejected; the last was {}", scrobbler.rejection));
    }
    if scrobbler.dropped > 0 {
        lines.push(format!("{} dropped, because too many were waiting", plays(scrobbler.dropped)));
    }

    let lines = Vec::from_iter(lines.iter().map(|line| text::clean(line)));
    format!("{} ({})\n  {}", name(scrobbler), text::clean(&scrobbler.url), lines.join("\n  "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(title: &str, url: &str) -> Scrobbler {
        let service = "listenbrainz".to_owned();
        Scrobbler { service, title: title.into(), url: url.into(), ..Scrobbler::default() }
    }

    #[test]
    fn a_service_is_found_by_its_title_its_address_or_its_api() {
        let own = [
            server("nas", "http://nas/a"),
            server("nas", "http://nas/b"),
            server("ListenBrainz", "x"),
        ];
        let url = |own: &[Scrobbler], word: &str| find(own, word).ok().map(|it| it.url.clone());
        assert_eq!(url(&own, "listenbrainz").as_deref(), Some("x"));
        assert_eq!(url(&own, "http://nas/b/").as_deref(), Some("http://nas/b"));
        assert_eq!(url(&own[..1], "listenbrainz").as_deref(), Some("http://nas/a"));
        assert_eq!([url(&own, "nas"), url(&own, "lastfm")], [None, None]);
    }

    #[test]
    fn a_refused_token_is_shown_with_the_command_that_replaces_it() {
        let state = "needs_token".to_owned();
        let shown = describe(&Scrobbler {
            state,
            problem: "no\u{1b}[2J".into(),
            ..server("nas", "http://nas")
        });
        assert!(shown.contains("`jam scrobble connect listenbrainz http://nas`"), "{shown}");
        assert!(!shown.contains('\u{1b}'));
    }
}
