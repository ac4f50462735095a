//! Checks the imports in the folders that it is given. `scripts/check` compiles and runs it, so it
//! depends on nothing.
//!
//! Sibling modules must not import each other in a cycle, except for two files that belong
//! together. A module and its folder count as one, and the files in the folder may use what the
//! module defines.
//!
//! If `lib.rs` has a table of layers, every top-level module must be in it, and may import only
//! from the rows below its own.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::Peekable;
use std::path::Path;
use std::process::ExitCode;
use std::vec::IntoIter;
use std::{env, fs};

/// How many re-exports of a name are followed. The imports of an inline module count as those of
/// its file, so a name can seem to be imported from itself.
const REEXPORTS_MAX: u32 = 16;

/// A module's path within its crate. It is empty for the crate's root.
type Module = Vec<String>;

/// The imports of one module.
type Imports = Vec<Import>;

/// For each module, the sibling modules that it imports.
type Graph = BTreeMap<Module, BTreeSet<Module>>;

/// The tokens of a file that have not been read yet.
type Tokens<'a> = Peekable<IntoIter<&'a str>>;

struct Import {
    /// The name that it binds. It is empty for a path in code.
    name: String,
    path: Module,
}

#[derive(Default)]
struct Crate {
    modules: BTreeMap<Module, Imports>,
}

