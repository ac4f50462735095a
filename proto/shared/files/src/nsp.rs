//! Navidrome's smart playlists, translated into the rules of Jam's `SmartRules`.
//!
//! The format follows `model/criteria` and `core/playlists/parse_nsp.go` of Navidrome 0.63. A
//! playlist without one of its rules would have other songs, so a file is refused as a whole if Jam
//! lacks a rule, and the error names each such rule.

mod conditions;
mod json;
#[cfg(test)]
mod tests;

use jam_media::clean;
use serde_json::{Map, Value};

/// The size limit of a file, which is as much as Navidrome reads.
pub const BYTES_MAX: usize = 100 << 10;
/// An error quotes at most this much of a rule.
const QUOTED_CHARS_MAX: usize = 120;

/// A smart playlist in Jam's terms. Its texts have no control characters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SmartList {
    /// May be empty.
    pub name: String,
    /// May be empty.
    pub comment: String,
    /// Whether everybody may see it.
    pub is_public: bool,
    /// Never empty.
    pub rules: Vec<Rule>,
    /// Whether a song needs to match only one of the rules.
    pub is_any: bool,
    /// Fields, with `-` before a descending one.
    pub order: Vec<String>,
    /// The most songs that the list holds, or 0 for no limit.
    pub limit: u32,
    /// The file's keys that Navidrome does not know either.
    pub unknown_keys: Vec<String>,
}

/// A condition, or a group of rules.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rule {
    /// `all` or `any` for a group.
    pub field: &'static str,
    /// Empty for a group.
    pub operator: &'static str,
    /// Empty for a group.
    pub value: String,
    /// The members of a group.
    pub rules: Vec<Rule>,
}

/// Why a file can't be imported.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NspError {
    /// It is over [`BYTES_MAX`].
    #[error("it is larger than 100 KiB, the limit for a smart playlist")]
    TooLarge,
    /// Invalid JSON.
    #[error("it is not JSON: {0}; fix that place")]
    Syntax(String),
    /// It has no group of rules, or an empty one.
    #[error("it has no rules; put at least one in a list under `all` or `any`")]
    NoRules,
    /// It has two groups of rules at the top.
    #[error("it has both `all` and `any` at the top; move one into the list of the other")]
    TwoGroups,
    /// The rules that Jam lacks, as the file has them.
    #[error("Jam can't follow {}; remove or change each in the file", .0.join(" and "))]
    Unsupported(Vec<String>),
}

/// Records the rules that it can't translate and continues, so that one error names them all.
#[derive(Default)]
struct Translator {
    unsupported: Vec<String>,
}

/// Reads a file's text. Keys, operators and fields may have any letter case.
pub fn parse(text: &str) -> Result<SmartList, NspError> {
    if text.len() > BYTES_MAX {
        return Err(NspError::TooLarge);
    }

    let value: Value = serde_json::from_str(&json::strict(text))
        .map_err(|error| NspError::Syntax(error.to_string()))?;
    let top = value.as_object().ok_or(NspError::NoRules)?;

    let mut translator = Translator::default();
    let list = translator.list(top)?;
    if translator.unsupported.is_empty() {
        Ok(list)
    } else {
        Err(NspError::Unsupported(translator.unsupported))
    }
}

