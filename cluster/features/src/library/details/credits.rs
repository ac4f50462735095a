//! Splits credits into artists and genres.
//!
//! Only what no name contains separates: a semicolon, a bullet, a slash between spaces, and
//! "feat.". So AC/DC and Earth, Wind & Fire stay whole.

use std::collections::BTreeSet;

use jam_media::Artist;
use jam_proto::convert::cut_tag;
use jam_proto::library::DETAILS_BYTES_MAX;
use jam_proto::wire::log::v1::{Credit, ItemDetails};
use jam_search::fold;
use prost::Message;

use super::hash;

/// For each of the three lists of credits. Further names are dropped.
const CREDITS_BYTES_MAX: usize = DETAILS_BYTES_MAX / 8;
const GUEST_MARKS: [&str; 5] = ["featuring ", "feat.", "feat ", "ft.", "ft "];

/// The artists of a tag, unsplit.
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

pub(super) fn split(details: &mut ItemDetails) {
    for credits in [&mut details.artists, &mut details.album_artists] {
        if credits.iter().any(|it| may_split(&it.name)) {
            *credits = distinct(std::mem::take(credits).into_iter().flat_map(split_artist));
        }
    }
    if details.genres.iter().any(|it| may_split(&it.name)) {
        details.genres = genres(details.genres.iter().flat_map(|it| listed(&it.name)));
    }
}

/// A credit and its artists, without the guests.
pub(crate) fn without_guests<'a>(credited: &'a str, all: &'a [Credit]) -> (&'a str, &'a [Credit]) {
    let Some((main, guests)) = split_guests(credited) else { return (credited, all) };
    let first_guest = all.iter().skip(1).position(|it| guests.contains(&it.name));
    (main, first_guest.map_or(all, |at| &all[..=at]))
}

/// The key of an artist in this spelling.
pub(super) fn own_key(name: &str) -> u64 {
    key("artist", name)
}

/// What the spellings of a name share: it is folded, and has neither "The" at an end nor "and"
/// within.
pub fn plain_name(name: &str) -> String {
    without_article(&fold(name)).replace(" and ", " ")
}

/// The folded forms that other files may have of a name, and its own. Folding drops `&` and `+`.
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

/// Rules out most names quickly.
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

fn split_artist(whole: Credit) -> Vec<Credit> {
    let parts = names(&whole.name);
    if parts.is_empty() || parts == [whole.name.as_str()] {
        return vec![whole];
    }
    // Sort names and ids belong to names only if there is one for each.
    let [sort_names, mbids] = [names(&whole.sort_name), whole.mbid.split([';', '/']).collect()]
        .map(|all| if all.len() == parts.len() { all } else { vec![""; parts.len()] });
    let part = |at: usize| Credit {
        sort_name: sort_names[at].to_owned(),
        mbid: mbids[at].trim().to_owned(),
        ..credit("artist", parts[at])
    };
    (0..parts.len()).map(part).collect()
}

fn names(credited: &str) -> Vec<&str> {
    let (mut names, mut rest) = (Vec::new(), credited);
    while let Some((main, guests)) = split_guests(rest) {
        names.extend(listed(main));
        rest = guests;
    }
    names.extend(listed(rest));
    names
}

fn listed(text: &str) -> impl Iterator<Item = &str> {
    let names =
        text.split([';', '；']).flat_map(|it| it.split(" • ")).flat_map(|it| it.split(" / "));
    names.map(str::trim).filter(|name| !name.is_empty())
}

/// `Ann` and `Bo` for `Ann feat. Bo` and `Ann (ft. Bo)`. `Little Feat & Friends` has no guest.
fn split_guests(credited: &str) -> Option<(&str, &str)> {
    credited.match_indices([' ', '(', '[']).find_map(|(at, before)| {
        let guests = after_mark(&credited[at + 1..])?.trim();
        let guests = guests.strip_suffix([')', ']']).filter(|_| before != " ").unwrap_or(guests);
        let main = credited[..at].trim_end_matches([' ', ',']);
        let goes_on = guests.starts_with(['&', '/', '•', '('])
            || guests.starts_with("and ")
            || after_mark(guests).is_some();
        (!main.is_empty() && !guests.is_empty() && !goes_on).then_some((main, guests))
    })
}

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

fn distinct(credits: impl Iterator<Item = Credit>) -> Vec<Credit> {
    let (mut kept, mut bytes) = (Vec::<Credit>::new(), 0);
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
