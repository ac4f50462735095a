use clap::{Parser, Subcommand};
use tonic::metadata::MetadataMap;

use super::*;
use crate::options::player_args::PlayerArgs;

/// The global options around two commands, in place of the command line of `jam`.
#[derive(Parser)]
pub(super) struct Cli {
    #[command(flatten)]
    pub options: Options,
    #[command(subcommand)]
    pub verb: Verb,
}

#[derive(Subcommand)]
pub(super) enum Verb {
    Rooms,
    Join(Box<PlayerArgs>),
}

#[test]
fn a_token_may_come_from_a_file() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("token");
    let bearer = |token: Option<&str>| {
        let line = ["jam", "--servers", "127.0.0.1:1", "--token-file"].map(str::to_owned);
        let line = line.into_iter().chain([file.display().to_string()]);
        let mut options = Cli::parse_from(line.chain(["rooms".to_owned()])).options;
        options.token = token.map(str::to_owned);
        options.bearer().map(|bearer| {
            let mut metadata = MetadataMap::new();
            bearer.sign(&mut metadata);
            metadata.get("authorization").expect("a token").to_str().expect("ASCII").to_owned()
        })
    };
    let message = |refused: Result<String, Failure>| refused.expect_err("no token").to_string();

    assert!(message(bearer(None)).contains("can't read the token file"));
    std::fs::write(&file, "\n").expect("a file");
    assert!(message(bearer(None)).contains("is empty"));

    std::fs::write(&file, "secret\n").expect("a file");
    assert_eq!(bearer(None).expect("a token"), "Bearer secret");
    assert_eq!(bearer(Some("typed")).expect("a token"), "Bearer typed");
    assert!(message(bearer(Some("two\nlines"))).contains("--token-file"));
}

#[test]
fn servers_are_parsed_as_lists() {
    let read = |lists: &[&str]| {
        let flags = lists.iter().flat_map(|list| ["--servers", list]);
        let cli = Cli::try_parse_from(["jam", "rooms"].into_iter().chain(flags))?;
        Ok::<_, clap::Error>(cli.options.servers().map_or(0, |servers| servers.len()))
    };
    assert_eq!(read(&["a:1,b:2"]).expect("valid"), 2);
    assert_eq!(read(&["a:1, b:2,", "c:3"]).expect("valid"), 3);
    assert_eq!(read(&[","]).expect("valid, but none"), 0);
    assert!(read(&["nonsense"]).is_err());
}
