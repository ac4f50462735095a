//! Splits credits into artists and genres.
//!
//! Only separators that no name contains are used: a semicolon, a bullet, a slash between spaces,
//! and "feat.". So AC/DC and Earth, Wind & Fire stay whole.

use std::collections::BTreeSet;

use jam_media::Artist;
use jam_proto::convert::cut_tag;
use jam_proto::library::DETAILS_BYTES_MAX;
use jam_proto::wire::log::v1::{Credit, ItemDetails};
use jam_search::fold;
use prost::Message;

use super::hash;

/// The limit for each of a song's artists, album artists and genres. Further names are dropped.
const CREDITS_BYTES_MAX: usize = DETAILS_BYTES_MAX / 8;
const GUEST_MARKS: [&str; 5] = ["featuring ", "feat.", "feat ", "ft.", "ft "];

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

/// The form that all spellings of a name share: it is folded, and has neither "The" at an end nor
/// "and" within.
pub fn plain_name(name: &str) -> String {
    without_article(&fold(name)).replace(" and ", " ")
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

fn without_article(folded: &str) -> &str {
    folded.strip_prefix("the ").or(folded.strip_suffix(" the")).unwrap_or(folded)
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

/// All names in a credit, including its guests.
fn names(credited: &str) -> Vec<&str> {
    let mut names = Vec::new();
    let mut rest = credited;
    while let Some((main, guests)) = split_guests(rest) {
        names.extend(split_list(main));
        rest = guests;
    }
    names.extend(split_list(rest));
    names
}

/// Splits a text at semicolons, bullets and slashes between spaces.
fn split_list(text: &str) -> impl Iterator<Item = &str> {
    let names = text
        .split([';', '；'])
        .flat_map(|part| part.split(" • "))
        .flat_map(|part| part.split(" / "));
    names.map(str::trim).filter(|name| !name.is_empty())
}

/// Returns `Ann` and `Bo` for `Ann feat. Bo` and `Ann (ft. Bo)`. `Little Feat & Friends` has no
/// guest.
fn split_guests(credited: &str) -> Option<(&str, &str)> {
    credited.match_indices([' ', '(', '[']).find_map(|(at, opener)| {
        let mut guests = after_mark(&credited[at + 1..])?.trim();
        if opener != " " {
            guests = guests.strip_suffix([')', ']']).unwrap_or(guests);
        }

        let main = credited[..at].trim_end_matches([' ', ',']);
        let is_mark_part_of_name = guests.starts_with(['&', '/', '•', '('])
            || guests.starts_with("and ")
            || after_mark(guests).is_some();
        (!main.is_empty() && !guests.is_empty() && !is_mark_part_of_name).then_some((main, guests))
    })
}

/// If a text begins with one of the [`GUEST_MARKS`], returns the rest.
fn after_mark(text: &str) -> Option<&str> {
    GUEST_MARKS.iter().find_map(|mark| {
        let (start, rest) = text.split_at_checked(mark.len())?;
        start.eq_ignore_ascii_case(mark).then_some(rest)
    })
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
