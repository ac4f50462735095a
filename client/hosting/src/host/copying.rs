//! Makes all machines copy the music while friends' machines are present, so that the party
//! survives the loss of the machine that has the music.
//!
//! Each machine turns copying on for its own sources, and the founder turns it off when the party
//! ends. Every change is recorded before it is made, so a crash never makes it look like an
//! operator's choice.

use std::collections::BTreeSet;

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::{ConfigureLibraryRequest, ShowFailoverReply, SourceStatus};

use super::folder::{Folder, State};
use super::{banner, music, quorum};

/// The facts on which this machine bases its decisions.
struct Survey {
    state: State,
    party: ShowFailoverReply,
    sources: Vec<SourceStatus>,
}

#[derive(Debug, PartialEq)]
enum Step {
    /// This machine turns copying on.
    Enable,
    /// An operator or another machine has turned copying on.
    Report,
}

impl Survey {
    async fn take(admin: &Options, folder: &Folder) -> Result<Self, Failure> {
        let party = quorum::show(admin).await?;
        let sources = music::status(admin).await?.sources;
        Ok(Self { state: folder.state(), party, sources })
    }

    /// What to do about a source, if anything. Copying is turned on only once for each source, so
    /// it stays off if an operator turns it off afterwards.
    fn step(&self, source: &SourceStatus) -> Option<Step> {
        let is_suspended = self.state.copying.suspended.contains(&source.name);
        let is_first_join = self.party.machines.len() == 2;
        let is_due = self.is_new(source) && (self.is_own(source) || is_first_join);
        if source.dropped || (!is_due && !is_suspended) {
            return None;
        }

        if source.copy_all {
            return Some(if self.has_enabled(source) { Step::Enable } else { Step::Report });
        }

        // A machine that never hears of its removal keeps its copies, so only an operator sends it
        // restricted songs in advance.
        if source.restricted {
            return None;
        }

        // Otherwise the founder would mistake a friend's change for the setting from before the
        // party.
        let is_on_personal_machine = self
            .party
            .machines
            .iter()
            .any(|machine| machine.node == source.node && machine.is_personal);
        let is_left_to_founder =
            self.state.is_friend() && !self.is_own(source) && is_on_personal_machine;
        (!is_left_to_founder).then_some(Step::Enable)
    }

    /// The sources that are copied only because of the party. For the founder, these include all
    /// that friends have brought.
    fn to_suspend(&self) -> BTreeSet<String> {
        let is_brought = |source: &SourceStatus| {
            !self.state.is_friend() && !self.is_own(source) && !source.dropped
        };
        let copied = self.sources.iter().filter(|source| source.copy_all);
        copied
            .filter(|source| self.has_enabled(source) || is_brought(source))
            .map(|source| source.name.clone())
            .collect()
    }

    /// Whether this machine turned copying on for the source. A renamed folder is a new source that
    /// inherits the setting.
    fn has_enabled(&self, source: &SourceStatus) -> bool {
        let enabled = &self.state.copying.enabled;
        let is_gone =
            |name: &String| self.sources.iter().all(|other| other.name != *name || other.dropped);
        let is_renamed = self.is_new(source) && self.is_own(source) && enabled.iter().any(is_gone);
        enabled.contains(&source.name) || is_renamed
    }

    fn is_new(&self, source: &SourceStatus) -> bool {
        !self.state.copied_sources.contains(&source.name)
    }

    fn is_own(&self, source: &SourceStatus) -> bool {
        source.node == self.party.answered_by
    }
}

/// Turns copying on where that is due, now that another machine runs.
pub(super) async fn begin(admin: &Options, folder: &Folder) -> Result<(), Failure> {
    if !folder.state().copying.is_active {
        folder.update(|state| state.copying.is_active = true)?;
    }

    let survey = Survey::take(admin, folder).await?;
    for source in &survey.sources {
        let Some(step) = survey.step(source) else { continue };
        if step == Step::Enable {
            folder.update(|state| {
                state.copying.enabled.insert(source.name.clone());
            })?;
            configure(admin, &source.name, Copies::All).await?;
        }

        folder.update(|state| {
            state.copying.suspended.remove(&source.name);
            if survey.is_new(source) {
                state.copied_sources.push(source.name.clone());
            }
        })?;

        if source.problem.is_empty() {
            let name = text::clean(&source.name);
            let text = format!(
                "Copying {name} to all machines. `jam library status` shows the progress, and `jam library source {} --copy on-demand` ends it.",
                shlex::try_quote(&name).unwrap_or_default()
            );
            banner::notice(admin, "copying", &text).await;
        }
    }
    Ok(())
}

