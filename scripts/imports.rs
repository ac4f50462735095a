//! Checks the imports in the folders that it is given. `scripts/check` compiles and runs it, so it
//! depends on nothing.
//!
//! Modules that lie beside each other must not import each other in a circle, except for two files
//! that belong together. A module counts as one with its folder, and what lies in the folder may
//! use what the module defines.
//!
//! If `lib.rs` has a table of layers, every top-level module must be in it, and may import only
//! from the rows below its own.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::{env, fs, process};

/// A module's path within its crate. The crate itself has none.
type Module = Vec<String>;

/// A name that a module imports, and the path that it stands for.
type Imports = Vec<(String, Module)>;

#[derive(Default)]
struct Crate {
    modules: BTreeMap<Module, Imports>,
}

fn main() {
    let mut has_failed = false;
    for folder in env::args().skip(1) {
        let mut found = Crate::default();
        found.read(Path::new(&folder), &Vec::new());
        let root = fs::read_to_string(Path::new(&folder).join("lib.rs")).unwrap_or_default();
        let circles = found.circles().into_iter().map(|it| format!("a circle of imports: {it}"));
        for problem in circles.chain(found.layer_violations(&layers(&root))) {
            println!("{folder}: {problem}");
            has_failed = true;
        }
    }
    process::exit(i32::from(has_failed));
}

/// The first column of the table under `# Layers`, from the top down.
fn layers(root: &str) -> Vec<&str> {
    let table = root.lines().skip_while(|line| *line != "//! # Layers");
    table.filter_map(|line| line.strip_prefix("//! | `")?.split('`').next()).collect()
}

impl Crate {
    fn layer_violations(&self, layers: &[&str]) -> BTreeSet<String> {
        let row = |module: &Module| {
            layers.iter().position(|it| module.first().is_some_and(|top| top == it))
        };
        let compat = vec!["compat".to_owned()];
        let is_old = |name: &String| {
            self.modules.get(&compat).into_iter().flatten().any(|(old, _)| old == name)
        };
        let mut problems = BTreeSet::new();
        for (module, imports) in &self.modules {
            if layers.is_empty() || module.is_empty() || *module == compat {
                continue;
            }
            let Some(own) = row(module) else {
                problems.insert(format!("{} is not in the table of layers in lib.rs", module[0]));
                continue;
            };
            for (_, path) in imports {
                let target = self.find(module, path);
                let why = match target.as_ref().map(row) {
                    Some(Some(other)) if other < own => "a higher layer",
                    Some(None) if path.iter().any(is_old) => "a path of compat.rs",
                    _ => continue,
                };
                problems.insert(format!(
                    "{} imports {}, {why}",
                    module.join("::"),
                    path.join("::")
                ));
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
                // What tests import is no part of the structure, and a program is above its
                // library.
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
                // Handed on from elsewhere, or defined here; a bare name that is neither comes from
                // another crate.
                let imports = self.modules.get(&at)?;
                let import =
                    imports.iter().find(|(bound, path)| bound == name && path[..] != *rest);
                return match import {
                    Some((_, path)) => self.find(&at, path),
                    None if rest.len() == path.len() => None,
                    None => Some(at),
                };
            }
            rest = further;
        }
        Some(at)
    }

    /// Who imports whom, of the modules that lie in one.
    fn neighbours(&self) -> BTreeMap<Module, BTreeMap<Module, BTreeSet<Module>>> {
        let mut all: BTreeMap<Module, BTreeMap<Module, BTreeSet<Module>>> = BTreeMap::new();
        for (module, imports) in &self.modules {
            if module == &["compat"] {
                continue;
            }
            for target in imports.iter().filter_map(|(_, path)| self.find(module, path)) {
                let shared =
                    module.iter().zip(&target).take_while(|(one, other)| one == other).count();
                if shared < module.len().min(target.len()) {
                    let (from, to) = (module[..=shared].to_vec(), target[..=shared].to_vec());
                    all.entry(module[..shared].to_vec())
                        .or_default()
                        .entry(from)
                        .or_default()
                        .insert(to);
                }
            }
        }
        all
    }

