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
    let mut list = String::new();
    for name in names {
        let path = format!(r#"concat!(env!("CARGO_MANIFEST_DIR"), "/{APP}/", {name:?})"#);
        writeln!(list, "({name:?}, include_bytes!({path})),")?;
    }
    Ok(fs::write(PathBuf::from(env::var("OUT_DIR")?).join("web_files.rs"), format!("&[{list}]"))?)
}
