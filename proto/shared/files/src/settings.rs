//! Small text files that people write by hand or paste into: settings, tokens and invites.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

const BYTES_MAX: u64 = 1 << 20;

/// Reads such a file as UTF-8, or as its byte order mark says. The mark is removed.
///
/// # Errors
/// If it can't be read, is in another encoding, or has more than 1 MiB.
pub fn read(path: &Path) -> io::Result<String> {
    let invalid = |why: &str| io::Error::new(io::ErrorKind::InvalidData, why);

    let mut bytes = Vec::new();
    let length = File::open(path)?.take(BYTES_MAX + 1).read_to_end(&mut bytes)?;
    if length as u64 > BYTES_MAX {
        return Err(invalid("it is larger than 1 MiB, the limit; check that it is the right file"));
    }

    let is_utf16 = matches!(bytes[..], [0xff, 0xfe, ..] | [0xfe, 0xff, ..]);
    if !is_utf16 && std::str::from_utf8(&bytes).is_err() {
        return Err(invalid("it is not valid UTF-8"));
    }
    Ok(jam_media::decode_text(&bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn byte_order_marks_are_removed_and_endless_files_refused() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        for bytes in [&b"\xef\xbb\xbfab"[..], b"\xff\xfea\0b\0"] {
            std::fs::write(&file, bytes).expect("written");
            assert_eq!(read(file.path()).expect("text"), "ab");
        }
        assert!(read("/dev/zero".as_ref()).expect_err("endless").to_string().contains("1 MiB"));
    }
}
