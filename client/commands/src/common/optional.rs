//! Reads that a command can do without, such as the stations in a search.

use jam_listener::error::{Failure, is_refusal};
use jam_listener::print::output::Output;

/// Returns what was read, if anything. A refusal is silent, since guests lack some
/// features. After any other failure, it warns that the command goes on without `what`.
pub(crate) fn or_warn<T>(read: Result<T, Failure>, what: &str, output: Output) -> Option<T> {
    if let Err(failure) = &read
        && let Some(warning) = warning(failure, what)
    {
        output.warn(&warning);
    }
    read.ok()
}

fn warning(failure: &Failure, what: &str) -> Option<String> {
    (!is_refusal(failure)).then(|| format!("going on without {what}: {failure}"))
}

#[cfg(test)]
mod tests {
    use jam_proto::error_code::ErrorCode;

    use super::*;

    #[test]
    fn a_timeout_is_warned_of_and_a_refusal_is_not() {
        let after = |code| warning(&Failure::refused(code, "why"), "your stations");
        assert_eq!(
            after(ErrorCode::Timeout).as_deref(),
            Some("going on without your stations: why")
        );
        assert_eq!(after(ErrorCode::Forbidden), None);
    }
}
