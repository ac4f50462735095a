//! Text from users and headers: room codes, names, addresses, positions, outputs, peers and ranges.
#![no_main]

use jam_api::config::{ElectionMs, Peers};
use jam_api::services::http::{Range, parse_range, parse_track};
use jam_listener::options::SeekTo;
use jam_proto::ids::{RoomCode, check_room_name, check_user_name};
use jam_proto::time::Flicks;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|input: (&str, u64)| {
    let (text, total) = input;
    if let Ok(code) = RoomCode::parse(text) {
        assert_eq!(RoomCode::parse(code.as_str()), Ok(code));
    }
    for checked in [check_room_name(text), check_user_name(text)] {
        assert!(checked.is_err() || !text.trim().is_empty());
    }
    if let Ok(address) = jam_link::Address::parse(text) {
        let shown = address.to_string();
        assert_eq!(jam_link::Address::parse(&shown), Ok(address));
    }
    if let Ok(to) = text.parse::<SeekTo>() {
        assert!(to.from(Flicks::ZERO, Flicks::from_secs(60)) >= Flicks::ZERO);
    }
    let _ = jam_audio::OutputSpec::parse(text);
    let _ = text.parse::<Peers>();
    let _ = text.parse::<ElectionMs>();
    let _ = jam_media::title_from_file_name(text);
    let _ = jam_files::own::is_own_path(text.as_ref());
    let _ = jam_listener::print::text::pad(text, 20);
    if let Some(track) = parse_track(text) {
        assert_eq!(track.to_string(), text.to_ascii_lowercase());
    }
    if let Range::Part { first, end } = parse_range(text, total) {
        assert!(first < end && end <= total);
    }
});
