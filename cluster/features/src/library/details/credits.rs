//! Splits credits into artists and genres.

use std::collections::BTreeSet;

use jam_media::Artist;
use jam_proto::convert::cut_tag;
use jam_proto::library::DETAILS_BYTES_MAX;
use jam_proto::wire::log::v1::{Credit, ItemDetails};
use jam_search::fold;
pub use jam_songs::artist_names::plain_name;
use jam_songs::artist_names::{names, split_guests, split_list, without_article};
use prost::Message;

use super::hash;

/// The limit for each of a song's artists, album artists and genres. Further names are dropped.
const CREDITS_BYTES_MAX: usize = DETAILS_BYTES_MAX / 8;

/// A credit without its guests.
pub(crate) struct MainCredit<'a> {
    /// The credit as it is written, up to "feat." or a similar mark.
    pub name: &'a str,
    pub artists: &'a [Credit],
}

/// The artists that a tag lists, or else the whole credit as one artist. Nothing is split yet.
pub(super) fn artists(artists: Vec<Artist>, credited: &str) -> Vec<Credit> {
    let whole = artists.is_empty().then(|| credit("artist", credited));
    let listed = artists.into_iter().map(|artist| Credit {
        sort_name: cut_tag(artist.sort_name),
        mbid: cut_tag(artist.mbid),
        ..credit("artist", &artist.name)
    });
    distinct(listed.chain(whole))
}

pub(super) fn genres<'a>(names: impl Iterator<Item = &'a str>) -> Vec<Credit> {
    distinct(names.map(|name| credit("genre", name)))
}

/// Splits each of a song's artists, album artists and genres that names several.
pub(super) fn split(details: &mut ItemDetails) {
    for credits in [&mut details.artists, &mut details.album_artists] {
        if credits.iter().any(|artist| may_split(&artist.name)) {
            *credits = distinct(std::mem::take(credits).into_iter().flat_map(split_artist));
        }
    }

    if details.genres.iter().any(|genre| may_split(&genre.name)) {
        details.genres = genres(details.genres.iter().flat_map(|genre| split_list(&genre.name)));
    }
}

/// Removes the guests from a credit, and from `all`, which are the artists in it.
pub(crate) fn without_guests<'a>(credited: &'a str, all: &'a [Credit]) -> MainCredit<'a> {
    let Some((main, guests)) = split_guests(credited) else {
        return MainCredit { name: credited, artists: all };
    };

    // The first artist is never a guest, so the position of the first guest among the others is the
    // index of the last main artist.
    let last_main = all.iter().skip(1).position(|artist| guests.contains(&artist.name));
    MainCredit { name: main, artists: last_main.map_or(all, |at| &all[..=at]) }
}

/// The key of an artist in this spelling.
pub(super) fn own_key(name: &str) -> u64 {
    key("artist", name)
}

/// The folded spellings of a name that files may have, including this one. Folding drops `&` and
/// `+`.
pub(crate) fn spellings(name: &str) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for folded in [fold(name), fold(&name.replace(['&', '+'], " and ")), plain_name(name)] {
        let bare = without_article(&folded);
        all.extend([bare.to_owned(), format!("the {bare}"), format!("{bare} the")]);
    }
    all
}

/// Rules out most names quickly. Every separator contains `;`, `/`, a byte that is not ASCII, `fe`
/// or `ft`.
fn may_split(name: &str) -> bool {
    let mut rest = name.as_bytes();
    loop {
        match rest {
            [] => return false,
            [b';' | b'/' | 0x80.., ..] | [b'f' | b'F', b'e' | b'E' | b't' | b'T', ..] => {
                return true;
            }
            [_, after @ ..] => rest = after,
        }
    }
}

/// Splits a credit into one for each artist that it names. A single name is returned unchanged.
fn split_artist(whole: Credit) -> Vec<Credit> {
    let parts = names(&whole.name);
    if parts.is_empty() || parts == [whole.name.as_str()] {
        return vec![whole];
    }

    // Sort names and ids are assigned to the names only if there is one for each.
    let sort_names = one_for_each(names(&whole.sort_name), parts.len());
    let mbids = one_for_each(whole.mbid.split([';', '/']).collect(), parts.len());
    let part = |at: usize| Credit {
        sort_name: sort_names[at].to_owned(),
        mbid: mbids[at].trim().to_owned(),
        ..credit("artist", parts[at])
    };
    (0..parts.len()).map(part).collect()
}

/// Returns `values` if there are `count` of them, and otherwise that many empty strings.
fn one_for_each(values: Vec<&str>, count: usize) -> Vec<&str> {
    if values.len() == count { values } else { vec![""; count] }
}

fn credit(kind: &str, name: &str) -> Credit {
    let name = cut_tag(name.to_owned());
    Credit { key: key(kind, &name), name, ..Credit::default() }
}

fn key(kind: &str, name: &str) -> u64 {
    hash(&[kind.as_bytes(), fold(name).as_bytes()])
}

/// Drops empty and repeated credits, and those beyond [`CREDITS_BYTES_MAX`].
fn distinct(credits: impl Iterator<Item = Credit>) -> Vec<Credit> {
    let mut kept = Vec::<Credit>::new();
    let mut bytes = 0;
    for credit in credits.filter(|credit| !credit.name.is_empty()) {
        bytes += credit.encoded_len();
        if bytes > CREDITS_BYTES_MAX {
            break;
        }
        if kept.iter().all(|other| other.key != credit.key) {
            kept.push(credit);
        }
    }
    kept
}
