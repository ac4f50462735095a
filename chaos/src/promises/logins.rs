//! A login lasts until somebody ends it, whatever gets lost while its token rotates. From then on
//! none of its tokens counts. What is forged never counts.

use std::collections::{BTreeMap, BTreeSet};

use super::verdict::{Findings, Verdict};
use crate::history::{History, LoginStep, What};

/// Judges a history.
pub fn judge(history: &History) -> Verdict {
    let mut found = Findings::default();
    let (mut ending, mut ended) = (BTreeSet::new(), BTreeMap::new());
    for (place, record) in history.records.iter().enumerate() {
        let What::Login(login, step) = &record.what else { continue };
        found.judged();
        match step {
            LoginStep::Ending => drop(ending.insert(login)),
            LoginStep::Refused(why) if !ending.contains(login) => found
                .broken(format!("nobody ended login {login}, and it is refused: {why}"), [place]),
            LoginStep::Refused(_) | LoginStep::Ended => drop(ended.entry(login).or_insert(place)),
            LoginStep::Taken => {
                if let Some(end) = ended.get(login) {
                    found.broken(
                        format!("login {login} is accepted after it was revoked"),
                        [*end, place],
                    );
                }
            }
            LoginStep::Deceived(what) => {
                found.broken(format!("a node accepted {what} of login {login}"), [place])
            }
        }
    }
    found.verdict("nobody logged in")
}

/// Whether there is something to judge.
pub fn is_told(history: &History) -> bool {
    history.records.iter().any(|record| matches!(record.what, What::Login(..)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::LoginStep::{Deceived, Ended, Ending, Refused, Taken};
    use crate::history::Record;

    fn judged<const N: usize>(steps: [LoginStep; N]) -> Verdict {
        let records = steps.map(|step| Record { at_ns: 0, what: What::Login(1, step) }).into();
        judge(&History { records })
    }

    #[test]
    fn a_login_counts_until_its_end_and_no_longer() {
        let refused = || Refused("logged out".into());
        judged([Taken, Ending, Taken, Ended, refused()]).assert_held();
        judged([Taken, refused()]).assert_broken("nobody ended");
        judged([Ending, Ended, Taken]).assert_broken("after it was revoked");
        judged([Ending, refused(), Taken]).assert_broken("after it was revoked");
        judged([Deceived("a forged token".into())]).assert_broken("forged");
        judged([]).assert_open("nobody logged in");
    }
}