impl Translator {
    /// Translates the top-level object of a smart playlist, which must have exactly one group of
    /// rules. Unsupported values and unknown keys are collected, and do not end the translation.
    fn list(&mut self, top: &Map<String, Value>) -> Result<SmartList, NspError> {
        let mut list = SmartList::default();
        let mut groups = Vec::new();
        let mut sort = "";
        let mut is_descending = false;

        for (key, value) in top.iter().filter(|(_, value)| !value.is_null()) {
            match (key.trim().to_lowercase().as_str(), value) {
                ("all", Value::Array(rules)) => groups.push((false, rules)),
                ("any", Value::Array(rules)) => groups.push((true, rules)),
                ("name", _) => list.name = conditions::text(value).unwrap_or_default(),
                ("comment", _) => list.comment = conditions::text(value).unwrap_or_default(),
                ("public", _) => list.is_public = *value == true,
                ("sort", Value::String(fields)) => sort = fields.as_str(),
                ("order", Value::String(order)) if order.trim().eq_ignore_ascii_case("desc") => {
                    is_descending = true
                }
                ("order", Value::String(order))
                    if ["", "asc"].contains(&order.trim().to_lowercase().as_str()) => {}
                ("limit", _) => match conditions::integer(value) {
                    Some(limit) => list.limit = u32::try_from(limit).unwrap_or(0),
                    None => self.refuse(key, value),
                },
                ("limitpercent" | "offset", _) if conditions::integer(value) == Some(0) => {}
                // Jam's lists are always current.
                ("refreshdelay", _) => {}
                ("all" | "any" | "sort" | "order" | "limitpercent" | "offset", _) => {
                    self.refuse(key, value)
                }
                _ => list.unknown_keys.push(quoted(key)),
            }
        }

        if groups.len() > 1 {
            return Err(NspError::TwoGroups);
        }
        let [(is_any, rules)] = groups[..] else { return Err(NspError::NoRules) };

        list.is_any = is_any;
        list.rules = self.rules(rules);
        list.order = self.order(sort, is_descending);
        if list.rules.is_empty() && self.unsupported.is_empty() {
            return Err(NspError::NoRules);
        }
        Ok(list)
    }

    /// Translates the members of a group. serde_json limits the depth of the recursion.
    fn rules(&mut self, members: &[Value]) -> Vec<Rule> {
        let mut rules = Vec::new();
        for member in members {
            let Some(operators) = member.as_object() else {
                self.unsupported.push(quoted(&member.to_string()));
                continue;
            };
            for (operator, operand) in operators {
                match self.rule(operator, operand) {
                    Some(rule) => rules.push(rule),
                    None => self.refuse(operator, operand),
                }
            }
        }
        rules
    }

    /// Translates a group of rules, or an operator with its fields, all of which must match.
    /// Returns `None` if Jam has no such rule.
    fn rule(&mut self, operator: &str, operand: &Value) -> Option<Rule> {
        match (operator.trim().to_lowercase().as_str(), operand) {
            ("all", Value::Array(members)) if !members.is_empty() => {
                Some(Rule::group("all", self.rules(members)))
            }
            ("any", Value::Array(members)) if !members.is_empty() => {
                Some(Rule::group("any", self.rules(members)))
            }
            (operator, Value::Object(fields)) => {
                let each = fields
                    .iter()
                    .map(|(field, value)| conditions::translate(operator, field, value));
                let mut rules = each.collect::<Option<Vec<_>>>()?;
                if rules.len() > 1 { Some(Rule::group("all", rules)) } else { rules.pop() }
            }
            _ => None,
        }
    }

    /// Translates the sort fields. `is_descending` reverses each field, also one that has a `-`.
    fn order(&mut self, sort: &str, is_descending: bool) -> Vec<String> {
        let mut order = Vec::new();
        let sort = if sort.trim().is_empty() { "title" } else { sort };
        for part in sort.split([',', ';']).map(str::trim).filter(|part| !part.is_empty()) {
            let is_reversed = part.starts_with('-') != is_descending;
            match conditions::sort_field(part.trim_start_matches(['+', '-'])) {
                Some(field) if is_reversed && field != "random" => order.push(format!("-{field}")),
                Some(field) => order.push(field.to_owned()),
                None => self.refuse("sort", &Value::from(part)),
            }
        }
        order
    }

    /// Records an unsupported rule, with a hint if Jam knows its field.
    fn refuse(&mut self, key: &str, value: &Value) {
        let rule = quoted(&format!("\"{key}\": {value}"));
        let single = value.as_object().filter(|fields| fields.len() == 1);
        let field = single.and_then(|fields| fields.keys().next());
        self.unsupported.push(match field.and_then(|field| conditions::accepted(field)) {
            Some(accepted) => format!("{rule} (this field takes {accepted})"),
            None => rule,
        });
    }
}

impl Rule {
    fn group(field: &'static str, rules: Vec<Self>) -> Self {
        Self { field, rules, ..Self::default() }
    }
}

fn quoted(text: &str) -> String {
    format!("`{}`", clean(&String::from_iter(text.chars().take(QUOTED_CHARS_MAX))))
}
