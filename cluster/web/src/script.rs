//! Turns an ES module of the web app into the body of a function. Only the build script uses this.
//!
//! This is no JavaScript parser. It knows the forms that the app uses, as Biome formats them, and
//! refuses any other `import` or `export` statement:
//!
//! ```js
//! import { a, b as c } from './other.js';
//! export { a } from './other.js';
//! export { a };
//! export const a = await import('./lazy.js'); // Also `function`, `async function` and `class`.
//! ```
//!
//! Every line keeps its number, so a line of a bundle is easy to find in its source. Indentation
//! and comments are removed. Strings are recognised only within a line, so keep each on one line.

/// The function's parameter: the `Loader` of `client/web/loader.js`.
pub const LOADER: &str = "$loader";
const DECLARATIONS: [&str; 4] = ["const ", "function ", "async function ", "class "];

#[derive(Debug, Default)]
pub struct Module {
    /// Without `import` and `export` statements. Each `import(…)` has become a [`lazy_call`].
    pub body: String,
    pub imports: Vec<String>,
    pub lazy_imports: Vec<String>,
    pub exports: Vec<String>,
}

impl Module {
    /// `name` is the module's path in the app, as are the imports in the result.
    pub fn parse(name: &str, source: &str) -> Result<Self, String> {
        let mut module = Self::default();
        let code = without_comments(source);
        let mut lines = code.lines();
        while let Some(line) = lines.next() {
            let mut statement = line.trim_start().to_owned();
            let is_list = statement.starts_with("import {") || statement.starts_with("export {");
            while is_list
                && !statement.ends_with(';')
                && let Some(more) = lines.next()
            {
                statement = format!("{statement}\n{more}");
            }

            let rewritten = match is_list {
                true => module.rewrite_list(name, &statement),
                false => module.rewrite_line(name, &statement),
            };
            let unknown = || format!("{name}: the bundler does not support `{statement}`");
            module.body += &rewritten.ok_or_else(unknown)?;
            module.body.push('\n');
        }
        Ok(module)
    }

    /// Rewrites `import { … } from '…';`, `export { … } from '…';` or `export { … };`.
    fn rewrite_list(&mut self, name: &str, statement: &str) -> Option<String> {
        let (keyword, rest) = statement.split_once(" {")?;
        let (list, rest) = rest.split_once('}')?;
        if keyword == "export" {
            if list.contains(" as ") {
                return None;
            }
            let names = list.split(',').map(str::trim).filter(|name| !name.is_empty());
            self.exports.extend(names.map(str::to_owned));
            if rest == ";" {
                return Some("\n".repeat(list.matches('\n').count()));
            }
        }

        let import = resolve(name, rest.strip_prefix(" from '")?.strip_suffix("';")?)?;
        let pattern = list.replace(" as ", ": ");
        let code = format!("const {{{pattern}}} = {LOADER}.require('{import}');");
        self.imports.push(import);
        Some(code)
    }

    /// Rewrites one line, and records its export and its lazy imports. Returns `None` for a form
    /// that is not supported.
    fn rewrite_line(&mut self, name: &str, line: &str) -> Option<String> {
        if line.starts_with("import ") {
            return None;
        }
        let mut rest = line;
        if let Some(declaration) = line.strip_prefix("export ") {
            self.exports.push(declared_name(declaration)?.to_owned());
            rest = declaration;
        }

        let mut code = String::new();
        while let Some((before, call)) = rest.split_once("import('") {
            let (path, after) = call.split_once("')")?;
            let import = resolve(name, path)?;
            code = code + before + &lazy_call(&import) + ")";
            self.lazy_imports.push(import);
            rest = after;
        }
        Some((code + rest).replace("import.meta.url", &format!("{LOADER}.urlOf('{name}')")))
    }
}

/// The start of the call that replaces an `import(…)`. The bundler adds its second argument.
pub fn lazy_call(name: &str) -> String {
    format!("{LOADER}.load('{name}'")
}

