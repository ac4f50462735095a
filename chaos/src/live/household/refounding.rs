//! Recoveries and restores. Each founds a new cluster, of which no other machine is a member.

use std::fs;

use anyhow::{Result, ensure};

use super::backups::BACKUPS;
use super::home::Home;
use super::laptop::{eventually, field};
use super::steps::{join, remove_machine};
use crate::history::seed::Stream;

/// Two of three voters vanish, and Ann recovers the party. She does so either while her old
/// `jam host` still runs, or after it has crashed too.
pub(super) fn recover(home: &mut Home, draws: &mut Stream) -> Result<String> {
    let keeps_logins = draws.one_in(2);
    let takes_over = draws.one_in(2);

    join(home, 0)?;
    join(home, 1)?;
    home.part_from_friends();
    if takes_over {
        eventually(|| {
            let notice = home.ann.notice(&["no_quorum", "quorum"]);
            ensure!(notice["kind"] == "no_quorum", "ann is not told of the lost quorum");
            Ok(())
        })?;
    } else {
        home.ann.crash();
    }

    let mut flags = vec!["--recover", "--yes"];
    if keeps_logins {
        flags.push("--keep-logins");
    }
    home.ann.start(&flags)?;
    home.ann.wait_for_link()?;
    if keeps_logins {
        home.guest.jam(&["status"])?;
    } else {
        check_guest_is_logged_out(home)?;
    }

    let lost = if takes_over { "bob, cat" } else { "bob, cat, ann" };
    Ok(format!("crash of {lost}; ann types `jam host {}`", flags.join(" ")))
}

/// Ann restores a backup on a new computer. Only the music folders and the backup move there.
pub(super) fn restore(home: &mut Home, draws: &mut Stream) -> Result<String> {
    let step = home.step();
    let is_manual = draws.one_in(3);
    let backup = if is_manual {
        let file = format!("../saved-{step}.jam");
        home.ann.jam(&["cluster", "backup", &file, "--songs"])?;
        home.ann.crash();
        file
    } else {
        home.party.quit_with_backup(&mut home.ann)?;
        let folder = format!("../saved-{step}");
        fs::rename(home.ann.home.join(BACKUPS), home.ann.home.join(&folder))?;
        folder
    };

    home.part_from_friends();
    let neighbor = &mut home.neighbor;
    if neighbor.party.has_member(&home.ann) {
        remove_machine(&home.ann, &neighbor.dan, &mut neighbor.party)?;
    }

    let old = std::mem::replace(&mut home.ann.home, home.dir.join(format!("ann-new-{step}")));
    fs::create_dir(&home.ann.home)?;
    for folder in &home.folders {
        fs::rename(old.join(folder), home.ann.home.join(folder))?;
    }

    home.host(&["--restore", &backup])?;
    home.ann.wait_for_link()?;
    check_guest_is_logged_out(home)?;
    let kind = if is_manual { "a manual backup" } else { "her folder of backups" };
    Ok(format!("ann restores {kind} on a new computer"))
}

/// Dan restores his latest backup, which replaces the party on the same computer.
pub(super) fn restore_at_dans(home: &mut Home) -> Result<String> {
    let neighbor = &mut home.neighbor;
    neighbor.party.quit_with_backup(&mut neighbor.dan)?;
    neighbor.party.dismiss_all();
    neighbor.start(&["--restore", BACKUPS, "--yes"])?;
    Ok("dan restores his latest backup".to_owned())
}

/// Checks that the guest of the last check is no longer let in.
fn check_guest_is_logged_out(home: &mut Home) -> Result<()> {
    let room = field(&home.ann.printed(), "room")?;
    let status = home.guest.jam(&["status", "--room", &room]);
    let is_refused = status.as_ref().is_err_and(|error| error.to_string().contains("logged_out"));
    ensure!(is_refused, "a guest of the old cluster should be logged out: {status:?}");
    Ok(())
}
