//! Fetches a server's information on artists. If the server lacks one of these methods, the result
//! is empty.

use serde_json::Value;

use super::answer::{id, list, text};
use super::{Client, Error};

/// Bounds the work on a biography's markup.
const BIOGRAPHY_CHARS_MAX: usize = 100_000;
const STOCK_IMAGE_BYTES_MAX: usize = 1 << 20;

/// An artist of a song.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Artist {
    /// The server's id.
    pub id: String,
    /// The artist's name on the server.
    pub name: String,
}

impl Client {
    /// The artists of a song and of its album, as far as the server has ids for them.
    pub async fn artists_of_song(&self, song: &str) -> Result<Vec<Artist>, Error> {
        let song = self.fetch_if_known("getSong", song, "song").await?;
        Ok(artists(&song))
    }

    /// The id of an artist's picture, for [`Self::cover`]. A stock image does not count.
    pub async fn artist_cover(&self, artist: &str) -> Result<Option<String>, Error> {
        let artist = self.fetch_if_known("getArtist", artist, "artist").await?;
        let Some(cover) = id(&artist["coverArt"]) else { return Ok(None) };
        if is_navidromes(&cover) && self.is_stock_image(&cover).await? {
            return Ok(None);
        }
        Ok(Some(cover))
    }

    /// Navidrome answers for an artist without a picture with a stock image. It scales every
    /// picture to the size that is asked for, except that one.
    async fn is_stock_image(&self, cover: &str) -> Result<bool, Error> {
        let small = self.thumbnail(cover, "16").await?;
        Ok(small.is_some() && small == self.thumbnail(cover, "32").await?)
    }

    async fn thumbnail(&self, cover: &str, size: &str) -> Result<Option<Vec<u8>>, Error> {
        match self.binary("getCoverArt", &[("id", cover), ("size", size)]).await {
            // One that is too large for a stock image, or breaks off, proves nothing.
            Ok(body) => Ok(body.collect(STOCK_IMAGE_BYTES_MAX).await.ok()),
            Err(error) if error.is_refusal() => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// An artist's biography as the server wrote it, which may be HTML. It is empty if there is
    /// none.
    pub async fn biography(&self, artist: &str) -> Result<String, Error> {
        let info = self.fetch_if_known("getArtistInfo2", artist, "artistInfo2").await?;
        let biography = info["biography"].as_str().unwrap_or_default();
        Ok(biography.chars().take(BIOGRAPHY_CHARS_MAX).collect())
    }

    /// Fetches the record with this id. Returns null if the server lacks the record or the method.
    async fn fetch_if_known(&self, method: &str, id: &str, member: &str) -> Result<Value, Error> {
        match self.fetch(method, &[("id", id)], member).await {
            Err(error) if error.is_refusal() => Ok(Value::Null),
            answer => answer,
        }
    }
}

/// Whether the id of an artist's picture has Navidrome's form, `ar-ID_TIME`. Other servers may
/// scale no picture at all.
fn is_navidromes(cover: &str) -> bool {
    cover.starts_with("ar-") && cover.contains('_')
}

fn artists(song: &Value) -> Vec<Artist> {
    let read = |key: &Value, name: &Value| Some(Artist { id: id(key)?, name: text(name) });
    let listed = list(&song["albumArtists"]).iter().chain(list(&song["artists"]));
    let listed = listed.filter_map(|artist| read(&artist["id"], &artist["name"]));
    listed.chain(read(&song["artistId"], &song["artist"])).collect()
}

#[cfg(test)]
mod tests {
    use std::io::{self, BufRead, BufReader, Write};
    use std::net::{TcpListener, TcpStream};
    use std::thread;

    use serde_json::json;

    use super::super::Account;
    use super::*;

    /// An artist's picture has the artist's id. Only those named `scaled` depend on the size.
    fn answer(mut stream: &TcpStream) -> io::Result<()> {
        let mut head = String::new();
        let mut reader = BufReader::new(stream);
        while reader.read_line(&mut head)? > "\r\n".len() {}
        let parameter = |name: &str| {
            let mut words = head.split(['?', '&', ' ']);
            words.find_map(|word| word.strip_prefix(name)).unwrap_or_default()
        };

        let id = parameter("id=");
        let is_picture = head.contains("getCoverArt");
        let kind = if is_picture { "image/png" } else { "application/json" };
        let body = if !is_picture {
            json!({"subsonic-response": {"status": "ok", "artist": {"coverArt": id}}}).to_string()
        } else if id.contains("scaled") {
            format!("PNG of size {}", parameter("size="))
        } else {
            "PNG of one size".to_owned()
        };

        let length = body.len();
        write!(
            stream,
            "HTTP/1.0 200 OK\r\nContent-Type: {kind}\r\nContent-Length: {length}\r\n\r\n{body}"
        )
    }

    #[tokio::test]
    #[allow(clippy::disallowed_methods, reason = "the mock server needs a thread of its own")]
    async fn navidromes_stock_image_is_no_picture_of_an_artist() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let url = format!("http://ann@{}", listener.local_addr().expect("an address"));
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                answer(&stream).expect("the client reads the answer");
            }
        });
        let client = Client::new(Account::new(&url, None, "secret".to_owned()).expect("valid"), 1);

        for (id, is_kept) in [("ar-stock_0", false), ("ar-scaled_0", true), ("other", true)] {
            let cover = client.artist_cover(id).await.expect(id);
            assert_eq!(cover.as_deref(), is_kept.then_some(id));
        }
    }
}
