//! JSON as people write it.

use std::str::Chars;

/// Removes comments, trailing commas and unusual spaces. Lines keep their numbers, so that errors
/// name the right one.
pub(super) fn strict(text: &str) -> String {
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n");
    let mut strict = String::with_capacity(text.len());
    let mut rest = text.chars();

    while let Some(letter) = rest.next() {
        match letter {
            '"' => copy_string(&mut rest, &mut strict),
            '/' if rest.as_str().starts_with('/') => {
                let after = rest.as_str();
                rest = after[after.find('\n').unwrap_or(after.len())..].chars();
            }
            '/' if rest.as_str().starts_with('*') => {
                // If the comment is not closed, the slash stays, and the parser reports it.
                let Some((comment, after)) = rest.as_str()[1..].split_once("*/") else {
                    strict.push(letter);
                    break;
                };
                strict.push(' ');
                strict.extend(comment.matches('\n'));
                rest = after.chars();
            }
            '}' | ']' => {
                let end = strict.trim_end().len();
                if strict[..end].ends_with(',') {
                    strict.replace_range(end - 1..end, " ");
                }
                strict.push(letter);
            }
            _ if letter != '\n' && letter.is_whitespace() => strict.push(' '),
            _ => strict.push(letter),
        }
    }
    strict
}

/// Copies a string with its quotation marks. `rest` begins after the opening one.
fn copy_string(rest: &mut Chars<'_>, strict: &mut String) {
    strict.push('"');
    let mut is_escaped = false;
    for letter in rest {
        strict.push(letter);
        if letter == '"' && !is_escaped {
            return;
        }
        is_escaped = letter == '\\' && !is_escaped;
    }
}