fn main() -> ExitCode {
    let mut has_failed = false;
    for folder in env::args().skip(1) {
        let mut found = Crate::default();
        found.read(Path::new(&folder), &Vec::new());
        // A crate without `lib.rs` has no table of layers.
        let root = fs::read_to_string(Path::new(&folder).join("lib.rs")).unwrap_or_default();

        let cycles =
            found.cycles().into_iter().map(|cycle| format!("a circle of imports: {cycle}"));
        for problem in cycles.chain(found.layer_violations(&layers(&root))) {
            println!("{folder}: {problem}");
            has_failed = true;
        }
    }

    if has_failed { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}

/// The first column of the table under `# Layers`, from the top down.
fn layers(root: &str) -> Vec<&str> {
    let table = root.lines().skip_while(|line| *line != "//! # Layers");
    table.filter_map(|line| line.strip_prefix("//! | `")?.split('`').next()).collect()
}

impl Crate {
    fn layer_violations(&self, layers: &[&str]) -> BTreeSet<String> {
        let row = |module: &Module| {
            layers.iter().position(|layer| module.first().is_some_and(|top| top == layer))
        };

        let mut problems = BTreeSet::new();
        for (module, imports) in &self.modules {
            if layers.is_empty() || module.is_empty() {
                continue;
            }
            let Some(own) = row(module) else {
                problems.insert(format!("{} is not in the table of layers in lib.rs", module[0]));
                continue;
            };

            for Import { path, .. } in imports {
                let target = self.find(module, path);
                if target.as_ref().and_then(row).is_some_and(|other| other < own) {
                    let importer = module.join("::");
                    let imported = path.join("::");
                    problems.insert(format!("{importer} imports {imported}, a higher layer"));
                }
            }
        }
        problems
    }

    fn read(&mut self, folder: &Path, module: &Module) {
        let entries = fs::read_dir(folder).expect("a folder of a crate");
        for path in entries.map(|entry| entry.expect("an entry").path()) {
            let name = path.file_stem().expect("a name").to_string_lossy().into_owned();
            let mut inner = module.clone();
            match name.as_str() {
                // The imports of tests do not count, and a program is above its library.
                "tests" | "main" | "bin" => continue,
                "lib" | "mod" => {}
                _ => inner.push(name),
            }

            if path.is_dir() {
                self.read(&path, &inner);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let text = fs::read_to_string(&path).expect("a source file");
                self.modules.insert(inner, imports(&text));
            }
        }
    }

    /// The module that defines what `path` names in `module`, if this crate does.
    fn find(&self, module: &Module, path: &[String]) -> Option<Module> {
        self.follow(module, path, REEXPORTS_MAX)
    }

    /// Like [`Self::find`], through at most `steps` imports.
    fn follow(&self, module: &Module, path: &[String], steps: u32) -> Option<Module> {
        let (first, mut rest) = path.split_first()?;
        let mut at = match first.as_str() {
            "crate" => Vec::new(),
            "self" => module.clone(),
            "super" => module[..module.len().checked_sub(1)?].to_vec(),
            _ => {
                rest = path;
                module.clone()
            }
        };

        while let Some((name, further)) = rest.split_first() {
            if name == "super" {
                at.pop();
            } else if self.modules.contains_key(&inside(&at, name)) {
                at.push(name.clone());
            } else {
                // The name is re-exported or defined here. A bare name that is neither comes from
                // another crate.
                let imports = self.modules.get(&at)?;
                let import =
                    imports.iter().find(|import| import.name == *name && import.path[..] != *rest);
                return match import {
                    Some(import) => self.follow(&at, &import.path, steps.checked_sub(1)?),
                    None if rest.len() == path.len() => None,
                    None => Some(at),
                };
            }
            rest = further;
        }
        Some(at)
    }

    /// For each parent module, the import graph of its children.
    fn sibling_graphs(&self) -> BTreeMap<Module, Graph> {
        let mut all: BTreeMap<Module, Graph> = BTreeMap::new();
        for (module, imports) in &self.modules {
            for target in imports.iter().filter_map(|import| self.find(module, &import.path)) {
                let shared =
                    module.iter().zip(&target).take_while(|(one, other)| one == other).count();
                if shared < module.len().min(target.len()) {
                    let from = module[..=shared].to_vec();
                    let to = target[..=shared].to_vec();
                    let graph = all.entry(module[..shared].to_vec()).or_default();
                    graph.entry(from).or_default().insert(to);
                }
            }
        }
        all
    }

    /// The forbidden cycles, each as a list of edges. `a -> b` means that `a` imports `b`.
    fn cycles(&self) -> Vec<String> {
        let mut cycles = Vec::new();
        for graph in self.sibling_graphs().values() {
            let mut seen = BTreeSet::new();
            for start in graph.keys() {
                let mut cycle = reachable(graph, start);
                cycle.retain(|other| reachable(graph, other).contains(start));
                if cycle.is_empty() || !seen.insert(cycle.clone()) {
                    continue;
                }

                if cycle.len() > 2 || cycle.iter().any(|module| self.is_folder(module)) {
                    let edges = cycle.iter().flat_map(|from| {
                        let targets = graph[from].intersection(&cycle);
                        targets.map(|to| format!("{} -> {}", from.join("::"), to.join("::")))
                    });
                    cycles.push(edges.collect::<Vec<_>>().join(", "));
                }
            }
        }
        cycles
    }

    fn is_folder(&self, module: &Module) -> bool {
        self.modules.keys().any(|other| other.len() > module.len() && other.starts_with(module))
    }
}

fn inside(module: &Module, name: &str) -> Module {
    module.iter().cloned().chain([name.to_owned()]).collect()
}

/// The modules that `start` imports, directly or through others.
fn reachable(graph: &Graph, start: &Module) -> BTreeSet<Module> {
    let mut reached = BTreeSet::new();
    let mut open = vec![start];
    while let Some(next) = open.pop() {
        for target in graph.get(next).into_iter().flatten() {
            if reached.insert(target.clone()) {
                open.push(target);
            }
        }
    }
    reached
}

/// What a file imports, by `use` or by a path in its code. Its tests come last and do not count.
fn imports(text: &str) -> Imports {
    let code = text.split("#[cfg(test)]\nmod tests").next().unwrap_or_default();
    let mut tokens = tokens(code);

    let mut imports = Vec::new();
    while let Some(token) = tokens.next() {
        match token {
            "use" => read_use_tree(&mut tokens, Vec::new(), &mut imports),
            "crate" | "super" if tokens.peek() == Some(&"::") => {
                let mut path = vec![token.to_owned()];
                read_path(&mut tokens, &mut path);
                imports.push(Import { name: String::new(), path });
            }
            _ => {}
        }
    }
    imports
}

/// Adds each name of a `use` tree, such as `a::{b, c as d}`, below the prefix `path`.
fn read_use_tree(tokens: &mut Tokens<'_>, mut path: Module, imports: &mut Imports) {
    path.extend(tokens.next_if(|token| token.starts_with(is_in_word)).map(str::to_owned));
    read_path(tokens, &mut path);

    if tokens.next_if_eq(&"{").is_some() {
        while tokens.peek() != Some(&"}") {
            read_use_tree(tokens, path.clone(), imports);
            if tokens.next_if_eq(&",").is_none() {
                break;
            }
        }
        tokens.next_if_eq(&"}");
        return;
    }

    if tokens.next_if_eq(&"*").is_some() {
        path.push("*".to_owned());
    } else if path.len() > 1 && path.last().is_some_and(|last| last == "self") {
        path.pop();
    }
    let name = match tokens.next_if_eq(&"as") {
        Some(_) => tokens.next().map(str::to_owned),
        None => path.last().cloned(),
    };
    imports.extend(name.map(|name| Import { name, path }));
}

/// Appends the names that continue a path, each after its `::`.
fn read_path(tokens: &mut Tokens<'_>, path: &mut Module) {
    while tokens.next_if_eq(&"::").is_some() {
        path.extend(tokens.next_if(|token| token.starts_with(is_in_word)).map(str::to_owned));
    }
}

/// Splits code into words, literals, `::` and single symbols. Comments are left out.
fn tokens(code: &str) -> Tokens<'_> {
    let mut tokens = Vec::new();
    let mut rest = code.trim_start();
    while !rest.is_empty() {
        let (token, after) = rest.split_at(token_length(rest).unwrap_or(rest.len()));
        if !token.starts_with("//") && !token.starts_with("/*") {
            tokens.push(token);
        }
        rest = after.trim_start();
    }
    tokens.into_iter().peekable()
}

