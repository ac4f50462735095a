//! Songs for the tests to play.

/// A WAV file of ten seconds. `period` is in samples.
pub fn square_wave(period: usize) -> Vec<u8> {
    let samples = (0..80_000).map(|at| if at % period < period / 2 { 4000_i16 } else { -4000 });
    let mut bytes = b"RIFF".to_vec();
    bytes.extend(160_036_u32.to_le_bytes());
    bytes.extend(b"WAVEfmt ");
    // Mono PCM of 16 bits at 8 kHz.
    bytes
        .extend([16_u32, 0x1_0001, 8000, 16_000, 0x10_0002].into_iter().flat_map(u32::to_le_bytes));
    bytes.extend(b"data");
    bytes.extend(160_000_u32.to_le_bytes());
    bytes.extend(samples.flat_map(i16::to_le_bytes));
    bytes
}

/// A WAV file that is cheap to make at any length: 8 bits at 8 kHz. `period` is in samples.
pub fn sawtooth([title, artist, genre]: [&str; 3], secs: u32, period: u32) -> Vec<u8> {
    const RATE: u32 = 8_000;

    let mut info = b"INFO".to_vec();
    for (id, text) in [("INAM", title), ("IART", artist), ("IGNR", genre)] {
        info.extend(chunk(id, format!("{text}\0").as_bytes()));
    }

    let tooth = Vec::from_iter((0..period).map(|frame| (112 + frame * 32 / period) as u8));
    let mut sound = tooth.repeat((RATE * secs / period) as usize);
    // Each song gets a fingerprint of its own.
    sound[..title.len()].copy_from_slice(title.as_bytes());

    let format = [[1, 0, 1, 0], RATE.to_le_bytes(), RATE.to_le_bytes(), [1, 0, 8, 0]].concat();
    let parts =
        [b"WAVE".to_vec(), chunk("fmt ", &format), chunk("LIST", &info), chunk("data", &sound)];
    chunk("RIFF", &parts.concat())
}

fn chunk(id: &str, body: &[u8]) -> Vec<u8> {
    let size = (body.len() as u32).to_le_bytes();
    [id.as_bytes(), &size, body, &[0][..body.len() % 2]].concat()
}

/// A cue sheet for `Night.wav`, from the title of each track and the second at which it starts.
pub fn sheet(tracks: &[(&str, u32)]) -> Vec<u8> {
    let mut text = "PERFORMER Owls\nTITLE Night\nFILE Night.wav WAVE\n".to_owned();
    for (number, (title, secs)) in (1..).zip(tracks) {
        text += &format!("TRACK {number} AUDIO\nTITLE {title}\nINDEX 01 00:{secs}:00\n");
    }
    text.into_bytes()
}
