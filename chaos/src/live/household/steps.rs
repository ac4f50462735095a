//! Steps that several events share.

use anyhow::{Result, ensure};

use super::home::{BOB, Gift, Home};
use super::laptop::{Laptop, eventually, field};
use super::party::Party;

pub(super) fn join(home: &mut Home, friend: usize) -> Result<()> {
    let laptop = &mut home.friends[friend];
    if !laptop.is_on() {
        let gift = (friend == BOB).then_some(&home.gifts.bob);
        start_visitor(laptop, &home.ann, &mut home.party, gift)?;
    }
    eventually(|| match laptop.is_kicked && !laptop.notice(&["not_playing"]).is_null() {
        true => Ok(()),
        false => field(&laptop.printed(), "link").map(drop),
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
    party.titles.extend(gift.iter().flat_map(|it| it.titles.clone()));
    let folder = gift.map(|it| &it.folder);
    visitor.start_with(|jam| jam.args(["--output=virtual", "--join", &token]).args(folder))
}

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
    host.jam(&["cluster", "remove", visitor.name])?;
    party.dismiss(visitor);
    Ok(())
}

/// Stops all machines, makes a change, and starts those that ran.
pub(super) fn while_off(
    home: &mut Home,
    is_crash: bool,
    change: impl FnOnce(&mut Home) -> Result<()>,
) -> Result<()> {
    let were_on = home.friends.each_ref().map(|friend| friend.is_on());
    for laptop in home.friends.iter_mut().chain([&mut home.ann, &mut home.neighbor.dan]) {
        if is_crash { laptop.crash() } else { laptop.quit()? }
    }
    change(home)?;
    home.neighbor.start(&[])?;
    home.ann.start(&[])?;
    let mut returning = home.friends.iter_mut().zip(were_on).filter(|(_, was_on)| *was_on);
    returning.try_for_each(|(friend, _)| friend.start(&["--rejoin"]))
}