/// The length of the token or comment that `code` begins with. `None` means all of it.
fn token_length(code: &str) -> Option<usize> {
    let (word, rest) = code.split_at(code.find(|letter: char| !is_in_word(letter))?);
    let hashes = &rest[..rest.len() - rest.trim_start_matches('#').len()];
    let end_of = |close: &str, from: usize| Some(from + code[from..].find(close)? + close.len());

    let is_raw_string = matches!(word, "r" | "br") && rest[hashes.len()..].starts_with('"');
    match code.as_bytes() {
        _ if is_raw_string => end_of(&format!("\"{hashes}"), word.len() + hashes.len() + 1),
        _ if !word.is_empty() => Some(word.len()),
        [b'/', b'/', ..] => end_of("\n", 2),
        [b'/', b'*', ..] => end_of("*/", 2),
        [b':', b':', ..] => Some(2),
        [b'"', ..] => string_length(code),
        // These are characters. Any other apostrophe is a symbol.
        [b'\'', b'\\', _, b'\'', ..] => Some(4),
        [b'\'', _, b'\'', ..] => Some(3),
        _ => code.chars().next().map(char::len_utf8),
    }
}

/// The length of the string literal that `code` begins with.
fn string_length(code: &str) -> Option<usize> {
    let mut at = 1;
    loop {
        match *code.as_bytes().get(at)? {
            b'"' => return Some(at + 1),
            b'\\' => at += 2,
            _ => at += 1,
        }
    }
}

fn is_in_word(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_inline_module_may_import_from_its_own_file() {
        let text = "pub struct Song;\nmod inner {\n    use crate::songs::Song;\n}\n";
        let mut found = Crate::default();
        found.modules.insert(vec!["songs".to_owned()], imports(text));

        assert!(found.cycles().is_empty());
    }

    fn listed(text: &str) -> Vec<String> {
        imports(text).iter().map(|it| format!("{}={}", it.name, it.path.join("::"))).collect()
    }

    #[test]
    fn a_use_tree_binds_each_of_its_names() {
        let text = "pub(crate) use a::{self, b::{c as d, *}, e,};";
        assert_eq!(listed(text), ["a=a", "d=a::b::c", "*=a::b::*", "e=a::e"]);
    }

    #[test]
    fn comments_and_literals_import_nothing() {
        let text = r##"f('"', "\" use a;", r#"" crate::b"#, "//", super::c); // crate::d"##;
        assert_eq!(listed(text), ["=super::c"]);
    }
}
