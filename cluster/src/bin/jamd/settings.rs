//! Where `jamd` has its settings from: the file of `--config`, the environment, and the command
//! line. Each goes before the one before it.
//!
//! The keys of the file are the flags, as clap knows them. So a new flag is a new key, and one
//! parser checks both.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::builder::Resettable;
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command, CommandFactory};
use jam_cli::{Program, variable};
use jam_cluster::config::{CommandLine, implied_flags};
use jam_world::World;
use toml::{Table, Value};

/// Flags that say what to do with the settings, and are none themselves.
const NO_SETTINGS: [&str; 5] = ["config", "check-config", "print-config", "help", "version"];
const NO_CLUSTER: &str = "this node has no cluster yet; add --found to start one, --join TOKEN to join one, \
                          or --id and --peers for a fixed set of nodes";
/// Beyond this, the nearest name is none that somebody meant.
const SIMILARITY_MIN: f64 = 0.7;

/// Reads this process's settings.
///
/// # Errors
/// If there is nothing more to do: what was asked for is printed, or the settings are wrong. This
/// is the exit code.
pub fn read(program: &Program) -> Result<CommandLine, ExitCode> {
    let typed: Vec<OsString> = std::env::args_os().collect();
    // Until the file is read, nobody knows which flags are missing.
    let lenient = program.prepare(CommandLine::command());
    let lenient = lenient.mut_args(|arg| arg.required(false).requires(Resettable::Reset));
    let Ok(given) = lenient.clone().try_get_matches_from(&typed) else { return program.read() };
    let wrong = |sentence: String| program.fail(false, "usage", &sentence, program.usage_code);
    let path = given.get_one::<PathBuf>("config");
    let mut line = typed;
    if let Some(path) = path {
        let in_file = |why| wrong(format!("{}: {why}", path.display()));
        line.extend(flags_in(&text_of(path).map_err(wrong)?, &lenient, &given).map_err(in_file)?);
    }
    if !given.get_flag("print_config") {
        if let Ok(all) = lenient.try_get_matches_from(&line) {
            let implied = implied_flags(&all, World::real().disk.as_ref()).map_err(wrong)?;
            // Without arguments, a shell may be asking for its completions.
            let has_cluster =
                !implied.is_empty() || all.contains_id("id") || all.contains_id("peers");
            if !has_cluster && line.len() > 1 {
                return Err(wrong(NO_CLUSTER.to_owned()));
            }
            line.extend(implied.into_iter().map(OsString::from));
        }
        return program.read_line(line);
    }
    let all = lenient.clone().try_get_matches_from(line);
    let all = all.map_err(|error| wrong(program.complaint(&error, &lenient)))?;
    print!("{}", listing(&lenient, &given, &all, path.map(PathBuf::as_path)));
    Err(ExitCode::SUCCESS)
}

fn text_of(path: &Path) -> Result<String, String> {
    let text = jam_files::settings::read(path);
    text.map_err(|error| format!("can't read --config {}: {error}", path.display()))
}

/// The flags that a file stands for, but for those that are `given` elsewhere.
fn flags_in(text: &str, command: &Command, given: &ArgMatches) -> Result<Vec<OsString>, String> {
    let table: Table = text.parse().map_err(|error: toml::de::Error| {
        let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or(text);
        format!("line {}: {}", before.split('\n').count(), error.message())
    })?;
    let mut flags = Vec::new();
    for (key, value) in &table {
        let name = key.replace('_', "-");
        let found = settings(command).find(|(flag, _)| *flag == name);
        let (flag, arg) = found.ok_or_else(|| unknown(key, command))?;
        let words = words(flag, arg, value).map_err(|why| format!("'{key}' {why}"))?;
        // Also a value that is overridden: it would fail on the day that it counts.
        let alone = std::iter::once("jamd").chain(words.iter().map(String::as_str));
        command.clone().try_get_matches_from(alone).map_err(|error| {
            let why = error.to_string();
            why.lines().next().unwrap_or_default().trim_start_matches("error: ").to_owned()
        })?;
        if !is_given(given, arg) {
            flags.extend(words.into_iter().map(OsString::from));
        }
    }
    Ok(flags)
}

