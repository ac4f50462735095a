//! Lists the files of the web app for `src/files.rs`, which embeds them.
#![allow(clippy::disallowed_methods, reason = "a build script has no `World`")]

use std::error::Error;
use std::fmt::Write;
use std::path::PathBuf;
use std::{env, fs};

const APP: &str = "../../client/web";
const EXTENSIONS: [&str; 6] = [".css", ".html", ".js", ".png", ".svg", ".webmanifest"];
/// No browser loads these.
const TYPES_ONLY: [&str; 2] = ["api.js", "types.js"];

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed={APP}");
    let (mut folders, mut names) = (vec![String::new()], Vec::new());
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(format!("{APP}/{folder}"))? {
            let entry = entry?;
            match entry.file_name().to_str().filter(|name| !name.starts_with('.')) {
                Some(name) if entry.file_type()?.is_dir() => {
                    folders.push(format!("{folder}{name}/"))
                }
                Some(name) if EXTENSIONS.iter().any(|end| name.ends_with(end)) => {
                    names.push(format!("{folder}{name}"))
                }
                _ => {}
            }
        }
    }
    names.retain(|name| !TYPES_ONLY.contains(&name.as_str()));
    names.sort();
    let out = PathBuf::from(env::var("OUT_DIR")?);
    let mut list = String::new();
    for name in names {
        if name.ends_with(".js") {
            let copy = name.replace('/', "+");
            let script = fs::read_to_string(format!("{APP}/{name}"))?;
            fs::write(out.join(&copy), without_comments(&script))?;
            writeln!(list, r#"({name:?}, include_bytes!(concat!(env!("OUT_DIR"), "/{copy}"))),"#)?;
            continue;
        }
        let path = format!(r#"concat!(env!("CARGO_MANIFEST_DIR"), "/{APP}/", {name:?})"#);
        writeln!(list, "({name:?}, include_bytes!({path})),")?;
    }
    Ok(fs::write(out.join("web_files.rs"), format!("&[{list}]"))?)
}

/// Empties the lines that hold only a comment, which are a third of what a guest would load. The
/// lines stay, so that a stack trace fits the source.
fn without_comments(script: &str) -> String {
    let mut code = String::new();
    let mut is_in_block = false;
    for line in script.lines() {
        let text = line.trim();
        if is_in_block || text.starts_with("/**") {
            let rest = text.split_once("*/").map(|(_, rest)| rest);
            is_in_block = rest.is_none();
            code.push_str(rest.unwrap_or_default());
        } else if !text.starts_with("//") {
            code.push_str(line);
        }
        code.push('\n');
    }
    code
}