/// Returns copying to what it was before the other machines came. The copies stay until their space
/// is needed.
pub(super) async fn end(admin: &Options, folder: &Folder) -> Result<(), Failure> {
    if !folder.state().copying.is_active {
        return Ok(());
    }

    let names = Survey::take(admin, folder).await?.to_suspend();
    folder.update(|state| {
        state.copying.enabled.clone_from(&names);
        state.copying.suspended.extend(names.iter().cloned());
    })?;

    for name in &names {
        match configure(admin, name, Copies::OnDemand).await {
            // The source was forgotten.
            Err(failure) if failure.code() == ErrorCode::Invalid => {}
            outcome => outcome?,
        }
    }
    folder.update(|state| {
        state.copying.enabled.clear();
        state.copying.is_active = false;
    })?;

    if !names.is_empty() {
        let list = text::clean(&Vec::from_iter(names).join(", "));
        let text =
            format!("Songs of {list} are copied only on demand again, until friends return.");
        banner::notice(admin, "on_demand", &text).await;
    }
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Copies {
    All,
    OnDemand,
}

async fn configure(admin: &Options, source: &str, copies: Copies) -> Result<(), Failure> {
    let request = ConfigureLibraryRequest {
        source: source.to_owned(),
        copy_all: Some(copies == Copies::All),
        ..Default::default()
    };

    let mut cluster = admin.find_for_operator().await?;
    let asked = cluster.ask("copying", async |node, _| {
        node.service(LibraryClient::new).configure(request.clone()).await
    });
    asked.await.map(drop)
}

#[cfg(test)]
mod tests {
    use jam_proto::wire::v1::MachineStatus;

    use super::*;

    /// Node `own` of two laptops, with sources by name, node and whether they are copied.
    fn survey(own: u64, sources: &[(&str, u64, bool)]) -> Survey {
        let machine = |node| MachineStatus { node, is_personal: true, ..Default::default() };
        let machines = vec![machine(1), machine(2)];
        let sources = sources.iter().map(|&(name, node, copy_all)| SourceStatus {
            name: name.to_owned(),
            node,
            copy_all,
            ..Default::default()
        });
        Survey {
            state: State { is_joined: own != 1, ..State::default() },
            party: ShowFailoverReply { machines, answered_by: own, ..Default::default() },
            sources: sources.collect(),
        }
    }

    fn steps(survey: &Survey) -> Vec<Option<Step>> {
        survey.sources.iter().map(|source| survey.step(source)).collect()
    }

    #[test]
    fn only_copying_that_came_with_the_party_ends_with_it() {
        let mut ann = survey(1, &[("Music", 1, false), ("Tapes", 1, true), ("Bob", 2, true)]);
        assert_eq!(steps(&ann), [Some(Step::Enable), Some(Step::Report), Some(Step::Report)]);
        ann.state.copying.enabled.insert("Music".to_owned());
        ann.sources[0].copy_all = true;
        assert_eq!(Vec::from_iter(ann.to_suspend()), ["Bob", "Music"]);
    }

    #[test]
    fn a_friend_sets_the_sources_of_a_service_but_not_those_of_a_host() {
        let mut bob = survey(2, &[("Music", 1, false), ("Bob", 2, false)]);
        assert_eq!(steps(&bob), [None, Some(Step::Enable)]);
        bob.party.machines[0].is_personal = false;
        assert_eq!(steps(&bob), [Some(Step::Enable), Some(Step::Enable)]);
    }

    #[test]
    fn a_restricted_folder_is_copied_in_advance_only_if_an_operator_says_so() {
        let mut ann = survey(1, &[("New", 1, false), ("Earlier", 1, false), ("Chosen", 1, true)]);
        ann.state.copying.suspended.insert("Earlier".to_owned());
        for source in &mut ann.sources {
            source.restricted = true;
        }
        assert_eq!(steps(&ann), [None, None, Some(Step::Report)]);
    }

    #[test]
    fn the_next_party_copies_again_unless_an_operator_turned_that_off() {
        let mut ann = survey(1, &[("Music", 1, false), ("Tapes", 1, false)]);
        ann.state.copied_sources = vec!["Music".to_owned(), "Tapes".to_owned()];
        ann.state.copying.suspended.insert("Music".to_owned());
        assert_eq!(steps(&ann), [Some(Step::Enable), None]);
    }

    #[test]
    fn copying_ends_after_a_rename_or_a_restore_too() {
        let mut renamed = survey(1, &[("Songs", 1, true)]);
        renamed.state.copying.enabled.insert("Music".to_owned());
        assert_eq!(Vec::from_iter(renamed.to_suspend()), ["Songs"]);

        let mut restored = survey(1, &[("Music", 1, true)]);
        restored.state.copying.suspended.insert("Music".to_owned());
        restored.state.copying.mark_uncertain();
        assert!(restored.state.copying.is_active);
        assert_eq!(Vec::from_iter(restored.to_suspend()), ["Music"]);
    }
}
