//! Votes to skip at a party, and how watchers of different releases receive them.

use jam_proto::event::Event;
use jam_proto::ids::EntryId;
use jam_proto::level::FeatureLevel;
use jam_proto::room::{Room, Votes};
use jam_proto::wire::v1::order_client::OrderClient;
use jam_proto::wire::v1::watch_message::Kind;

use super::*;

const FIRST: EntryId = EntryId(1);

/// A room with one song, and the tokens of guests who have entered and put their phones away.
async fn party(guests: &[&str]) -> (Site, Vec<String>) {
    let (site, mut tokens) = (Site::start(1, &[]).await, Vec::new());
    assert_eq!(upload(&site, &site.operator, (song().len(), 0), song()).await, "ok");
    let track = TrackId(blake3::hash(&song()).into());
    let enqueue = Command::Enqueue { track, next: false, title: String::new() };
    assert_eq!(site.send(&site.operator, &site.room, enqueue).await, Ok(()));
    for name in guests {
        tokens.push(site.invite(name, Purpose::Room(site.room.clone(), Role::Guest)).await);
    }
    (site, tokens)
}

async fn room(site: &Site) -> Room {
    let asked = wire::StatusRequest { room: site.room.to_string() };
    let node = RoomsClient::new(site.at(1, &site.operator));
    let status = settled(async || node.clone().status(asked.clone()).await).await;
    Room::from_wire(&status.expect("a status").room.expect("a room")).expect("a valid room")
}

async fn vote(site: &Site, token: &str) -> Votes {
    let vote = Command::Vote { entry: FIRST, present: 0 };
    assert_eq!(site.send(token, &site.room, vote).await, Ok(()));
    room(site).await.votes(FIRST)
}

async fn withdraw(site: &Site, token: &str) {
    let (room, action) = (site.room.to_string(), "withdraw_vote".to_owned());
    let asked = wire::EditOrderRequest { room, action, ..Default::default() };
    let node = OrderClient::new(site.at(1, token));
    settled(async || node.clone().edit(asked.clone()).await).await.expect("the edit");
}

#[tokio::test]
async fn guests_who_were_recently_there_count_and_a_withdrawn_vote_does_not() {
    let (site, guests) = party(&["Ada", "Ben", "Cat", "Dev", "Eli"]).await;
    wait("the new leader to count all five", async || {
        let needed = vote(&site, &guests[0]).await.needed;
        withdraw(&site, &guests[0]).await;
        (needed == 3).then_some(())
    })
    .await;
    vote(&site, &guests[1]).await;
    assert_eq!(vote(&site, &guests[2]).await.voters.len(), 2);
    vote(&site, &guests[3]).await;
    assert_eq!(room(&site).await.entries(), 0, "the third vote skips the song");
}

#[tokio::test]
async fn a_watcher_without_a_level_gets_a_snapshot_instead_of_a_new_event() {
    let (site, guests) = party(&["Ada", "Ben"]).await;
    vote(&site, &guests[0]).await;
    let before = room(&site).await;
    withdraw(&site, &guests[0]).await;
    for (level, gets_events) in [(0, false), (FeatureLevel::LISTS.0, true)] {
        let (code, after_revision) = (site.room.to_string(), before.revision().0);
        let asked = wire::WatchRequest { room: code, after_revision, level, ..Default::default() };
        let node = RoomsClient::new(site.at(1, &site.operator));
        let stream = settled(async || node.clone().watch(asked.clone()).await).await;
        let (mut stream, mut known) = (stream.expect("a stream"), before.clone());
        stream.message().await.expect("the greeting");
        match stream.message().await.expect("a message").and_then(|message| message.kind) {
            Some(Kind::Events(batch)) if gets_events => {
                let event = Event::from_wire(&batch.events[0]).expect("an event");
                known.apply(&event).expect("the next revision");
            }
            Some(Kind::Snapshot(whole)) if !gets_events => {
                known = Room::from_wire(&whole).expect("a room");
            }
            other => panic!("level {level} got {other:?}"),
        }
        assert!(known.votes(FIRST).voters.is_empty());
        assert_eq!(known, room(&site).await);
    }
}
