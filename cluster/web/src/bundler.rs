//! Joins the web app's modules into bundles. Only the build script uses this.
//!
//! `main.js` and each target of an `import(…)` get a bundle, in the order in which they are found.
//! A bundle holds its module and all that this imports, except what an earlier bundle holds. Each
//! `import(…)` is told all the bundles that it needs, so they load side by side.

use std::collections::BTreeMap;

use crate::script::{LOADER, Module, lazy_call};

const MAIN: &str = "main.js";
/// Runs the bundles in the browser.
const RUNTIME: &str = "loader.js";

/// Returns the scripts to serve, by their paths: each bundle below `bundles/`, and at the path of
/// each module a script that exports the running page's instance of it.
pub fn bundle(sources: &BTreeMap<String, String>) -> Result<BTreeMap<String, String>, String> {
    let mut app = App::default();
    for (name, source) in sources {
        app.modules.insert(name, Module::parse(name, source)?);
    }
    app.split()?;

    let mut scripts = BTreeMap::new();
    for bundle in &app.bundles {
        scripts.insert(format!("bundles/{}", bundle.root), app.bundle_code(bundle)?);
        for name in &bundle.modules {
            scripts.insert(name.clone(), app.alias_code(name)?);
        }
    }
    Ok(scripts)
}

#[derive(Default)]
struct App<'a> {
    modules: BTreeMap<&'a str, Module>,
    bundles: Vec<Bundle>,
}

struct Bundle {
    root: String,
    modules: Vec<String>,
}

impl App<'_> {
    /// Assigns the modules to bundles, starting from `main.js` and following each `import(…)`.
    fn split(&mut self) -> Result<(), String> {
        let mut roots = vec![MAIN.to_owned()];
        let mut done = 0;
        while let Some(root) = roots.get(done).cloned() {
            done += 1;
            let mut modules = self.closure(&root)?;
            if root == MAIN {
                modules.extend(self.closure(RUNTIME)?);
            }
            modules.retain(|name| self.bundles.iter().all(|bundle| !bundle.modules.contains(name)));

            for name in &modules {
                roots.extend_from_slice(&self.modules[name.as_str()].lazy_imports);
            }
            if !modules.is_empty() {
                self.bundles.push(Bundle { root, modules });
            }
        }
        Ok(())
    }

    /// A module, after all that it imports directly or indirectly.
    fn closure(&self, root: &str) -> Result<Vec<String>, String> {
        let mut found = Vec::new();
        self.visit(root, &[], &mut found)?;
        Ok(found)
    }

    /// Adds a module to `found` after all that it imports. `importers` is the chain that led to it,
    /// by which a cycle is detected.
    fn visit(&self, name: &str, importers: &[&str], found: &mut Vec<String>) -> Result<(), String> {
        if found.iter().any(|known| known == name) {
            return Ok(());
        }
        let path = [importers, &[name]].concat();
        // The loader hands out a module's exports only once it has run.
        if importers.contains(&name) {
            return Err(format!("these imports form a cycle: {}", path.join(" -> ")));
        }
        let missing = || format!("this module does not exist: {}", path.join(" -> "));
        for import in &self.modules.get(name).ok_or_else(missing)?.imports {
            self.visit(import, &path, found)?;
        }
        found.push(name.to_owned());
        Ok(())
    }

    /// The bundles that a module needs besides the main one, as a JavaScript array.
    fn bundles_for(&self, name: &str) -> Result<String, String> {
        let needed = self.closure(name)?;
        let is_needed = |bundle: &&Bundle| bundle.modules.iter().any(|it| needed.contains(it));
        let bundles = self.bundles.iter().skip(1).filter(is_needed);
        let roots: Vec<&str> = bundles.map(|bundle| bundle.root.as_str()).collect();
        Ok(format!("{roots:?}"))
    }

    /// Generates a bundle's code, with one function for each module. Only the main bundle starts
    /// the loader; the others export their functions.
    fn bundle_code(&self, bundle: &Bundle) -> Result<String, String> {
        let mut definitions = String::new();
        for name in &bundle.modules {
            let module = &self.modules[name.as_str()];
            let mut body = module.body.clone();
            for import in &module.lazy_imports {
                let call = lazy_call(import);
                let complete = format!("{call}, {})", self.bundles_for(import)?);
                body = body.replace(&format!("{call})"), &complete);
            }
            let exports = module.exports.join(", ");
            definitions += &format!("'{name}'({LOADER}) {{\n{body}return {{ {exports} }};\n}},\n");
        }

        if bundle.root != MAIN {
            return Ok(format!("export default {{\n{definitions}}};\n"));
        }
        let start = format!("definitions['{RUNTIME}']().start(definitions, import.meta.url);");
        Ok(format!("const definitions = {{\n{definitions}}};\n{start}\n"))
    }

    /// A script that exports the running page's instance of a module.
    fn alias_code(&self, name: &str) -> Result<String, String> {
        let exports = self.modules[name].exports.join(", ");
        let bundles = self.bundles_for(name)?;
        Ok(format!(
            "export const {{ {exports} }} = await globalThis.jamLoader.load('{name}', {bundles});\n"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bundled(modules: &[(&str, &str)]) -> Result<BTreeMap<String, String>, String> {
        let modules = modules.iter().chain(&[(RUNTIME, "export function start() {}")]);
        bundle(&modules.map(|(name, source)| (name.to_string(), source.to_string())).collect())
    }

    #[test]
    fn a_module_is_in_the_first_bundle_that_needs_it() {
        let scripts = bundled(&[
            (MAIN, "import { core } from './core.js';\nimport('./b.js');\nimport('./a.js');"),
            ("core.js", "export const core = 1;"),
            ("shared.js", "import { core } from './core.js';\nexport const shared = 1;"),
            (
                "a.js",
                "import { shared } from './shared.js';\nexport const a = import('./core.js');",
            ),
            ("b.js", "import { shared } from './shared.js';"),
            ("unused.js", ""),
        ])
        .expect("bundles");
        let holders = |module: &str| -> Vec<&String> {
            let definition = format!("'{module}'($loader) {{");
            scripts.keys().filter(|name| scripts[*name].contains(&definition)).collect()
        };
        assert_eq!(holders("core.js"), ["bundles/main.js"]);
        assert_eq!(holders("shared.js"), ["bundles/b.js"]);
        assert_eq!(holders("a.js"), ["bundles/a.js"]);
        assert!(holders("unused.js").is_empty());

        assert!(scripts["bundles/main.js"].contains(r#"$loader.load('a.js', ["b.js", "a.js"]);"#));
        assert!(scripts["bundles/a.js"].contains("$loader.load('core.js', []);"));
        assert_eq!(
            scripts["shared.js"],
            "export const { shared } = await globalThis.jamLoader.load('shared.js', [\"b.js\"]);\n"
        );
    }

    #[test]
    fn a_cycle_or_a_missing_module_fails_the_build() {
        let main = (MAIN, "import { a } from './a.js';");
        let cycle = bundled(&[main, ("a.js", "import { b } from './main.js';")]);
        assert_eq!(cycle, Err("these imports form a cycle: main.js -> a.js -> main.js".to_owned()));
        assert_eq!(bundled(&[main]), Err("this module does not exist: main.js -> a.js".to_owned()));
        assert!(bundled(&[(MAIN, "import('./gone.js');")]).is_err());
    }
}
