//! A house speaker in a room that is not its own. It plays and reports plays, but shows nothing of
//! the room and takes no keys.

use std::time::Duration;

use futures_util::future::join;
use jam_proto::event::{Event, EventKind};
use jam_proto::rules::MemberChange;
use tokio::time::{sleep, timeout};

use super::Speaker;
use super::standby::{Assignment, Standby};
use crate::listener::Listener;
use crate::listener::output_claim::OutputClaim;
use crate::listener::plays::PlayReporter;
use crate::net::news::News;

/// The longest wait for the end of a hand-off's fade.
const FADE_WAIT_MS_MAX: i64 = 1_000;
const FADE_MS: i64 = 50;
/// A node that is behind may refuse a room that the speaker still has.
const REFUSED_PAUSE: Duration = Duration::from_millis(200);
const LAST_PLAYS_TIMEOUT: Duration = Duration::from_secs(1);

pub struct Away {
    listener: Listener,
    speaker: Speaker,
    plays: PlayReporter,
    user: String,
}

impl Away {
    /// `listener` was just started, in the assigned room and at its volume.
    pub fn new(mut listener: Listener, standby: &Standby, assignment: &Assignment) -> Self {
        listener.speaker_name = Some(assignment.row.name.clone());
        let speaker = Speaker::away(&listener, standby, assignment);
        Self { listener, speaker, plays: PlayReporter::default(), user: assignment.user.clone() }
    }

    /// Plays until the speaker is sent elsewhere or loses the room. `is_heard` says whether the
    /// sound reaches anybody.
    pub async fn run(&mut self, mut is_heard: impl FnMut(&mut Listener) -> bool) {
        let mut was_displaced = false;
        loop {
            let is_displaced = self.listener.claim.as_ref().is_some_and(OutputClaim::is_displaced);
            let is_newly_displaced = is_displaced && !was_displaced;
            was_displaced = is_displaced;
            if is_newly_displaced {
                self.take_back();
            }

            let has_audience = is_heard(&mut self.listener);
            let snapshot = self.listener.look();
            if has_audience {
                self.plays.step(&self.listener, &snapshot);
            }
            if let Err(failure) = self.speaker.step(&self.listener, &snapshot) {
                tracing::debug!(%failure, "a request of this speaker was refused");
            }

            if let Some(at_ms) = self.speaker.left_at_ms() {
                let wait_ms = snapshot.now.map_or(0, |now| at_ms + FADE_MS - now.as_millis());
                let wait_ms = wait_ms.clamp(0, FADE_WAIT_MS_MAX).unsigned_abs();
                return sleep(Duration::from_millis(wait_ms)).await;
            }

            let within = self.listener.look_every();
            let news = tokio::select! {
                news = self.listener.next(within) => news,
                () = self.speaker.changed() => Ok(None),
            };
            match news {
                // An open room still admits somebody who was kicked, so their speaker has to leave
                // by itself.
                Ok(Some(news)) if self.is_kick(&news) => {
                    let own = self.speaker.id().to_owned();
                    self.speaker.stop(&own);
                }
                Ok(_) => {}
                Err(_) => return sleep(REFUSED_PAUSE).await,
            }
        }
    }

    /// Stops the sound, and reports the last plays. The speaker stays listed.
    pub async fn stop(self) {
        let Self { listener, speaker, plays, .. } = self;
        drop(speaker);

        let reporting = timeout(LAST_PLAYS_TIMEOUT, plays.finish(&listener));
        let (reported, _) = join(reporting, listener.stop()).await;
        if reported.is_err() {
            tracing::warn!("no node has confirmed the last plays");
        }
    }

    /// Ends the loan in the owner's name, which tells the borrower. Their room would otherwise play
    /// on unheard.
    fn take_back(&mut self) {
        if let Some(id) = self.speaker.handoff.row().map(|row| row.house.clone()) {
            self.speaker.stop(&id);
        }
    }

    fn is_kick(&self, news: &News) -> bool {
        let News::Happened(Event { kind, .. }) = news else { return false };
        let EventKind::MemberChanged { person, change: MemberChange::Kick } = kind else {
            return false;
        };
        person.id().is_some() && person.name() == self.user
    }
}
