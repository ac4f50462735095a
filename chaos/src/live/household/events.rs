//! What happens to a household, and what its people type then.

use std::fs;

use anyhow::{Result, ensure};

use super::home::Home;
use super::laptop::{eventually, field};
use super::outage;
use crate::history::seed::Stream;

/// More than a guest's access lasts.
const DAYS_AWAY: u32 = 120;

#[derive(Clone, Copy, Debug)]
pub(super) enum Event {
    Join,
    Quit,
    Crash,
    Kick,
    Remove,
    Rename,
    NewAddresses,
    Reset,
    Restore,
    Months,
    /// A guest plays on through it.
    ShortOutage,
    LongOutage,
}

impl Event {
    /// Every kind, and the commonest ones several times.
    pub fn shuffled(draws: &mut Stream) -> Vec<Self> {
        let mut events = [Self::Join, Self::Join, Self::Quit, Self::Crash].repeat(2);
        events.extend([Self::Kick, Self::Remove, Self::Rename, Self::NewAddresses]);
        events.extend([Self::Reset, Self::Restore, Self::Months]);
        events.extend([Self::ShortOutage, Self::LongOutage]);
        events.sort_by_cached_key(|_| draws.draw());
        events
    }

    /// Returns what happened, in words.
    pub fn happen(self, home: &mut Home, draws: &mut Stream) -> Result<String> {
        let (friend, machines) = (draws.below(2) as usize, 1 + draws.below(7));
        let name = home.friends[friend].name;
        match self {
            Self::Join => {
                join(home, friend)?;
                join(home, 1 - friend)?;
                Ok("bob and cat are here".to_owned())
            }
            Self::Quit => stop(home, machines, false),
            Self::Crash => stop(home, machines, true),
            Self::Kick => {
                join(home, friend)?;
                home.ann.jam(&["kick", &account_of(home, friend)?])?;
                home.friends[friend].is_kicked = true;
                Ok(format!("{name} is kicked"))
            }
            Self::Remove => remove(home, friend).map(|()| format!("{name}'s machine is removed")),
            Self::Rename => rename(home),
            Self::NewAddresses if draws.one_in(2) => {
                home.assign_addresses()?;
                Ok("all addresses change during the party".to_owned())
            }
            Self::NewAddresses => {
                while_off(home, true, Home::assign_addresses)?;
                Ok("all addresses change in a power cut".to_owned())
            }
            Self::Reset => {
                let token = "--token-file=.local/share/jam/host/node/admin-token";
                home.ann.jam(&[token, "people", "reset", "ann"])?;
                Ok("ann's password is reset".to_owned())
            }
            Self::Restore => restore(home),
            Self::ShortOutage => outage::with_listener(home, draws),
            Self::LongOutage => outage::without_listener(home, draws),
            Self::Months => {
                while_off(home, false, |home| {
                    home.laptops().for_each(|laptop| laptop.days_ahead += DAYS_AWAY);
                    Ok(())
                })?;
                Ok(format!("{DAYS_AWAY} days pass"))
            }
        }
    }
}

fn join(home: &mut Home, friend: usize) -> Result<()> {
    let laptop = &mut home.friends[friend];
    if !laptop.is_member {
        laptop.start(&["--join", &field(&home.ann.jam(&["cluster", "invite"])?, "token")?])?;
        laptop.is_member = true;
    } else if !laptop.is_on() {
        laptop.start(&["--rejoin"])?;
    }
    eventually(|| match laptop.is_kicked && !laptop.notice(&["not_playing"]).is_null() {
        true => Ok(()),
        false => field(&laptop.printed(), "link").map(drop),
    })?;
    if home.friends.iter().all(|friend| friend.is_on()) {
        eventually(|| {
            let notice = home.ann.notice(&["survival"]);
            ensure!(notice["survives"] == true, "three machines give no failover: {notice}");
            Ok(())
        })?;
    }
    Ok(())
}

/// A machine that joins again may get another account name.
fn account_of(home: &Home, friend: usize) -> Result<String> {
    field(&home.friends[friend].jam(&["whoami"])?, "name")
}

/// `machines` has one bit each for Bob, Cat and Ann. Ann starts hers again.
fn stop(home: &mut Home, machines: u64, is_crash: bool) -> Result<String> {
    let mut names = Vec::new();
    for (bit, laptop) in home.friends.iter_mut().chain([&mut home.ann]).enumerate() {
        let is_last_chance = bit == 2 && names.is_empty();
        if laptop.is_on() && (machines >> bit & 1 == 1 || is_last_chance) {
            names.push(laptop.name);
            if is_crash { laptop.crash() } else { laptop.quit()? }
        }
    }
    if !home.ann.is_on() {
        home.ann.start(&[])?;
    }
    Ok(format!("{} of {}", if is_crash { "crash" } else { "quit" }, names.join(", ")))
}

fn remove(home: &mut Home, friend: usize) -> Result<()> {
    if !home.friends[friend].is_member {
        join(home, friend)?;
    }
    let words = ["cluster", "remove", home.friends[friend].name];
    if let Err(refusal) = home.ann.jam(&words) {
        // A machine that crashed keeps its vote, so the removal would end the quorum.
        let other = &home.friends[1 - friend];
        let is_advised = refusal.to_string().contains("start the others first");
        ensure!(is_advised && other.is_member && !other.is_on(), "{refusal}");
        join(home, 1 - friend)?;
        home.ann.jam(&words)?;
    }
    let laptop = &mut home.friends[friend];
    laptop.is_member = false;
    laptop.quit()
}

fn rename(home: &mut Home) -> Result<String> {
    home.ann.quit()?;
    for folder in &mut home.folders {
        let old = home.ann.home.join(&*folder);
        folder.insert_str(0, "My ");
        fs::rename(old, home.ann.home.join(folder))?;
    }
    home.host(&[])?;
    Ok("both music folders are renamed".to_owned())
}

/// The backup has no songs, and only the music folders move to the new computer.
fn restore(home: &mut Home) -> Result<String> {
    home.ann.jam(&["cluster", "backup", "../saved.jam"])?;
    home.ann.crash();
    home.part_from_friends();
    let old = std::mem::replace(&mut home.ann.home, home.dir.join("ann-new"));
    fs::create_dir(&home.ann.home)?;
    for folder in &home.folders {
        fs::rename(old.join(folder), home.ann.home.join(folder))?;
    }
    home.host(&["--restore", "../saved.jam"])?;
    Ok("ann restores a backup on a new computer".to_owned())
}

/// Stops all machines, makes a change, and starts those that ran.
pub(super) fn while_off(
    home: &mut Home,
    is_crash: bool,
    change: impl FnOnce(&mut Home) -> Result<()>,
) -> Result<()> {
    let were_on = home.friends.each_ref().map(|friend| friend.is_on());
    for laptop in home.friends.iter_mut().chain([&mut home.ann]) {
        if is_crash { laptop.crash() } else { laptop.quit()? }
    }
    change(home)?;
    home.ann.start(&[])?;
    let mut returning = home.friends.iter_mut().zip(were_on).filter(|(_, was_on)| *was_on);
    returning.try_for_each(|(friend, _)| friend.start(&["--rejoin"]))
}
