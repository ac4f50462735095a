//! Steps that several events share.

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::home::{BOB, Gift, Home};
use super::laptop::{Laptop, eventually, field};
use super::party::Party;

/// How a machine is stopped.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stop {
    Quit,
    Crash,
}

impl Stop {
    pub fn apply(self, laptop: &mut Laptop) -> Result<()> {
        match self {
            Self::Quit => laptop.quit()?,
            Self::Crash => laptop.crash(),
        }
        Ok(())
    }
}

/// Makes a friend's machine a running member of Ann's party. With both friends present, it checks
/// that the party would survive a failure.
pub(super) fn join(home: &mut Home, friend: usize) -> Result<()> {
    let laptop = &mut home.friends[friend];
    if !laptop.is_on() {
        let gift = (friend == BOB).then_some(&home.gifts.bob);
        start_visitor(laptop, &home.ann, &mut home.party, gift)?;
    }

    eventually(|| {
        // A friend who was kicked from the room may get this notice instead of a link.
        if laptop.is_kicked && !laptop.notice(&["not_playing"]).is_null() {
            return Ok(());
        }
        field(&laptop.printed(), "link").map(drop)
    })?;
    home.party.admit(laptop)?;
    home.party.check_songs(&home.ann)?;

    if home.friends.iter().all(|friend| friend.is_on()) {
        eventually(|| {
            let notice = home.ann.notice(&["survival"]);
            ensure!(notice["survives"] == true, "three machines give no failover: {notice}");
            Ok(())
        })?;
    }
    Ok(())
}

/// Starts a machine that is off. A member names no folder, because its machine remembers the one
/// for this party.
pub(super) fn start_visitor(
    visitor: &mut Laptop,
    host: &Laptop,
    party: &mut Party,
    gift: Option<&Gift>,
) -> Result<()> {
    if party.has_member(visitor) {
        return visitor.start(&["--rejoin"]);
    }

    let token = field(&host.jam(&["cluster", "invite"])?, "token")?;
    if let Some(gift) = gift {
        party.titles.extend(gift.titles.clone());
    }
    let folder = gift.map(|gift| &gift.folder);
    visitor.start_with(|jam| jam.args(["--output=virtual", "--join", &token]).args(folder))
}

/// Removes a friend's machine from Ann's party, and quits it. It joins first if it is no member.
pub(super) fn remove(home: &mut Home, friend: usize) -> Result<()> {
    if !home.party.has_member(&home.friends[friend]) {
        join(home, friend)?;
    }

    if let Err(refusal) = remove_machine(&home.friends[friend], &home.ann, &mut home.party) {
        // A machine that crashed keeps its vote, so the removal would end the quorum.
        let other = &home.friends[1 - friend];
        let is_advised = refusal.to_string().contains("start the others first");
        ensure!(is_advised && home.party.has_member(other) && !other.is_on(), "{refusal}");
        join(home, 1 - friend)?;
        remove_machine(&home.friends[friend], &home.ann, &mut home.party)?;
    }

    home.friends[friend].quit()
}

pub(super) fn remove_machine(visitor: &Laptop, host: &Laptop, party: &mut Party) -> Result<()> {
    // A new machine commits its name a moment after it has joined.
    eventually(|| node_of(visitor, host))?;
    host.jam(&["cluster", "remove", visitor.name])?;
    party.dismiss(visitor);
    Ok(())
}

/// A machine's row in the status of the host's cluster.
pub(super) fn node_of(machine: &Laptop, host: &Laptop) -> Result<Value> {
    let status = host.jam(&["cluster", "status"])?.pop().unwrap_or_default();
    let mut nodes = status["nodes"].as_array().into_iter().flatten();
    let node = nodes.find(|node| node["name"] == machine.name).cloned();
    node.with_context(|| format!("{} is not a member: {status}", machine.name))
}

/// Stops all machines, makes a change, and starts those that ran.
pub(super) fn while_off(
    home: &mut Home,
    how: Stop,
    change: impl FnOnce(&mut Home) -> Result<()>,
) -> Result<()> {
    let were_on = home.friends.each_ref().map(|friend| friend.is_on());
    for laptop in home.friends.iter_mut().chain([&mut home.ann, &mut home.neighbor.dan]) {
        how.apply(laptop)?;
    }

    change(home)?;
    home.neighbor.start(&[])?;
    home.ann.start(&[])?;
    for (friend, was_on) in home.friends.iter_mut().zip(were_on) {
        if was_on {
            friend.start(&["--rejoin"])?;
        }
    }
    Ok(())
}