/// Each flag that is a setting, with its name.
fn settings(command: &Command) -> impl Iterator<Item = (&str, &Arg)> {
    let flags = command.get_arguments().filter_map(|arg| Some((arg.get_long()?, arg)));
    flags.filter(|(flag, _)| !NO_SETTINGS.contains(flag))
}

fn is_given(matches: &ArgMatches, arg: &Arg) -> bool {
    matches
        .value_source(arg.get_id().as_str())
        .is_some_and(|from| from != ValueSource::DefaultValue)
}

fn unknown(key: &str, command: &Command) -> String {
    let name = key.replace('_', "-");
    let near = settings(command).map(|(flag, _)| (strsim::jaro_winkler(&name, flag), flag));
    match near.max_by(|one, other| one.0.total_cmp(&other.0)) {
        Some((similarity, flag)) if similarity >= SIMILARITY_MIN => {
            format!("there is no setting '{key}'; did you mean '{flag}'?")
        }
        _ => format!("there is no setting '{key}'; the keys are the flags of `jamd --help`"),
    }
}

/// A value as it would be typed. A list or a table stands for its items with commas between them.
fn words(flag: &str, arg: &Arg, value: &Value) -> Result<Vec<String>, &'static str> {
    if !arg.get_action().takes_values() {
        let is_set = value.as_bool().ok_or("must be true or false")?;
        return Ok(is_set.then(|| format!("--{flag}")).into_iter().collect());
    }
    let pair = |(key, value)| Ok(format!("{key}={}", scalar(value)?));
    let items: Result<Vec<String>, _> = match value {
        Value::Array(items) => items.iter().map(scalar).collect(),
        Value::Table(pairs) => pairs.iter().map(pair).collect(),
        value => scalar(value).map(|item| vec![item]),
    };
    let items = if is_repeated(arg) { items? } else { vec![items?.join(",")] };
    Ok(items.iter().map(|item| format!("--{flag}={item}")).collect())
}

fn is_repeated(arg: &Arg) -> bool {
    matches!(arg.get_action(), ArgAction::Append)
}

fn scalar(value: &Value) -> Result<String, &'static str> {
    match value {
        Value::String(text) => Ok(text.clone()),
        Value::Integer(number) => Ok(number.to_string()),
        Value::Float(number) => Ok(number.to_string()),
        _ => Err("must be a string, a number, or a list of these"),
    }
}

/// The settings in force as a file, each with where it came from. `given` is `all` without the
/// file.
fn listing(command: &Command, given: &ArgMatches, all: &ArgMatches, file: Option<&Path>) -> String {
    let line = |(flag, arg): (&str, &Arg)| {
        let id = arg.get_id().as_str();
        let origin = match (all.value_source(id), file) {
            (Some(ValueSource::DefaultValue) | None, _) if arg.is_hide_set() => {
                return String::new();
            }
            (None, _) => return format!("# {flag} is not set\n"),
            (Some(ValueSource::DefaultValue), _) => "default".to_owned(),
            (Some(ValueSource::EnvVariable), _) => variable(flag),
            (Some(_), Some(file)) if !is_given(given, arg) => file.display().to_string(),
            (Some(_), _) => "command line".to_owned(),
        };
        format!("{:<47} # {origin}\n", format!("{flag} = {}", written(arg, all)))
    };
    settings(command).map(line).collect()
}

/// The value of a flag in TOML.
fn written(arg: &Arg, all: &ArgMatches) -> String {
    let id = arg.get_id().as_str();
    if !arg.get_action().takes_values() {
        return all.get_flag(id).to_string();
    }
    let items = all.get_raw(id).into_iter().flatten().map(|item| {
        let text = item.to_string_lossy();
        let is_number = text.parse::<i64>().is_ok_and(|number| number.to_string() == text);
        // What is a string in JSON is one in TOML.
        if is_number { text.into_owned() } else { serde_json::Value::from(text).to_string() }
    });
    let items = items.collect::<Vec<_>>().join(", ");
    if is_repeated(arg) { format!("[{items}]") } else { items }
}
