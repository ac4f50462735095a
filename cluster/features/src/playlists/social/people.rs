//! Finding accounts, and their profiles.

use std::cmp::Reverse;

use jam_engine::error::api_error::ApiError;
use jam_people::names;
use jam_proto::people::{Denial, Kind};
use jam_proto::playlists::{Mark, User, Visibility};
use jam_proto::wire::v1 as wire;

use crate::playlists::reader::{PAGE_MAX, Reader, page_size};

const WORDS_BYTES_MAX: usize = 200;

pub(super) fn find(
    reader: &Reader,
    asked: wire::FindPeopleRequest,
    now_unix: i64,
) -> Result<wire::PersonCards, ApiError> {
    if asked.words.len() > WORDS_BYTES_MAX {
        let message = format!("a search for people may have {WORDS_BYTES_MAX} bytes; shorten it");
        return Err(ApiError::Invalid(message));
    }
    let (state, words) = (&reader.state, names::fold(&asked.words));
    let target = (!asked.target.is_empty()).then(|| super::target(&asked.target)).transpose()?;
    let mut found: Vec<_> = listed(reader, &asked)?
        .into_iter()
        .map(|user| {
            (!follows(reader, &reader.user, &user), names::fold(state.name_of(&user)), user)
        })
        .filter(|(_, name, _)| name.contains(&words))
        .collect();
    found.sort();
    let caller = reader.user.to_string();
    let page = found.iter().skip(asked.offset as usize).take(page_size(asked.limit));
    let people = page.map(|(_, _, user)| {
        let invited = state.playlists().inbox(user).invitations.iter().any(|it| {
            (&it.sender, Some(&it.target), it.granted) == (&caller, target.as_ref(), false)
                && state.playlists().is_invitation_open(state.view(), user, it, now_unix)
        });
        wire::PersonCard { invited, ..card(reader, user) }
    });
    Ok(wire::PersonCards { people: people.collect(), total: found.len() as u32 })
}

pub(super) fn profile(reader: &Reader, person: &str) -> Result<wire::PersonProfile, ApiError> {
    let (state, user) = (&reader.state, account(reader, person)?);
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

fn listed(reader: &Reader, asked: &wire::FindPeopleRequest) -> Result<Vec<User>, ApiError> {
    let (lists, person) = (reader.state.playlists(), account(reader, &asked.person)?);
    match asked.list.as_str() {
        "" => {
            let accounts = reader.state.people().iter().filter(|it| it.kind != Kind::Guest);
            Ok(accounts.map(|it| User::Person(it.id)).filter(|it| *it != reader.user).collect())
        }
        "followers" => Ok(lists.followers(Mark::Person(person)).cloned().collect()),
        "following" => Ok(following(reader, &person)),
        "blocked" => {
            Ok(lists.inbox(&reader.user).blocked.iter().filter_map(|id| User::parse(id)).collect())
        }
        _ => Err(ApiError::Invalid("the list must be followers, following or blocked".to_owned())),
    }
}

fn account(reader: &Reader, text: &str) -> Result<User, ApiError> {
    let user = if text.is_empty() { reader.user.clone() } else { reader.person(text)? };
    let person = user.id().and_then(|id| reader.state.people().get(id));
    person.filter(|it| it.kind != Kind::Guest).ok_or(Denial::PersonUnknown)?;
    Ok(user)
}

fn following(reader: &Reader, user: &User) -> Vec<User> {
    let marks = reader.state.playlists().marks_of(user);
    marks
        .filter_map(|(mark, _)| if let Mark::Person(it) = mark { Some(it.clone()) } else { None })
        .collect()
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