fn declared_name(declaration: &str) -> Option<&str> {
    let rest = DECLARATIONS.iter().find_map(|keyword| declaration.strip_prefix(keyword))?;
    let name = rest.split(|char: char| !char.is_alphanumeric() && char != '_').next()?;
    (!name.is_empty()).then_some(name)
}

/// The module that `importer` means by a relative path.
fn resolve(importer: &str, path: &str) -> Option<String> {
    if !path.starts_with('.') {
        return None;
    }
    let mut parts: Vec<&str> = importer.split('/').collect();
    parts.pop();
    for part in path.split('/') {
        match part {
            "." => {}
            ".." => drop(parts.pop()?),
            part => parts.push(part),
        }
    }
    Some(parts.join("/"))
}

/// Removes JSDoc comments and lines of `//`, which are a third of what a guest would load.
pub fn without_comments(script: &str) -> String {
    let mut code = String::new();
    let mut is_in_block = false;
    for line in script.lines() {
        let is_line_comment = !is_in_block && line.trim_start().starts_with("//");
        let mut rest = if is_line_comment { "" } else { line };
        while let Some((before, after)) =
            if is_in_block { rest.split_once("*/") } else { split_at_jsdoc(rest) }
        {
            if !is_in_block {
                code.push_str(before);
            }
            is_in_block = !is_in_block;
            rest = after;
        }
        if !is_in_block {
            code.push_str(rest);
        }
        code.push('\n');
    }
    code
}

/// Splits a line of code at its first `/**` outside a string.
fn split_at_jsdoc(line: &str) -> Option<(&str, &str)> {
    let mut quote = None;
    let mut chars = line.char_indices();
    while let Some((at, char)) = chars.next() {
        match char {
            '\\' => _ = chars.next(),
            '\'' | '"' | '`' if quote.is_none() => quote = Some(char),
            _ if quote == Some(char) => quote = None,
            '/' if quote.is_none() && line[at..].starts_with("/**") => {
                return Some((&line[..at], &line[at + 3..]));
            }
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_module_becomes_a_function_body_with_the_same_lines() {
        let source = "\
// import { x } from './no.js';
import {
  a as b,
} from '../a.js';
export { c } from './c.js';
/**
 * @param {import('./types.js').Row} row
 */
export const d = (/** @type {import('./types.js').Row} */ row) => import('./lazy.js');
export async function e() { return import.meta.url; }
export { b };
";
        let body = "
const {
  a: b,
} = $loader.require('a.js');
const { c } = $loader.require('ui/c.js');



const d = ( row) => $loader.load('ui/lazy.js');
async function e() { return $loader.urlOf('ui/list.js'); }

";
        let module = Module::parse("ui/list.js", source).expect("a module");
        assert_eq!(module.body, body);
        assert_eq!(module.imports, ["a.js", "ui/c.js"]);
        assert_eq!(module.lazy_imports, ["ui/lazy.js"]);
        assert_eq!(module.exports, ["c", "d", "e", "b"]);
    }

    #[test]
    fn a_comment_does_not_start_inside_a_string() {
        let code = r#"f('music/**', "it's /**", `\`/** é */`, "#;
        let source = format!("{code}/** @type {{'a'}} */ b);\nnext();\n");
        assert_eq!(without_comments(&source), format!("{code} b);\nnext();\n"));
    }

    #[test]
    fn other_forms_are_refused() {
        for source in [
            "import a from './a.js';",
            "import * as a from './a.js';",
            "import './a.js';",
            "import { a } from 'package';",
            "import { a } from '../outside.js';",
            "export default 1;",
            "export let changes = 0;",
            "export const { a } = b;",
            "export { a as b };",
            "export * from './a.js';",
        ] {
            let error = Module::parse("main.js", source).expect_err(source);
            assert!(error.contains(source), "{error}");
        }
    }
}
