//! The rules of a smart playlist as people type and read them. The node checks what they mean.

use jam_listener::error::Failure;
use jam_listener::print::text;
use jam_proto::wire::v1::{SmartRule, SmartRules};

/// The names of the fields. They are used only to notice a second rule within a value.
const FIELDS: &str = "title artist album album-artist genre text year rating plays tempo length track disc liked played added";

/// Parses `FIELD OPERATOR VALUE`. The value may have spaces, and is taken literally if it has
/// quotes of its own.
pub(super) fn parse(typed: &str) -> Result<SmartRule, Failure> {
    let refuse = |why: &str| Failure::Usage(format!("'{}' {why}", text::clean(typed)));
    let words = Vec::from_iter(typed.split_whitespace());
    let [field, operator, _, ..] = words[..] else {
        return Err(refuse(
            "is not a rule; put a field, an operator and a value in one pair of quotes, as in \"genre is jazz\"",
        ));
    };
    let value = words[2..].join(" ");
    let operator = operator.to_lowercase();

    let literal = unquoted(&value);
    if literal.is_none()
        && let Some(advice) = ambiguity_advice(&operator, &value)
    {
        let why =
            format!("is unclear; {advice}, or put the value in single quotes to match it as it is");
        return Err(refuse(&why));
    }

    let value = literal.unwrap_or(&value).to_owned();
    Ok(SmartRule { field: field.to_lowercase(), operator, value, rules: Vec::new() })
}

fn unquoted(value: &str) -> Option<&str> {
    let inner = |quote: char| {
        value.strip_prefix(quote)?.strip_suffix(quote).filter(|inner| !inner.is_empty())
    };
    inner('\'').or_else(|| inner('"'))
}

/// Returns advice on what to type instead, if a value reads like a part of the operator or like
/// more rules.
fn ambiguity_advice(operator: &str, value: &str) -> Option<&'static str> {
    let value = value.to_lowercase();
    let words = Vec::from_iter(value.split_whitespace());

    let begins_rule = |three: &[&str]| {
        let is_separator =
            matches!(three[0], "and" | "or" | "&" | "&&" | "||") || three[0].ends_with([',', ';']);
        is_separator && FIELDS.split(' ').any(|field| field == three[1])
    };
    if words.windows(3).any(begins_rule) {
        return Some("give each rule its own pair of quotes, with --any if one is enough");
    }

    match (operator, &words[..]) {
        ("is", ["not", _, ..]) => Some("write is-not"),
        ("contains", ["not", _, ..]) => Some("write does-not-contain"),
        _ => None,
    }
}

pub(super) fn parse_order(typed: &str) -> Vec<String> {
    typed
        .split(',')
        .map(str::trim)
        .filter(|field| !field.is_empty())
        .map(str::to_lowercase)
        .collect()
}

/// Describes rules, order and limit in one line. The caller must remove control characters.
pub(super) fn describe(smart: &SmartRules) -> String {
    let rules = if smart.rules.is_empty() {
        "all music".to_owned()
    } else {
        joined(&smart.rules, smart.any)
    };

    let mut parts = vec![rules];
    if !smart.order.is_empty() {
        parts.push(format!("order {}", smart.order.join(",")));
    }
    if smart.limit != 0 {
        parts.push(format!("limit {}", smart.limit));
    }
    parts.join("; ")
}

fn joined(rules: &[SmartRule], is_any: bool) -> String {
    let separator = if is_any { " or " } else { " and " };
    Vec::from_iter(rules.iter().map(describe_rule)).join(separator)
}

/// A rule as the user would type it, or a group of rules in parentheses.
fn describe_rule(rule: &SmartRule) -> String {
    if !rule.rules.is_empty() {
        format!("({})", joined(&rule.rules, rule.field == "any"))
    } else if ambiguity_advice(&rule.operator, &rule.value).is_some() {
        format!("\"{} {} '{}'\"", rule.field, rule.operator, rule.value)
    } else {
        format!("\"{} {} {}\"", rule.field, rule.operator, rule.value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_are_shown_as_they_are_typed() {
        let rule = |typed: &str| parse(typed).expect("a rule");
        let either = vec![rule("liked is yes"), rule("rating over 3")];
        let group = SmartRule { field: "any".into(), rules: either, ..SmartRule::default() };
        let rules = vec![rule(" Artist IS  New Order "), group];
        let all = SmartRules { rules, any: false, order: parse_order("-Year, title,"), limit: 25 };

        assert_eq!(
            describe(&all),
            r#""artist is New Order" and ("liked is yes" or "rating over 3"); order -year,title; limit 25"#
        );
        assert_eq!(describe(&SmartRules::default()), "all music");
        assert!(matches!(parse("genre is"), Err(Failure::Usage(_))));
    }

    #[test]
    fn a_value_that_reads_like_more_than_a_value_needs_quotes() {
        for typed in [
            "genre is not jazz",
            "genre is jazz AND year under 1970",
            "genre is jazz or genre is blues",
            "genre is jazz, year under 1970",
        ] {
            assert!(matches!(parse(typed), Err(Failure::Usage(_))), "{typed}");
        }

        let band = parse("artist is Simon and Garfunkel").expect("a rule");
        assert_eq!(band.value, "Simon and Garfunkel");
        let song = parse("title is 'Not Afraid'").expect("a rule");
        assert_eq!(song.value, "Not Afraid");
        assert_eq!(joined(&[song], false), r#""title is 'Not Afraid'""#);
    }
}
