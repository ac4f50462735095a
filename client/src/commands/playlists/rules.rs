//! The rules of a smart playlist as people type and read them. The node checks what they mean.

use jam_proto::wire::v1::{SmartRule, SmartRules};

use crate::error::Failure;
use crate::print::text;

/// `FIELD OPERATOR VALUE`. The value may have spaces.
pub(super) fn parse(typed: &str) -> Result<SmartRule, Failure> {
    match Vec::from_iter(typed.split_whitespace()).as_slice() {
        [field, operator, value @ ..] if !value.is_empty() => Ok(SmartRule {
            field: field.to_lowercase(),
            operator: operator.to_lowercase(),
            value: value.join(" "),
            rules: Vec::new(),
        }),
        _ => Err(Failure::Usage(format!(
            "'{}' is not a rule; put a field, an operator and a value in one pair of quotes, as in \"genre is jazz\"",
            text::clean(typed)
        ))),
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

/// In one line, which may have control characters.
pub(super) fn describe(all: &SmartRules) -> String {
    let rules =
        if all.rules.is_empty() { "all music".to_owned() } else { joined(&all.rules, all.any) };
    let order = (!all.order.is_empty()).then(|| format!("order {}", all.order.join(",")));
    let limit = (all.limit != 0).then(|| format!("limit {}", all.limit));
    Vec::from_iter([Some(rules), order, limit].into_iter().flatten()).join("; ")
}

fn joined(rules: &[SmartRule], is_any: bool) -> String {
    let one = |rule: &SmartRule| match rule.rules.is_empty() {
        true => format!("\"{} {} {}\"", rule.field, rule.operator, rule.value),
        false => format!("({})", joined(&rule.rules, rule.field == "any")),
    };
    Vec::from_iter(rules.iter().map(one)).join(if is_any { " or " } else { " and " })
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
}
