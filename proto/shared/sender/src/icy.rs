//! Takes the titles out of a station's stream.
//!
//! A server that is asked with `Icy-MetaData: 1` states an interval in `icy-metaint`. After each
//! interval of sound it sends a length byte, and 16 times as many bytes of text, such as
//! `StreamTitle='Artist - Song';`. The text has no escapes and no stated encoding: Icecast sends
//! Latin-1 for MP3, and other servers send UTF-8.

use std::io::{self, Read};
use std::num::NonZeroUsize;

use jam_media::TextDecoder;

const TITLE_START: &str = "StreamTitle='";
/// The length byte counts blocks of this size.
pub(crate) const BLOCK_BYTES: usize = 16;

/// Reads a stream's sound, and reports each title on the way.
pub struct Icy<R, F> {
    stream: R,
    interval: NonZeroUsize,
    /// The bytes of sound before the next text.
    left: usize,
    /// It has seen the titles so far.
    decoder: TextDecoder,
    last_text: Vec<u8>,
    on_title: F,
}

impl<R: Read, F: FnMut(&str)> Icy<R, F> {
    /// `interval` is the value of `icy-metaint`.
    pub fn new(stream: R, interval: NonZeroUsize, on_title: F) -> Self {
        Self {
            stream,
            interval,
            left: interval.get(),
            decoder: TextDecoder::default(),
            last_text: Vec::new(),
            on_title,
        }
    }

    fn read_text(&mut self) -> io::Result<()> {
        let mut length = [0];
        self.stream.read_exact(&mut length)?;
        let mut text = vec![0; BLOCK_BYTES * usize::from(length[0])];
        self.stream.read_exact(&mut text)?;

        let unpadded = text.split(|byte| *byte == 0).next().unwrap_or_default();
        // Some servers repeat the title in every block, which is no further evidence.
        if !unpadded.is_empty() && unpadded != self.last_text {
            self.decoder.add(unpadded);
            unpadded.clone_into(&mut self.last_text);
        }

        if let Some(title) = title_in(&self.decoder.decode(unpadded)) {
            (self.on_title)(title);
        }
        Ok(())
    }
}

impl<R: Read, F: FnMut(&str)> Read for Icy<R, F> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.left == 0 {
            match self.read_text() {
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(0),
                read => read?,
            }
            self.left = self.interval.get();
        }

        let wanted = buffer.len().min(self.left);
        let count = self.stream.read(&mut buffer[..wanted])?;
        self.left -= count;
        Ok(count)
    }
}

/// Extracts the title. It may contain `';`, so it ends only where another field or the end of the
/// text follows.
fn title_in(text: &str) -> Option<&str> {
    let (_, rest) = text.split_once(TITLE_START)?;
    let is_name = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    let is_end = |at: &usize| {
        let after = rest[at + 2..].trim_start();
        after.is_empty() || after.split_once('=').is_some_and(|(name, _)| is_name(name))
    };

    let end = rest.match_indices("';").map(|(at, _)| at).find(is_end);
    Some(end.map_or(rest.trim_end_matches('\''), |end| &rest[..end]))
}

#[cfg(test)]
pub(crate) mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    /// Puts the texts after the first intervals, and an empty one after each further interval.
    pub(crate) fn interleave(sound: &[u8], interval: usize, texts: &[&[u8]]) -> Vec<u8> {
        let mut stream = Vec::new();
        for (n, piece) in sound.chunks(interval).enumerate() {
            stream.extend_from_slice(piece);
            if piece.len() == interval {
                let mut text = texts.get(n).copied().unwrap_or_default().to_vec();
                text.resize(text.len().next_multiple_of(16), 0);
                stream.push((text.len() / 16) as u8);
                stream.extend(text);
            }
        }
        stream
    }

    fn split(stream: &[u8], interval: usize) -> (Vec<u8>, Vec<String>) {
        let interval = NonZeroUsize::new(interval).expect("it is positive");
        let mut titles = Vec::new();
        let mut sound = Vec::new();
        Icy::new(stream, interval, |title: &str| titles.push(title.to_owned()))
            .read_to_end(&mut sound)
            .expect("a slice can be read");
        (sound, titles)
    }

    #[test]
    fn titles_are_read_as_servers_write_them() {
        let texts: [&[u8]; 6] = [
            // These two are from Icecast 2.4.4.
            b"StreamTitle='';",
            b"StreamTitle='Bj\xf6rk - It's; x';",
            "StreamTitle='Björk';StreamUrl='http://example.org/?a=b';".as_bytes(),
            b"StreamTitle='Rockin'; Rollin'';adw_ad='true';",
            b"StreamUrl='';",
            b"StreamTitle='Cut off",
        ];
        let (_, titles) = split(&interleave(&[1; 60], 10, &texts), 10);
        assert_eq!(titles, ["", "Björk - It's; x", "Björk", "Rockin'; Rollin'", "Cut off"]);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn sound_and_title_are_read_back(
            sound in prop::collection::vec(any::<u8>(), 50..400),
            interval in 1..50usize,
            title in "[a-zé风 ';<>&-]{0,40}",
        ) {
            let text = format!("StreamTitle='{title}';");
            let stream = interleave(&sound, interval, &[text.as_bytes()]);
            prop_assert_eq!(split(&stream, interval), (sound, vec![title]));
        }

        #[test]
        fn any_bytes_are_read_to_their_end(
            stream in prop::collection::vec(prop_oneof![0..3u8, any::<u8>()], 0..400),
            interval in 1..50usize,
        ) {
            prop_assert!(split(&stream, interval).0.len() <= stream.len());
        }
    }
}
