//! Finding accounts, and their profiles.

use std::cmp::Reverse;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_people::names;
use jam_proto::people::{Denial, Kind};
use jam_proto::playlists::{Mark, User, Visibility};
use jam_proto::wire::v1 as wire;

use crate::playlists::reader::{PAGE_MAX, Reader, page_size};

const WORDS_BYTES_MAX: usize = 200;

/// A person who matches a search. The fields are in the order of sorting, so followed people come
/// first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Found {
    is_unfollowed: bool,
    folded_name: String,
    user: User,
}

/// A page of the listed accounts whose name contains the words, with followed ones first. Each card
/// says whether the caller's invitation to the request's target is still open.
pub(super) fn find(
    reader: &Reader,
    asked: wire::FindPeopleRequest,
    now_unix: i64,
) -> Result<wire::PersonCards, ApiError> {
    if asked.words.len() > WORDS_BYTES_MAX {
        return Err(refuse!(
            Invalid::long_search,
            "a search for people may have {WORDS_BYTES_MAX} bytes; shorten it"
        ));
    }
    let state = &reader.state;
    let words = names::fold(&asked.words);
    let target = if asked.target.is_empty() { None } else { Some(super::target(&asked.target)?) };

    let mut found = Vec::new();
    for user in listed(reader, &asked)? {
        let folded_name = names::fold(state.name_of(&user));
        if folded_name.contains(&words) {
            let is_unfollowed = !follows(reader, &reader.user, &user);
            found.push(Found { is_unfollowed, folded_name, user });
        }
    }
    found.sort();

    let caller = reader.user.to_string();
    let page = found.iter().skip(asked.offset as usize).take(page_size(asked.limit));
    let people = page.map(|Found { user, .. }| {
        let invited = state.playlists().inbox(user).invitations.iter().any(|invitation| {
            invitation.sender == caller
                && Some(&invitation.target) == target.as_ref()
                && !invitation.granted
                && state.playlists().is_invitation_open(state.view(), user, invitation, now_unix)
        });
        wire::PersonCard { invited, ..card(reader, user) }
    });
    Ok(wire::PersonCards { people: people.collect(), total: found.len() as u32 })
}

/// An account's card, its counts of follows, and its public playlists, last changed first.
pub(super) fn profile(reader: &Reader, person: &str) -> Result<wire::PersonProfile, ApiError> {
    let state = &reader.state;
    let user = account(reader, person)?;

    let mut lists = state.playlists().of(&user);
    lists.retain(|list| list.owner == user && list.visibility == Visibility::Public);
    lists.sort_by_key(|list| Reverse(list.revision));
    let shown = lists.iter().take(PAGE_MAX).map(|list| reader.playlist_row(list));

    Ok(wire::PersonProfile {
        person: Some(card(reader, &user)),
        followers: state.playlists().followers(Mark::Person(user.clone())).count() as u32,
        following: following(reader, &user).len() as u32,
        playlists: shown.collect(),
        playlists_total: lists.len() as u32,
    })
}

/// The people among whom a request searches.
fn listed(reader: &Reader, asked: &wire::FindPeopleRequest) -> Result<Vec<User>, ApiError> {
    let lists = reader.state.playlists();
    let person = account(reader, &asked.person)?;
    match asked.list.as_str() {
        "" => {
            let accounts =
                reader.state.people().iter().filter(|account| account.kind != Kind::Guest);
            Ok(accounts
                .map(|account| User::Person(account.id))
                .filter(|user| *user != reader.user)
                .collect())
        }
        "followers" => Ok(lists.followers(Mark::Person(person)).cloned().collect()),
        "following" => Ok(following(reader, &person)),
        "blocked" => {
            Ok(lists.inbox(&reader.user).blocked.iter().filter_map(|id| User::parse(id)).collect())
        }
        _ => Err(ApiError::bad_request("the list must be followers, following or blocked")),
    }
}

/// The account with this id or name, or the caller's if `text` is empty.
fn account(reader: &Reader, text: &str) -> Result<User, ApiError> {
    let user = if text.is_empty() { reader.user.clone() } else { reader.person(text)? };
    let person = user.id().and_then(|id| reader.state.people().get(id));
    person.filter(|person| person.kind != Kind::Guest).ok_or(Denial::PersonUnknown)?;
    Ok(user)
}

fn following(reader: &Reader, user: &User) -> Vec<User> {
    let marks = reader.state.playlists().marks_of(user);
    let people = marks.filter_map(|(mark, _)| match mark {
        Mark::Person(followed) => Some(followed.clone()),
        _ => None,
    });
    people.collect()
}

fn follows(reader: &Reader, follower: &User, other: &User) -> bool {
    reader.state.playlists().has_mark(follower, &Mark::Person(other.clone()))
}

fn card(reader: &Reader, user: &User) -> wire::PersonCard {
    wire::PersonCard {
        id: user.to_string(),
        name: reader.state.name_of(user).to_owned(),
        followed: follows(reader, &reader.user, user),
        follows_you: follows(reader, user, &reader.user),
        blocked: reader.state.playlists().blocks(&reader.user, user),
        invited: false,
    }
}
