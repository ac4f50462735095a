//! Bundles the web app, and lists its files for `src/files.rs`, which embeds them.
#![allow(clippy::disallowed_methods, reason = "a build script has no `World`")]

#[path = "src/bundler.rs"]
mod bundler;
#[path = "src/languages.rs"]
mod languages;
#[path = "src/script.rs"]
mod script;

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::Write;
use std::path::PathBuf;
use std::{env, fs, io};

const APP: &str = "../../client/web";
/// Of the files that are served as they are.
const ASSET_EXTENSIONS: [&str; 3] = [".png", ".svg", ".webmanifest"];
/// These are no modules, so they stay out of the bundles.
const CLASSIC_SCRIPTS: [&str; 3] = ["boot.js", "choose-language.js", "offline/worker.js"];
/// Lists the texts for translators. The page has them in its code.
const BASE_LANGUAGE: &str = "languages/en.json";

/// Writes the bundles and the other files of the app to `OUT_DIR`, with `web_files.rs`, which lists
/// them.
fn main() -> Result<(), Box<dyn Error>> {
    let mut files = BTreeMap::new();
    let mut modules = BTreeMap::new();
    for name in file_names()? {
        let path = format!("{APP}/{name}");
        if CLASSIC_SCRIPTS.contains(&name.as_str()) {
            files.insert(name, script::without_comments(&fs::read_to_string(path)?).into_bytes());
        } else if name.ends_with(".js") {
            modules.insert(name, fs::read_to_string(path)?);
        } else if name.starts_with("languages/") && name.ends_with(".json") {
            if name != BASE_LANGUAGE {
                let script = languages::script(&fs::read_to_string(path)?);
                let script = script.map_err(|error| format!("{name}: {error}"))?;
                files.insert(name.replace(".json", ".js"), script.into_bytes());
            }
        } else if name.ends_with(".css") {
            files.insert(name, compact(&fs::read_to_string(path)?));
        } else if ASSET_EXTENSIONS.iter().any(|extension| name.ends_with(extension)) {
            files.insert(name, fs::read(path)?);
        }
    }
    let scripts = bundler::bundle(&modules)?;
    files.extend(scripts.into_iter().map(|(name, code)| (name, compact(&code))));

    let out = PathBuf::from(env::var("OUT_DIR")?);
    let mut list = String::new();
    for (name, bytes) in files {
        let copy = name.replace('/', "+");
        fs::write(out.join(&copy), bytes)?;
        writeln!(list, r#"({name:?}, include_bytes!(concat!(env!("OUT_DIR"), "/{copy}"))),"#)?;
    }
    Ok(fs::write(out.join("web_files.rs"), format!("&[{list}]"))?)
}

/// The paths of the app's files, relative to its folder, without its tests. Cargo watches the same
/// files, so that editing a test rebuilds nothing.
fn file_names() -> io::Result<Vec<String>> {
    let mut folders = vec![String::new()];
    let mut names = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(format!("{APP}/{folder}"))? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.starts_with('.') || name == "tests" {
                continue;
            }

            println!("cargo:rerun-if-changed={APP}/{folder}{name}");
            match entry.file_type()?.is_dir() {
                true => folders.push(format!("{folder}{name}/")),
                false => names.push(format!("{folder}{name}")),
            }
        }
    }
    Ok(names)
}

/// Removes the indentation of a bundle or a style sheet, and the lines that are empty or one
/// `/* */` comment. No string spans lines, so none changes.
fn compact(code: &str) -> Vec<u8> {
    let is_comment = |line: &str| {
        let ends = line.split_once("*/").is_some_and(|(_, rest)| rest.is_empty());
        line.starts_with("/*") && ends
    };
    let lines = code.lines().map(str::trim_start);
    let lines = lines.filter(|line| !line.is_empty() && !is_comment(line));
    lines.flat_map(|line| [line, "\n"]).collect::<String>().into_bytes()
}
