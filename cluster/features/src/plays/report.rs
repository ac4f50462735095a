//! Set lists, the split of a pool, and a person's export.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use jam_engine::error::api_error::ApiError;
use jam_proto::ids::RoomCode;
use jam_proto::library::{Item, ItemId};
use jam_proto::people::Denial;
use jam_proto::plays::{Listened, Play, split};
use jam_proto::rules::Role;
use jam_proto::wire::log::v1::ItemDetails;
use jam_proto::wire::v1::{self as wire, PlayReport, PoolShare};

use super::reader::{Heard, Reader, is_in, months, period, room_id};
use super::royalties::holder;

const LINES_MAX: usize = 100_000;
const EXPORT_PAGE: usize = 10_000;

impl Reader {
    /// Reports the plays of a period in one of three forms: counts by the given rules, shares of a
    /// pool of money, or one line for each play. Private episodes are left out.
    pub fn report(&self, asked: &wire::PlayReportRequest) -> Result<PlayReport, ApiError> {
        let period = period(asked.from_unix, asked.to_unix)?;
        let codes = self.reported(&asked.room)?;
        let all = codes.iter().flat_map(|code| self.lines_of(code));
        let mut heard: Vec<_> = all.filter(|heard| is_in(&period, &heard.play)).collect();
        heard.retain(|heard| !self.is_private_episode(heard.play.item));

        let mut report = PlayReport { months: months(&heard), ..PlayReport::default() };
        if let Some(rules) = &asked.counting {
            report.counted = Some(self.count_songs(&heard, rules));
        } else if let Some(cents) = asked.pool_cents {
            report.shares = self.shares(&heard, cents);
        } else if heard.len() > LINES_MAX {
            let why = format!(
                "a report has {LINES_MAX} lines at most; choose a shorter period, or one room"
            );
            return Err(ApiError::bad_request(why));
        } else {
            heard.sort_by_key(|heard| heard.play.at_unix);
            report.lines = heard.into_iter().map(|heard| self.line(heard)).collect();
        }
        Ok(report)
    }

    pub fn export(&self, offset: u32) -> PlayReport {
        let mut heard: Vec<_> = self.own().collect();
        heard.sort_by_key(|heard| heard.play.at_unix);
        let page = heard.into_iter().skip(offset as usize).take(EXPORT_PAGE);
        PlayReport { lines: page.map(|heard| self.line(heard)).collect(), ..PlayReport::default() }
    }

    /// The plays of a room that the caller's reports include.
    pub fn reported_in<'a>(&'a self, code: &'a RoomCode) -> Vec<Listened<'a>> {
        self.state.plays().reported_to(self.state.view(), &self.user, self.operates, code)
    }

    /// The reported plays of a room, summed over its listeners.
    fn lines_of<'a>(&'a self, code: &'a RoomCode) -> impl Iterator<Item = Heard<'a>> {
        let plays = self.reported_in(code).into_iter().map(|listened| listened.play);
        Play::merged(plays).into_iter().map(move |play| Heard { room: code, play })
    }

    /// The room that was asked for, or all that the caller may report on.
    fn reported(&self, room: &str) -> Result<Vec<RoomCode>, ApiError> {
        let may = |code: &RoomCode| {
            self.state.plays().may_report(self.state.core(), &self.user, self.operates, code)
        };
        if !room.is_empty() {
            let code = RoomCode::parse(room)?;
            may(&code)?;
            return Ok(vec![code]);
        }

        let played = self.state.plays().rooms().map(|(code, _)| code);
        let codes: Vec<_> = played.filter(|code| may(code).is_ok()).cloned().collect();
        if codes.is_empty()
            && !self.operates
            && self.state.rooms().all(|(code, _)| may(code).is_err())
        {
            return Err(Denial::NeedsRole(Role::Owner).into());
        }
        Ok(codes)
    }

    /// Whether an item is somebody's private episode, even one that its owner has removed since.
    /// Spoken items of the shared library have no key.
    fn is_private_episode(&self, id: ItemId) -> bool {
        let library = self.state.library();
        let Some(item) = library.item(id).filter(|item| item.is_hidden && item.source.is_none())
        else {
            return false;
        };

        let is_episode = |item: &Item| {
            library.is_spoken(item.id)
                && item.details().spoken.is_some_and(|spoken| spoken.key != 0)
        };
        // A file that was heard before it became an episode has a second item, which gets the
        // plays.
        is_episode(item)
            || item
                .track
                .is_some_and(|track| library.items_of(track).any(|other| is_episode(other)))
    }

    /// Splits a pool among the rights holders in proportion to their plays.
    fn shares(&self, heard: &[Heard<'_>], cents: u64) -> Vec<PoolShare> {
        let mut by_item = BTreeMap::<ItemId, u64>::new();
        for Heard { play, .. } in heard {
            *by_item.entry(play.item).or_default() += u64::from(play.listeners);
        }

        let mut by_holder = BTreeMap::new();
        for (item, plays) in by_item {
            let holder = holder(&self.details(item));
            let share = by_holder.entry(holder.to_lowercase());
            share.or_insert(PoolShare { holder, plays: 0, cents: 0 }).plays += plays;
        }

        let mut shares: Vec<_> = by_holder.into_values().collect();
        shares.sort_by_key(|share| Reverse(share.plays));
        let plays: Vec<u64> = shares.iter().map(|share| share.plays).collect();
        for (share, cents) in shares.iter_mut().zip(split(cents, &plays)) {
            share.cents = cents;
        }
        shares
    }

    fn line(&self, Heard { room, play }: Heard<'_>) -> wire::PlayLine {
        let ItemDetails { title, artist, album, isrc, label, .. } = self.details(play.item);
        wire::PlayLine {
            played_unix: play.at_unix.into(),
            month: play.month().map(|month| month.to_string()).unwrap_or_default(),
            room: room_id(room),
            room_name: self.room_name(room),
            entry: play.entry,
            id: self.state.library().item(play.item).map_or(play.item, |item| item.id).to_string(),
            title,
            artist,
            album,
            isrc,
            label,
            seconds: u64::from(play.longest_ms) / 1000,
            listeners: play.listeners,
            listener_seconds: play.heard_ms / 1000,
            reported_unix: play.reported_unix.into(),
        }
    }
}
