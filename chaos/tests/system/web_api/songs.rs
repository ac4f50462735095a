//! Uploads, searches, and sound that the node decodes.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use jam_chaos::sound::alignment::read_song;
use serde_json::{Value, json};

use crate::web_api::site::{Guest, SONG, Site};

fn upload(site: &Site, guest: &Guest, bytes: &[u8]) -> Result<crate::web_api::site::Answer> {
    site.http(
        "POST /web/songs",
        &format!("{}Jam-File-Name: f%C3%BCr.wav\r\n", guest.bearer()),
        bytes,
    )
}

fn titles(site: &Site, guest: &Guest, words: &str) -> Result<Vec<Value>> {
    let found = site
        .post("/web/search", &guest.bearer(), &json!({"room": site.room, "words": words}))?
        .json()?;
    Ok(found["songs"]
        .as_array()
        .context("songs")?
        .iter()
        .map(|song| song["title"].clone())
        .collect())
}

#[test]
fn an_upload_is_hashed_by_the_node_and_visible_only_to_those_with_access() -> Result<()> {
    let site = Site::start(1, &[])?;
    let [sam, pat, lee] = [("Sam", "guest"), ("Pat", "guest"), ("Lee", "listener")]
        .map(|(name, role)| site.enter(name, role));
    let (sam, pat, lee, song) = (sam?, pat?, lee?, fs::read(SONG)?);
    let added = upload(&site, &sam, &song)?.json()?;
    assert_eq!(added, json!({"track": blake3::hash(&song).to_string(), "title": "Slow Tide"}));
    assert_eq!(
        (titles(&site, &sam, "TIDE jam")?, titles(&site, &sam, "tide x")?),
        (vec![json!("Slow Tide")], vec![])
    );

    let manifest = format!("GET /audio/{}/original/manifest.json", blake3::hash(&song));
    assert_eq!(
        (titles(&site, &pat, "")?.len(), site.http(&manifest, &pat.bearer(), b"")?.status),
        (0, 404)
    );
    assert_eq!(upload(&site, &pat, &song)?.json()?, added, "the cluster has it already");
    assert_eq!(site.http(&manifest, &pat.bearer(), b"")?.status, 200);

    assert_eq!(upload(&site, &lee, b"RIFF")?.status, 403);
    assert_eq!(upload(&site, &sam, b"no song")?.header("jam-error"), Some("unsupported_song"));
    Ok(())
}

#[test]
fn a_segment_is_decoded_once_to_its_exact_frames() -> Result<()> {
    let site = Site::start(1, &[])?;
    let (guest, track) =
        (site.enter("Sam", "listener")?, site.host("add", &[SONG])?["track"].clone());
    let base = format!("GET /audio/{}/original", track.as_str().context("a track")?);
    let manifest = site.http(&format!("{base}/manifest.json"), &guest.bearer(), b"")?.json()?;
    let segment = &manifest["segments"][2];
    let request = format!("{base}/2/{}/pcm", segment["hash"].as_str().context("a hash")?);
    let answers: Vec<_> = std::thread::scope(|threads| {
        let asking = [(); 8].map(|()| threads.spawn(|| site.http(&request, &guest.bearer(), b"")));
        asking.map(|thread| thread.join().expect("no panic")).into_iter().collect::<Result<_>>()
    })?;
    assert!(
        answers
            .iter()
            .all(|answer| answer.body == answers[0].body && answer.header("jam-receipt").is_some())
    );

    let [first, frames] =
        ["first_frame", "frames"].map(|key| segment[key].as_u64().unwrap_or(0) as usize);
    let (stereo, song) = (answers[0].body.as_chunks::<4>().0, read_song(Path::new(SONG))?.samples);
    assert_eq!(stereo.len(), frames);
    for ([a, b, c, d], due) in stereo.iter().zip(&song[first..]) {
        let mono = (f32::from(i16::from_le_bytes([*a, *b]))
            + f32::from(i16::from_le_bytes([*c, *d])))
            / 2.0;
        // A segment of Opus that is decoded by itself may be off by 0.005.
        assert!((mono - due).abs() < 164.0, "{mono} and {due}");
    }
    assert_eq!(site.http(&request, "", b"")?.status, 401);
    let metrics = site.http(
        "GET /metrics",
        &format!("Authorization: Bearer {}\r\n", site.admin_token()?),
        b"",
    )?;
    assert!(metrics.text().contains("jam_pcm_segments_total 1\n"));
    Ok(())
}
