//! The events in a household's life, and the commands that its people type for each.

use std::fs;

use anyhow::Result;

use super::home::Home;
use super::laptop::field;
use super::steps::{Stop, join, remove, while_off};
use super::{outage, refounding, visits};
use crate::history::seed::Stream;

/// Longer than a guest's access lasts.
const DAYS_AWAY: u32 = 120;
/// Ann's bit in a set of machines, after those of Bob and Cat.
const ANN_BIT: usize = 2;
/// The number of non-empty sets of these three machines.
const MACHINE_SETS: u64 = 7;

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
    Recover,
    Restore,
    RestoreAtDans,
    DanVisits,
    AnnVisits,
    BobVisits,
    Months,
    /// A guest plays on through it.
    ShortOutage,
    LongOutage,
}

impl Event {
    /// Every kind of event in a random order. Those that go wrong only the second time come twice.
    pub fn shuffled(draws: &mut Stream) -> Vec<Self> {
        let mut events = [Self::Recover, Self::Restore, Self::Quit, Self::Crash].repeat(2);
        events.extend([Self::Join, Self::Kick, Self::Remove, Self::Rename, Self::NewAddresses]);
        events.extend([Self::Reset, Self::Months, Self::ShortOutage, Self::LongOutage]);
        events.extend([Self::RestoreAtDans, Self::DanVisits, Self::AnnVisits, Self::BobVisits]);
        events.sort_by_cached_key(|_| draws.draw());
        events
    }

    /// Performs the event, and returns a description of what happened.
    pub fn perform(self, home: &mut Home, draws: &mut Stream) -> Result<String> {
        let friend = draws.below(2) as usize;
        let machines = 1 + draws.below(MACHINE_SETS);
        let name = home.friends[friend].name;

        match self {
            Self::Join => {
                join(home, friend)?;
                join(home, 1 - friend)?;
                Ok("bob and cat are here".to_owned())
            }
            Self::Quit => stop(home, machines, Stop::Quit),
            Self::Crash => stop(home, machines, Stop::Crash),
            Self::Kick => {
                join(home, friend)?;
                let account = account_of(home, friend)?;
                home.ann.jam(&["kick", &account])?;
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
                while_off(home, Stop::Crash, Home::assign_addresses)?;
                Ok("all addresses change in a power cut".to_owned())
            }
            Self::Reset => {
                let token = "--token-file=.local/share/jam/host/node/admin-token";
                home.ann.jam(&[token, "people", "reset", "ann"])?;
                Ok("ann's password is reset".to_owned())
            }

            Self::Recover => refounding::recover(home, draws),
            Self::Restore => refounding::restore(home, draws),
            Self::RestoreAtDans => refounding::restore_at_dans(home),
            Self::DanVisits => visits::dan_at_anns(home, draws),
            Self::AnnVisits => visits::ann_at_dans(home, draws),
            Self::BobVisits => visits::bob_at_dans(home),

            Self::ShortOutage => outage::with_listener(home, draws),
            Self::LongOutage => outage::without_listener(home, draws),
            Self::Months => {
                while_off(home, Stop::Quit, |home| {
                    for laptop in home.laptops() {
                        laptop.days_ahead += DAYS_AWAY;
                    }
                    Ok(())
                })?;
                Ok(format!("{DAYS_AWAY} days pass"))
            }
        }
    }
}

/// The name of a friend's account. A machine that joins again may get a different one.
fn account_of(home: &Home, friend: usize) -> Result<String> {
    field(&home.friends[friend].jam(&["whoami"])?, "name")
}

/// Quits or crashes those of `machines` that run, or else Ann's. `machines` has one bit each for
/// Bob, Cat and Ann. Ann starts hers again.
fn stop(home: &mut Home, machines: u64, how: Stop) -> Result<String> {
    let mut names = Vec::new();
    for (bit, laptop) in home.friends.iter_mut().chain([&mut home.ann]).enumerate() {
        let is_chosen = (machines >> bit) & 1 == 1;
        let is_last_chance = bit == ANN_BIT && names.is_empty();
        if laptop.is_on() && (is_chosen || is_last_chance) {
            names.push(laptop.name);
            how.apply(laptop)?;
        }
    }

    if !home.ann.is_on() {
        home.ann.start(&[])?;
    }
    Ok(format!("{} of {}", if how == Stop::Crash { "crash" } else { "quit" }, names.join(", ")))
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
