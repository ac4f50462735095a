use tonic::metadata::MetadataMap;

use crate::cli::*;

#[test]
fn the_command_line_is_consistent() {
    Cli::command().debug_assert();
    command().debug_assert();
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
    let said = |refused: Result<String, Failure>| refused.expect_err("no token").to_string();
    assert!(said(bearer(None)).contains("can't read the token file"));
    std::fs::write(&file, "\n").expect("a file");
    assert!(said(bearer(None)).contains("is empty"));
    std::fs::write(&file, "secret\n").expect("a file");
    assert_eq!(bearer(None).expect("a token"), "Bearer secret");
    assert_eq!(bearer(Some("typed")).expect("a token"), "Bearer typed");
    assert!(said(bearer(Some("two\nlines"))).contains("--token-file"));
}

#[test]
fn words_that_people_try_stand_for_commands() {
    let command = command();
    for (word, meant) in hints::SYNONYMS {
        assert!(command.find_subcommand(word).is_none(), "`jam {word}` is a command");
        for name in meant.iter().filter_map(|line| line.split(' ').next()) {
            assert!(command.find_subcommand(name).is_some(), "there is no `jam {name}`");
        }
    }
}

#[test]
fn a_room_may_be_left_out() {
    let read = |line: &str| Cli::try_parse_from(line.split(' ')).map(|cli| cli.verb);
    assert!(matches!(read("jam play"), Ok(Verb::Play(args)) if args.words.is_empty()));
    assert!(matches!(read("jam seek 1:30"), Ok(Verb::Seek { room, .. }) if room.word().is_none()));
    assert!(matches!(read("jam seek -5"), Ok(Verb::Seek { room, .. }) if room.word().is_none()));
    assert!(
        matches!(read("jam seek Attic +5"), Ok(Verb::Seek { room, .. }) if room.word() == Some("Attic"))
    );
    assert!(matches!(read("jam mv Attic 3 --to-end"), Ok(Verb::Move(args)) if args.entry == 3));
    assert!(matches!(read("jam rename Cellar"), Ok(Verb::Rename { name, .. }) if name == "Cellar"));
    assert!(read("jam seek").is_err() && read("jam move 3").is_err());
}

#[test]
fn servers_are_lists() {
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

#[test]
fn list_and_remove_mean_what_the_other_words_do() {
    let read = |line: &str| {
        let matches = command().try_get_matches_from(format!("jam {line}").split(' '));
        format!("{:?}", matches.and_then(|it| AnyVerb::read(&it)).expect(line))
    };
    for name in ["app-password revoke", "devices forget", "invites withdraw", "people forget"] {
        let (parent, _) = name.split_once(' ').expect("two words");
        assert_eq!(read(&format!("{parent} remove x")), read(&format!("{name} x")));
    }
    for name in ["devices", "downloads", "invites", "people", "playlist", "playlists", "speakers"] {
        assert_eq!(read(&format!("{name} list")), read(name));
    }
    assert_eq!(read("cluster list"), read("cluster members"));
    assert_eq!(read("podcasts"), read("podcast"));
}

#[test]
fn settings_for_other_commands_do_not_make_play_replace_the_list() {
    let always = |arg: clap::Arg| match arg.get_long() {
        Some("all" | "shuffle" | "next") => arg.default_value("true"),
        _ => arg,
    };
    let read = |line: &str| {
        let jam = command().mut_subcommands(|verb| verb.mut_args(always));
        let matches = jam.try_get_matches_from(line.split(' '));
        matches.and_then(|it| AnyVerb::read(&it)).expect(line)
    };
    assert!(matches!(read("jam play"), AnyVerb::Core(Verb::Play(_))));
    assert!(matches!(read("jam play --all"), AnyVerb::PlayItems(_)));
    let moved = read("jam move 3 --to-end");
    assert!(matches!(moved, AnyVerb::Order(OrderVerb::Move(args)) if !args.next));
}
