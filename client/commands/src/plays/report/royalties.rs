//! The calculations for `--daily-cap`, `--per-listener` and `--shares`. A node counts the songs,
//! but the sum is split here, because a table of shares can be larger than a request.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use jam_files::shares::{self, Share, Shares};
use jam_listener::error::Failure;
use jam_listener::print::{dates, text};
use jam_proto::error_code::ErrorCode;
use jam_proto::plays::split;
use jam_proto::wire::v1::{CountedSong, UtcOffset};
use jiff::Timestamp;

/// The payment to one rights holder.
#[derive(Debug, Default)]
pub(super) struct Payout {
    pub holder: String,
    /// The plays of all songs in which the holder has a share.
    pub plays: u64,
    /// The plays of those songs that the daily cap has left out.
    pub left_out: u64,
    pub cents: u64,
    /// The pool is split in proportion to this.
    weight: u64,
}

pub(super) fn read_shares(path: &Path) -> Result<Shares, Failure> {
    let name = text::path(path);
    let bytes =
        std::fs::read(path).map_err(|error| Failure::local(format!("can't read {name}"), error))?;
    shares::parse(&jam_files::decode_text(&bytes)).map_err(|why| {
        Failure::refused(ErrorCode::Invalid, format!("{name}: {}", text::clean(&why.to_string())))
    })
}

/// The zone's offsets from the period's start until now. Nodes have no time zone database.
pub(super) fn utc_offsets(period: &dates::Period) -> Vec<UtcOffset> {
    let start = dates::zoned(period.from_unix, &period.zone);
    let first = UtcOffset { from_unix: 0, secs: start.offset().seconds() };

    let now = Timestamp::now();
    let changes =
        period.zone.following(start.timestamp()).take_while(|change| change.timestamp() <= now);
    let later = changes.map(|change| UtcOffset {
        from_unix: change.timestamp().as_second(),
        secs: change.offset().seconds(),
    });
    std::iter::once(first).chain(later).collect()
}

pub(super) fn shares_of<'a>(song: &CountedSong, shares: &'a Shares) -> Option<&'a [Share]> {
    shares.get(&shares::isrc(&song.isrc)?).map(Vec::as_slice)
}

/// Splits a pool of `cents` among the holders, with the largest payout first. Cents are rounded
/// only once, so even a holder of many songs is off by less than one.
pub(super) fn payouts(songs: &[CountedSong], shares: &Shares, cents: u64) -> Vec<Payout> {
    let mut by_holder = BTreeMap::<String, Payout>::new();
    for song in songs {
        let (holders, parts): (Vec<&String>, Vec<u64>) = match shares_of(song, shares) {
            Some(own) => own.iter().map(|share| (&share.holder, share.parts)).unzip(),
            None => (vec![&song.holder], vec![1]),
        };

        // A holder with several shares in a song gets its plays only once.
        let mut credited = BTreeSet::new();
        for (holder, weight) in holders.into_iter().zip(split(song.weight, &parts)) {
            let key = holder.to_lowercase();
            let new = || Payout { holder: holder.clone(), ..Payout::default() };
            let payout = by_holder.entry(key.clone()).or_insert_with(new);
            payout.weight = payout.weight.saturating_add(weight);
            if credited.insert(key) {
                payout.plays += song.plays;
                payout.left_out += song.left_out;
            }
        }
    }

    let mut payouts: Vec<Payout> = by_holder.into_values().collect();
    payouts.sort_by_key(|payout| Reverse(payout.weight));
    let weights: Vec<u64> = payouts.iter().map(|payout| payout.weight).collect();
    for (payout, cents) in payouts.iter_mut().zip(split(cents, &weights)) {
        payout.cents = cents;
    }
    payouts
}

#[cfg(test)]
mod tests {
    use jiff::tz::TimeZone;

    use super::*;

    const TABLE: &str = "ISRC,Holder,Share\nDEA120600001,Ada,1/3\nDEA120600001,BLUE,1/3\nDEA120600001,Ada,1/3\n\
        DEA120600002,Bo,50\nDEA120600002,Cy,50";

    fn song(isrc: &str, plays: u64) -> CountedSong {
        let weight = plays * 100_000_000;
        CountedSong {
            isrc: isrc.into(),
            holder: "Blue".into(),
            plays,
            weight,
            ..Default::default()
        }
    }

    /// The holder, plays and cents of each payout.
    fn paid(songs: &[CountedSong], cents: u64) -> Vec<(String, u64, u64)> {
        let payouts = payouts(songs, &shares::parse(TABLE).expect("shares"), cents);
        payouts.into_iter().map(|it| (it.holder, it.plays, it.cents)).collect()
    }

    #[test]
    fn a_song_pays_its_holders_and_an_unlisted_one_its_label() {
        let songs = [song("", 2), song("de-a12-06-00001", 3)];
        assert_eq!(paid(&songs, 500), [("Blue".to_owned(), 5, 300), ("Ada".to_owned(), 3, 200)]);
    }

    #[test]
    fn amounts_add_up_to_the_pool() {
        let songs = [song("DEA120600001", 7), song("DEA120600002", 3), song("other", 1)];
        for cents in (0..1_000).chain([999_999_999_999_999]) {
            assert_eq!(
                paid(&songs, cents).iter().map(|(_, _, amount)| *amount).sum::<u64>(),
                cents
            );
        }
    }

    #[test]
    fn odd_cents_of_many_songs_favor_no_holder() {
        let songs = vec![song("DEA120600002", 1); 1_000];
        assert_eq!(
            Vec::from_iter(paid(&songs, 1_000).iter().map(|(_, _, amount)| *amount)),
            [500, 500]
        );
    }

    #[test]
    fn offsets_follow_the_clocks_of_the_zone() {
        let zone = TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").expect("a zone");
        let offsets = utc_offsets(&dates::Period { from_unix: 1_704_067_200, to_unix: 0, zone });
        let first = offsets[..2].iter().map(|it| (it.from_unix, it.secs));
        assert_eq!(Vec::from_iter(first), [(0, 3600), (1_711_846_800, 7200)]);
    }
}
