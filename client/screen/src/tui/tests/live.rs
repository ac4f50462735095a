//! Tests of the screen and its keys while live sound replaces the current song.

use super::Scene;
use crate::live_room::{STREAM, start_station};
use crate::tui::action::Control;
use crate::tui::desktop::Request;

fn with_station() -> Scene {
    let mut scene = Scene::new(&["Waiting"]);
    let started = start_station(&mut scene.room);
    scene.deliver(started);
    scene.model.live_details.title = "Tide".to_owned();
    scene
}

#[test]
fn live_sound_is_shown_in_place_of_the_song_that_waits() {
    let mut scene = with_station();
    let screen = scene.screen(80, 24);
    for words in ["▶ Radio One — Tide", "live, started by bob", "after the live sound: "] {
        assert!(screen.contains(words), "{words}: {screen}");
    }
    assert!(scene.model.title().starts_with("▶ Radio One — Tide"));

    let desktop = scene.model.desktop_state();
    assert!(desktop.is_playing && desktop.may_skip && !desktop.may_seek);
    let caption = desktop.caption.expect("there is a sound");
    assert_eq!((caption.id, caption.title.as_str(), caption.length), (STREAM, "Tide", None));
}

#[test]
fn pause_and_skip_act_on_live_sound() {
    let mut scene = with_station();
    for is_sounding in [false, true] {
        scene.model.handle_desktop_request(Request::Control(Control::Toggle));
        assert_eq!(scene.settle(), 1);
        assert_eq!(scene.room.is_sounding(), is_sounding);
    }

    scene.model.handle_desktop_request(Request::Control(Control::Skip));
    assert_eq!(scene.settle(), 1);
    assert!(scene.room.live().is_none());
    assert_eq!(scene.queue(), "Waiting");
}
