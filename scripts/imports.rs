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
use std::path::Path;
use std::process::ExitCode;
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
        let compat = vec!["compat".to_owned()];
        let is_old = |name: &String| {
            self.modules.get(&compat).into_iter().flatten().any(|import| import.name == *name)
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

            for Import { path, .. } in imports {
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
            if module == &["compat"] {
                continue;
            }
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
    let lines = code.lines().map(|line| line.split("//").next().unwrap_or_default());
    let code = lines.collect::<Vec<_>>().join("\n");

    let mut imports = Vec::new();
    for statement in code.split(';') {
        // A `use` may follow a visibility, or lines with attributes.
        let start = statement.rfind("use ").filter(|start| {
            let line = statement[..*start].rsplit('\n').next().unwrap_or_default().trim();
            line.is_empty() || line.starts_with("pub")
        });
        match start {
            Some(start) => unfold(&[], statement[start + "use ".len()..].trim(), &mut imports),
            None => paths(statement, &mut imports),
        }
    }
    imports
}

/// Adds each name of a `use` tree, such as `a::{b, c as d}`, below the prefix `before`.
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
        imports.extend(name.map(|name| Import { name, path: full }));
        return;
    };

    // The group is split at the commas outside nested braces.
    let mut depth = 0;
    let mut start = 0;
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

/// Adds the paths in code that begin with `crate` or `super`. They bind no name.
fn paths(code: &str, imports: &mut Imports) {
    let is_part = |letter: char| letter.is_alphanumeric() || letter == '_' || letter == ':';
    for path in code.split(|letter| !is_part(letter)) {
        if path.starts_with("crate::") || path.starts_with("super::") {
            let path = path.split("::").filter(|name| !name.is_empty()).map(str::to_owned);
            imports.push(Import { name: String::new(), path: path.collect() });
        }
    }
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
}
