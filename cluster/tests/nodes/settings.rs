//! The file of `--config`, the environment and the command line.

use std::process::Command;

use crate::cluster::Cluster;
use crate::jam::Ran;

const FILE: &str = r#"
id = 1
data = "n1"
listen = "127.0.0.1:7701"
peer-listen = "127.0.0.1:7801"
hot_mb = 1
packs-mb = 1
scrub-mb-per-s = 1
renditions = [24, 96]
public-url = ["http://a.example", "http://b.example"]
open-registration = true
[peers]
1 = "127.0.0.1:7801"
2 = "127.0.0.1:7802"
"#;

/// Runs `jamd` with a file, in a folder where it must leave nothing else.
fn jamd(file: &str, flags: &[&str], variables: &[(&str, &str)]) -> Ran {
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("jamd.toml"), file).expect("a file");
    let mut jamd = Command::new(env!("CARGO_BIN_EXE_jamd"));
    jamd.env_clear().envs(variables.iter().copied()).current_dir(folder.path());
    let ran = Ran::of(jamd.args(["--config", "jamd.toml"]).args(flags));
    assert_eq!(folder.path().read_dir().expect("a folder").count(), 1, "{ran:?}");
    ran
}

#[test]
fn flags_override_the_environment_which_overrides_the_file() {
    let variables = [("JAM_HOT_MB", "2"), ("JAM_PACKS_MB", "2"), ("JAM_OPEN_REGISTRATION", "no")];
    let printed = jamd(FILE, &["--print-config", "--hot-mb", "3"], &variables).stdout;
    let lines: Vec<String> =
        printed.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    for line in [
        "hot-mb = 3 # command line",
        "packs-mb = 2 # JAM_PACKS_MB",
        "open-registration = false # JAM_OPEN_REGISTRATION",
        "scrub-mb-per-s = 1 # jamd.toml",
        r#"peers = "1=127.0.0.1:7801,2=127.0.0.1:7802" # jamd.toml"#,
        r#"renditions = "24,96" # jamd.toml"#,
        r#"public-url = ["http://a.example", "http://b.example"] # jamd.toml"#,
        "heartbeat-ms = 30 # default",
        "# cert is not set",
    ] {
        assert!(lines.contains(&line.to_owned()), "{line} is not in\n{printed}");
    }
    let again = jamd(&printed, &["--check-config"], &[]);
    assert_eq!(again.code, 0, "what is printed is a file of settings: {again:?}");
}

#[test]
fn errors_name_the_invalid_setting() {
    // This flag needs another one, which the file has.
    let good = jamd(FILE, &["--check-config", "--peer-advertise", "a:1"], &[]);
    assert_eq!(good.code, 0, "{good:?}");
    for (line, code, complaint) in [
        ("hartbeat-ms = 5", 2, "no setting 'hartbeat-ms'; did you mean 'heartbeat-ms'?"),
        ("workers = 0", 2, "jamd.toml: invalid value '0' for '--workers"),
        ("require-login = 'yes'", 2, "'require-login' must be true or false"),
        ("\nworkers =", 2, "jamd.toml: line 2: "),
        ("heartbeat-ms = 50", 2, "at least twice --heartbeat-ms 50"),
        ("log = '=='", 2, "not a tracing filter"),
        ("token-file = 'nowhere'", 1, "nowhere"),
        ("cert = 'jamd.toml'\nkey = 'jamd.toml'", 1, "jamd.toml"),
    ] {
        let ran = jamd(&format!("{line}\n{FILE}"), &["--check-config"], &[]);
        assert!(ran.code == code && ran.stderr.contains(complaint), "{line}: {ran:?}");
    }
    let missing = jamd("id = 1", &["--check-config"], &[]);
    assert!(missing.stderr.contains("--data <DIR>"), "{missing:?}");
    let alone = jamd("", &["--music", "Music"], &[]);
    assert!(alone.code == 2 && alone.stderr.contains("add --found"), "{alone:?}");
}

#[tokio::test]
async fn a_node_starts_from_its_settings_file() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("jamd.toml");
    std::fs::write(&file, "log-format = 'json'").expect("a file");
    let cluster = Cluster::start(1, &[&format!("--config={}", file.display())]).await;
    assert!(cluster.log(1).starts_with('{'), "{}", cluster.log(1));
}
