//! Checks that a login lasts until somebody ends it, even if messages are lost while its token
//! rotates. After that, none of its tokens is accepted. A forged token is never accepted.

use std::collections::{BTreeMap, BTreeSet};

use super::verdict::{Findings, Verdict};
use crate::history::{History, LoginStep, What};

/// Checks a history.
pub fn check(history: &History) -> Verdict {
    let mut findings = Findings::default();
    let mut ending = BTreeSet::new();
    // By login: the first record that shows that it has ended.
    let mut ended = BTreeMap::new();

    for (position, record) in history.records.iter().enumerate() {
        let What::Login(login, step) = &record.what else { continue };
        findings.count_check();

        match step {
            LoginStep::Ending => {
                ending.insert(login);
            }
            LoginStep::Refused(why) if !ending.contains(login) => findings.violated(
                format!("nobody ended login {login}, and it is refused: {why}"),
                [position],
            ),
            LoginStep::Refused(_) | LoginStep::Ended => {
                ended.entry(login).or_insert(position);
            }
            LoginStep::Taken => {
                if let Some(end) = ended.get(login) {
                    findings.violated(
                        format!("login {login} is accepted after it was revoked"),
                        [*end, position],
                    );
                }
            }
            LoginStep::Deceived(what) => {
                findings.violated(format!("a node accepted {what} of login {login}"), [position])
            }
        }
    }

    findings.verdict("nobody logged in")
}

/// Whether the history contains a login to check.
pub fn is_recorded(history: &History) -> bool {
    history.records.iter().any(|record| matches!(record.what, What::Login(..)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::LoginStep::{Deceived, Ended, Ending, Refused, Taken};
    use crate::history::Record;

    fn checked<const N: usize>(steps: [LoginStep; N]) -> Verdict {
        let records = steps.map(|step| Record { at_ns: 0, what: What::Login(1, step) }).into();
        check(&History { records })
    }

    #[test]
    fn a_login_is_valid_until_it_ends_and_no_longer() {
        let refused = || Refused("logged out".into());
        checked([Taken, Ending, Taken, Ended, refused()]).assert_held();
        checked([Taken, refused()]).assert_broken("nobody ended");
        checked([Ending, Ended, Taken]).assert_broken("after it was revoked");
        checked([Ending, refused(), Taken]).assert_broken("after it was revoked");
        checked([Deceived("a forged token".into())]).assert_broken("forged");
        checked([]).assert_open("nobody logged in");
    }
}
