//! `jam scrobble`

use clap::Subcommand;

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
