//! Encrypted files that can be appended to and read at any position.
//!
//! A file is a run of chunks under ChaCha20-Poly1305. Each has a random nonce, so rewriting one
//! never reuses a nonce. Each is bound to its file's name and its index.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::Arc;

use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, MAX_TAG_LEN, NONCE_LEN, Nonce, UnboundKey};

pub(super) const CHUNK_BYTES: u64 = 64 << 10;
const OVERHEAD_BYTES: u64 = (NONCE_LEN + MAX_TAG_LEN) as u64;

/// A device key.
#[derive(Clone)]
pub(super) struct Key(Arc<LessSafeKey>);

impl Key {
    pub fn new(bytes: &[u8]) -> io::Result<Self> {
        let key = UnboundKey::new(&CHACHA20_POLY1305, bytes).map_err(|_| damaged())?;
        Ok(Self(Arc::new(LessSafeKey::new(key))))
    }

    pub fn seal(&self, label: &str, plain: &[u8]) -> io::Result<Vec<u8>> {
        let nonce = rand::random::<[u8; NONCE_LEN]>();
        let mut bytes = plain.to_vec();
        self.0
            .seal_in_place_append_tag(
                Nonce::assume_unique_for_key(nonce),
                Aad::from(label),
                &mut bytes,
            )
            .map_err(|_| io::Error::other("the file is too large to encrypt"))?;
        Ok([&nonce[..], &bytes[..]].concat())
    }

    pub fn open(&self, label: &str, sealed: &mut [u8]) -> io::Result<Vec<u8>> {
        let (nonce, rest) = sealed.split_first_chunk_mut::<NONCE_LEN>().ok_or_else(damaged)?;
        let plain =
            self.0.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(label), rest);
        plain.map(|plain| plain.to_vec()).map_err(|_| damaged())
    }
}

/// The size of the file that holds so many bytes.
pub(super) fn stored_bytes(bytes: u64) -> u64 {
    bytes + bytes.div_ceil(CHUNK_BYTES) * OVERHEAD_BYTES
}

/// Decrypts a file as it is read. A damaged chunk is an error of the kind `InvalidData`.
pub(super) struct Reader {
    file: File,
    key: Key,
    name: String,
    bytes: u64,
    position: u64,
    index: Option<u64>,
    chunk: Vec<u8>,
}

impl Reader {
    /// `bytes` is the length of the whole decrypted contents.
    pub fn open(path: &Path, key: Key, name: &str, bytes: u64) -> io::Result<Self> {
        let file = File::open(path)?;
        let name = name.to_owned();
        Ok(Self { file, key, name, bytes, position: 0, index: None, chunk: Vec::new() })
    }

    /// How many bytes come before the first chunk that is missing or damaged.
    pub fn intact_bytes(mut self) -> u64 {
        let chunks = 0..self.bytes.div_ceil(CHUNK_BYTES);
        let intact = chunks.take_while(|index| self.load(*index).is_ok()).count();
        self.bytes.min(intact as u64 * CHUNK_BYTES)
    }

    fn load(&mut self, index: u64) -> io::Result<()> {
        if self.index != Some(index) {
            let start = index * CHUNK_BYTES;
            let mut sealed = vec![0; stored_bytes(CHUNK_BYTES.min(self.bytes - start)) as usize];
            self.file.seek(SeekFrom::Start(stored_bytes(start)))?;
            self.file.read_exact(&mut sealed)?;
            self.chunk = self.key.open(&label(&self.name, index), &mut sealed)?;
            self.index = Some(index);
        }
        Ok(())
    }
}

impl Read for Reader {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        if self.position >= self.bytes {
            return Ok(0);
        }
        self.load(self.position / CHUNK_BYTES)?;
        let mut rest = &self.chunk[(self.position % CHUNK_BYTES) as usize..];
        let count = rest.read(out)?;
        self.position += count as u64;
        Ok(count)
    }
}

impl Seek for Reader {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(by) => self.bytes.checked_add_signed(by),
            SeekFrom::Current(by) => self.position.checked_add_signed(by),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}

/// Encrypts bytes as they come. Only whole chunks are written until [`Self::finish`].
pub(super) struct Writer {
    file: File,
    key: Key,
    name: String,
    index: u64,
    pending: Vec<u8>,
}

impl Writer {
    /// Keeps the first `from` bytes, which must be whole chunks.
    pub fn open(path: &Path, key: Key, name: &str, from: u64) -> io::Result<Self> {
        let file = File::options().create(true).write(true).truncate(false).open(path)?;
        file.set_len(stored_bytes(from))?;
        Ok(Self {
            file,
            key,
            name: name.to_owned(),
            index: from / CHUNK_BYTES,
            pending: Vec::new(),
        })
    }

    /// How many bytes it has taken, with those that were kept.
    pub fn position(&self) -> u64 {
        self.index * CHUNK_BYTES + self.pending.len() as u64
    }

    pub fn push(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.pending.extend_from_slice(bytes);
        while self.pending.len() >= CHUNK_BYTES as usize {
            self.write_chunk(CHUNK_BYTES as usize)?;
        }
        Ok(())
    }

    pub fn finish(mut self) -> io::Result<()> {
        if !self.pending.is_empty() {
            self.write_chunk(self.pending.len())?;
        }
        self.file.sync_all()
    }

    fn write_chunk(&mut self, count: usize) -> io::Result<()> {
        let sealed = self.key.seal(&label(&self.name, self.index), &self.pending[..count])?;
        self.file.seek(SeekFrom::Start(stored_bytes(self.index * CHUNK_BYTES)))?;
        self.file.write_all(&sealed)?;
        self.pending.drain(..count);
        self.index += 1;
        Ok(())
    }
}

fn label(name: &str, index: u64) -> String {
    format!("{name}:{index}")
}

fn damaged() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "a file is damaged, or is from another device")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_resumes_after_damage_and_reads_at_any_position() -> io::Result<()> {
        let folder = tempfile::tempdir()?;
        let path = folder.path().join("song");
        let key = Key::new(&[7; 32])?;
        for bytes in [1, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1, 5 * CHUNK_BYTES + 77] {
            let mut plain = vec![0; bytes as usize];
            blake3::Hasher::new().finalize_xof().fill(&mut plain);
            let write = |from: u64| -> io::Result<()> {
                let mut writer = Writer::open(&path, key.clone(), "song", from)?;
                plain[from as usize..].chunks(9_999).try_for_each(|part| writer.push(part))?;
                writer.finish()
            };
            let open = |name: &str| Reader::open(&path, key.clone(), name, bytes);

            write(0)?;
            assert_eq!((open("song")?.intact_bytes(), open("other")?.intact_bytes()), (bytes, 0));

            for position in [0, bytes / 3, bytes - 1] {
                let mut stored = std::fs::read(&path)?;
                let chunk = position - position % CHUNK_BYTES;
                stored[stored_bytes(position) as usize] ^= 1;
                std::fs::write(&path, stored)?;
                assert_eq!(open("song")?.intact_bytes(), chunk);

                write(chunk)?;
                let mut reader = open("song")?;
                let mut rest = Vec::new();
                reader.seek(SeekFrom::Start(position))?;
                reader.read_to_end(&mut rest)?;
                assert!(rest[..] == plain[position as usize..], "{position} of {bytes}");
            }
        }
        Ok(())
    }
}
