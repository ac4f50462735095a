//! Reads the settings of `jamd`. The command line overrides the environment, which overrides the
//! file of `--config`.
//!
//! The keys of the file are the flags, as clap knows them. So a new flag is a new key, and one
//! parser checks both.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::builder::Resettable;
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command, CommandFactory};
use jam_api::config::{CommandLine, implied_flags};
use jam_cli::{Program, variable};
use jam_world::World;
use toml::{Table, Value};

/// Flags that are not settings themselves, and so can't be keys of the file.
const NO_SETTINGS: [&str; 5] = ["config", "check-config", "print-config", "help", "version"];
const NO_CLUSTER: &str = "this node has no cluster yet; add --found to start one, --join TOKEN to join one, \
                          or --id and --peers for a fixed set of nodes";
/// An unknown key gets a suggestion only if a flag is at least this similar.
const SIMILARITY_MIN: f64 = 0.7;

/// Reads this process's settings.
///
/// # Errors
/// The exit code, if there is nothing more to do: the requested output is printed, or the settings
/// are invalid.
pub fn read(program: &Program) -> Result<CommandLine, ExitCode> {
    let typed: Vec<OsString> = std::env::args_os().collect();

    // The first pass requires no flags, because the file may supply the missing ones.
    let lenient = program.prepare(CommandLine::command());
    let lenient = lenient.mut_args(|arg| arg.required(false).requires(Resettable::Reset));
    let Ok(given) = lenient.clone().try_get_matches_from(&typed) else { return program.read() };
    let is_json = false;
    let usage_error =
        |message: String| program.fail(is_json, "usage", &message, program.usage_code);

    let path = given.get_one::<PathBuf>("config");
    let mut line = typed;
    if let Some(path) = path {
        let text = read_file(path).map_err(usage_error)?;
        let in_file = |why| usage_error(format!("{}: {why}", path.display()));
        let flags = flags_in(&text, &lenient, &given).map_err(in_file)?;
        line.extend(flags);
    }

    if given.get_flag("print_config") {
        let all = lenient.clone().try_get_matches_from(line);
        let all = all.map_err(|error| usage_error(program.complaint(&error, &lenient)))?;
        print!("{}", listing(&lenient, &given, &all, path.map(PathBuf::as_path)));
        return Err(ExitCode::SUCCESS);
    }

    // If this parse fails, `read_line` below reports the error.
    if let Ok(all) = lenient.try_get_matches_from(&line) {
        let implied = implied_flags(&all, World::real().disk.as_ref()).map_err(usage_error)?;
        let has_cluster = !implied.is_empty() || all.contains_id("id") || all.contains_id("peers");
        // Without arguments, a shell may be asking for its completions.
        if !has_cluster && line.len() > 1 {
            return Err(usage_error(NO_CLUSTER.to_owned()));
        }
        line.extend(implied.into_iter().map(OsString::from));
    }
    program.read_line(line)
}

fn read_file(path: &Path) -> Result<String, String> {
    let text = jam_files::settings::read(path);
    text.map_err(|error| format!("can't read --config {}: {error}", path.display()))
}

/// Converts the file's settings to flags, except those that are `given` elsewhere.
fn flags_in(text: &str, command: &Command, given: &ArgMatches) -> Result<Vec<OsString>, String> {
    let table: Table = text.parse().map_err(|error: toml::de::Error| {
        let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or(text);
        format!("line {}: {}", before.split('\n').count(), error.message())
    })?;

    let mut flags = Vec::new();
    for (key, value) in &table {
        let name = key.replace('_', "-");
        let found = settings(command).find(|(flag, _)| *flag == name);
        let (flag, arg) = found.ok_or_else(|| unknown_key_message(key, command))?;
        let words = to_arguments(flag, arg, value).map_err(|why| format!("'{key}' {why}"))?;

        // An overridden value is validated too, or it would fail only once the override is removed.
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

fn unknown_key_message(key: &str, command: &Command) -> String {
    let name = key.replace('_', "-");
    let near = settings(command).map(|(flag, _)| (strsim::jaro_winkler(&name, flag), flag));
    match near.max_by(|(one, _), (other, _)| one.total_cmp(other)) {
        Some((similarity, flag)) if similarity >= SIMILARITY_MIN => {
            format!("there is no setting '{key}'; did you mean '{flag}'?")
        }
        _ => format!("there is no setting '{key}'; the keys are the flags of `jamd --help`"),
    }
}

/// Converts a value to command-line arguments. The items of a list or a table are joined with
/// commas, unless the flag can be repeated.
fn to_arguments(flag: &str, arg: &Arg, value: &Value) -> Result<Vec<String>, &'static str> {
    if !arg.get_action().takes_values() {
        let is_set = value.as_bool().ok_or("must be true or false")?;
        return Ok(if is_set { vec![format!("--{flag}")] } else { Vec::new() });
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

/// Formats the effective settings as a file, each with its source. `given` is `all` without the
/// settings of the file.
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
        format!("{:<47} # {origin}\n", format!("{flag} = {}", toml_value(arg, all)))
    };
    settings(command).map(line).collect()
}

/// The value of a flag in TOML.
fn toml_value(arg: &Arg, all: &ArgMatches) -> String {
    let id = arg.get_id().as_str();
    if !arg.get_action().takes_values() {
        return all.get_flag(id).to_string();
    }

    let items = all.get_raw(id).into_iter().flatten().map(|item| {
        let text = item.to_string_lossy();
        let is_number = text.parse::<i64>().is_ok_and(|number| number.to_string() == text);
        // A JSON string is also a valid TOML string.
        if is_number { text.into_owned() } else { serde_json::Value::from(text).to_string() }
    });

    let items = items.collect::<Vec<_>>().join(", ");
    if is_repeated(arg) { format!("[{items}]") } else { items }
}
