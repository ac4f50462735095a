use super::*;
use crate::commands::JamCommand;

#[test]
fn the_released_command_line_is_consistent() {
    Cli::command().debug_assert();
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
fn a_released_command_converts_to_what_jam_reads() {
    let lines = "create Attic|use Attic|rename Attic Cellar|rooms fri --limit 2|status --stale|\
        add a.flac --next|add a.flac --dry-run|play 3|pause|toggle|seek Attic +5|skip --entry 2|\
        back|queue --stale|remove 3 5-8|move 3 --before 4|move 3 --after 4|move 3 --to-end|clear|\
        shuffle|repeat all|history --limit 3|export|wait song --for 3|outputs --host alsa|\
        join Attic --plain --volume 7 --trim-ms 2 --output none|calibrate --set 3|vote --entry 2|\
        note 3 hi|room|room waiting 3|role sam dj|kick sam|ban sam|unban sam|close Attic|\
        invite --uses 2|invites|invites withdraw 3f|register ann|login ann --device kitchen|\
        logout --everywhere|whoami|passwd --reset link|devices|devices forget kitchen|me export|\
        people|people invite --uses 2|people reset ann|people forget ann --yes|completions zsh|\
        man add|cluster status|cluster members|cluster check|cluster transfer 2|\
        cluster drain 2 --undo|cluster add 4|cluster promote 4|cluster move 3 host:7801|\
        cluster remove 4 --force|cluster replace 3|cluster feature-level hold|cluster raise|\
        cluster songs|cluster snapshot|cluster backup a.jam --songs|cluster backup check a.jam|\
        cluster restore a.jam --data new|cluster recover --data new --yes|cluster certs --out a";
    for line in lines.split('|') {
        let words = Vec::from_iter(["jam"].into_iter().chain(line.split(' ')));
        let released = Cli::try_parse_from(&words).expect(line).verb;

        let matches = command_line::parser().try_get_matches_from(&words).expect(line);
        let current = JamCommand::from_arg_matches(&matches).expect(line);
        assert_eq!(format!("{:?}", released.to_command()), format!("{current:?}"), "{line}");
    }
}

#[test]
fn a_released_command_says_whether_it_changes_something() {
    let changes = |line: &str| Cli::parse_from(line.split(' ')).verb.changes_something();
    for line in ["jam pause", "jam add a", "jam room waiting 3", "jam cluster backup a"] {
        assert!(changes(line), "{line}");
    }
    for line in ["jam status", "jam add a --dry-run", "jam room", "jam cluster backup check a"] {
        assert!(!changes(line), "{line}");
    }
}
