//! Books and their chapters on the full screen.

use std::process::Command;

use anyhow::{Result, ensure};

use super::party::{Party, in_order};

#[test]
fn a_book_is_found_queued_and_sought_by_chapter() -> Result<()> {
    let party = Party::start(1)?;
    let tags = ";FFMETADATA1\n[CHAPTER]\nTIMEBASE=1/1\nSTART=0\nEND=10\ntitle=Dawn\n\
        [CHAPTER]\nTIMEBASE=1/1\nSTART=10\nEND=20\ntitle=Dusk\n";
    std::fs::write(party.path("tags"), tags)?;
    let words = "-nostdin -v error -f lavfi -i sine=d=20:r=16000 -i tags Emma.m4b".split(' ');
    ensure!(Command::new("ffmpeg").current_dir(party.path("")).args(words).status()?.success());
    let mut ann = party.join("ann", &[])?;
    ann.press(":podcast add Emma.m4b\r")?;
    ann.shows("unplayed")?;
    ann.press("4")?;
    ann.shows("Podcasts and books/")?;
    ann.press("G\r")?;
    ann.wait_for("the shows", |text| in_order(text, &["Continue listening/", "Emma/"]))?;
    ann.shows("1 part, 1 to hear")?;
    ann.press("j\r\r")?;
    party.wait_for_queue(&["Emma"])?;
    ann.press("1")?;
    ann.shows("1/2 Dawn")?;
    ann.press("]")?;
    ann.shows("2/2 Dusk")?;
    ann.press("N")?;
    ann.wait_for("the notes", |text| in_order(text, &["at 0:10", "Dawn", "Dusk"]))?;
    Ok(())
}