    /// Each as its arrows, `a -> b` for a module that imports another one.
    fn circles(&self) -> Vec<String> {
        let mut circles = Vec::new();
        for arrows in self.neighbours().values() {
            let mut seen = BTreeSet::new();
            for start in arrows.keys() {
                let mut circle = reach(arrows, start);
                circle.retain(|other| reach(arrows, other).contains(start));
                if circle.is_empty() || !seen.insert(circle.clone()) {
                    continue;
                }
                if circle.len() > 2 || circle.iter().any(|one| self.is_folder(one)) {
                    let ties = circle.iter().flat_map(|from| {
                        let targets = arrows[from].intersection(&circle);
                        targets.map(|to| format!("{} -> {}", from.join("::"), to.join("::")))
                    });
                    circles.push(ties.collect::<Vec<_>>().join(", "));
                }
            }
        }
        circles
    }

    fn is_folder(&self, module: &Module) -> bool {
        self.modules.keys().any(|other| other.len() > module.len() && other.starts_with(module))
    }
}

fn inside(module: &Module, name: &str) -> Module {
    module.iter().cloned().chain([name.to_owned()]).collect()
}

/// All that one imports, straight or through others.
fn reach(arrows: &BTreeMap<Module, BTreeSet<Module>>, start: &Module) -> BTreeSet<Module> {
    let mut reached = BTreeSet::new();
    let mut open = vec![start];
    while let Some(next) = open.pop() {
        for target in arrows.get(next).into_iter().flatten() {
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
    let lines = code.lines().map(|line| line.split("//").next().unwrap_or_default());
    let code = lines.collect::<Vec<_>>().join("\n");
    let mut imports = Vec::new();
    for statement in code.split(';') {
        // Behind attributes and `pub(crate)`, and in the first one behind those of the file.
        let start = statement.rfind("use ").filter(|start| {
            let line = statement[..*start].rsplit('\n').next().unwrap_or_default().trim();
            line.is_empty() || line.starts_with("pub")
        });
        match start {
            Some(start) => unfold(&[], statement[start + 4..].trim(), &mut imports),
            None => paths(statement, &mut imports),
        }
    }
    imports
}

/// The names of a tree of imports, such as `a::{b, c as d}`.
fn unfold(before: &[String], tree: &str, imports: &mut Imports) {
    let (path, group) = match tree.split_once('{') {
        Some((path, group)) => (path, Some(group.trim_end().strip_suffix('}').unwrap_or(group))),
        None => (tree, None),
    };
    let (path, alias) =
        path.split_once(" as ").map_or((path, None), |(path, alias)| (path, Some(alias)));
    let mut full = before.to_vec();
    full.extend(path.split("::").map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned));
    let Some(group) = group else {
        if full.last().is_some_and(|last| last == "self") && full.len() > 1 {
            full.pop();
        }
        let name = alias.map(|alias| alias.trim().to_owned()).or(full.last().cloned());
        imports.extend(name.map(|name| (name, full)));
        return;
    };
    let (mut depth, mut start) = (0, 0);
    for (at, letter) in group.char_indices().chain([(group.len(), ',')]) {
        match letter {
            '{' => depth += 1,
            '}' => depth -= 1,
            ',' if depth == 0 => {
                if !group[start..at].trim().is_empty() {
                    unfold(&full, group[start..at].trim(), imports);
                }
                start = at + 1;
            }
            _ => {}
        }
    }
}

/// Paths in code that begin at the crate or the module above. They bind no name.
fn paths(code: &str, imports: &mut Imports) {
    let is_part = |letter: char| letter.is_alphanumeric() || letter == '_' || letter == ':';
    for path in code.split(|letter| !is_part(letter)) {
        if path.starts_with("crate::") || path.starts_with("super::") {
            let path = path.split("::").filter(|name| !name.is_empty()).map(str::to_owned);
            imports.push((String::new(), path.collect()));
        }
    }
}
