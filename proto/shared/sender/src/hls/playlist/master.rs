//! Chooses among the variants of a master playlist.

use super::{Variant, attribute};

/// Further variants and audio renditions are ignored.
const ENTRIES_MAX: usize = 64;
/// How many media playlists are worth trying. This allows for several qualities with backups.
const VARIANTS_MAX: usize = 12;
/// AAC-LC and MP3, by their names in RFC 6381.
const BUILT_IN_CODECS: [&str; 5] = ["mp4a.40.2", "mp4a.40.34", "mp4a.69", "mp4a.6b", "mp3"];
/// Both versions of HE-AAC.
const FFMPEG_CODECS: [&str; 2] = ["mp4a.40.5", "mp4a.40.29"];
const VIDEO_CODECS: [&str; 5] = ["avc", "hvc", "hev", "av01", "vp09"];

struct Ranked<'a> {
    rank: Rank,
    link: &'a str,
    bandwidth: u32,
}

/// The least is the most suitable.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    decoder: Decoder,
    has_video: bool,
    /// More bandwidth is better sound, unless it is spent on video.
    cost: i64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Decoder {
    BuiltIn,
    Ffmpeg,
    Missing,
}

/// Sound that is kept apart from its variant.
struct Rendition<'a> {
    group: Option<&'a str>,
    is_default: bool,
    /// `None` if the variant itself has this sound.
    link: Option<&'a str>,
}

/// The variants to try, in order. There are none in a media playlist.
pub(super) fn variants(lines: &[&str]) -> Vec<Variant> {
    let mut renditions: Vec<Rendition> =
        lines.iter().copied().filter_map(audio_rendition).take(ENTRIES_MAX).collect();
    renditions.sort_by_key(|rendition| !rendition.is_default);

    let mut variants = Vec::new();
    let mut pending = None;
    for line in lines.iter().copied() {
        if let Some(attributes) = line.strip_prefix("#EXT-X-STREAM-INF:") {
            pending = Some(attributes);
        } else if !line.starts_with('#') && variants.len() < ENTRIES_MAX {
            let Some(attributes) = pending.take() else { continue };
            variants.push(ranked(attributes, line, &renditions));
        }
    }
    variants.sort_by_key(|variant| variant.rank);

    let mut distinct: Vec<Variant> = Vec::new();
    for Ranked { link, bandwidth, .. } in variants {
        if distinct.len() < VARIANTS_MAX && !distinct.iter().any(|known| known.link == link) {
            distinct.push(Variant { link: link.to_owned(), bandwidth });
        }
    }
    distinct
}

fn audio_rendition(line: &str) -> Option<Rendition<'_>> {
    let attributes = line.strip_prefix("#EXT-X-MEDIA:")?;
    if attribute(attributes, "TYPE") != Some("AUDIO") {
        return None;
    }
    Some(Rendition {
        group: attribute(attributes, "GROUP-ID"),
        is_default: attribute(attributes, "DEFAULT") == Some("YES"),
        link: attribute(attributes, "URI"),
    })
}

fn ranked<'a>(attributes: &str, link: &'a str, renditions: &[Rendition<'a>]) -> Ranked<'a> {
    let group = attribute(attributes, "AUDIO");
    let rendition = renditions.iter().find(|rendition| group.is_some() && rendition.group == group);
    let sound_link = rendition.and_then(|rendition| rendition.link);

    let codecs = attribute(attributes, "CODECS").unwrap_or_default().to_ascii_lowercase();
    let has_any = |known: &[&str]| codecs.split(',').any(|codec| known.contains(&codec.trim()));
    let decoder = if codecs.is_empty() || has_any(&BUILT_IN_CODECS) {
        Decoder::BuiltIn
    } else if has_any(&FFMPEG_CODECS) {
        Decoder::Ffmpeg
    } else {
        Decoder::Missing
    };

    let names_video = attribute(attributes, "RESOLUTION").is_some()
        || VIDEO_CODECS.iter().any(|codec| codecs.contains(*codec));
    let has_video = names_video && sound_link.is_none();
    let bandwidth = attribute(attributes, "BANDWIDTH").and_then(|text| text.parse::<u32>().ok());
    let bandwidth = bandwidth.unwrap_or_default();
    let cost = if has_video { i64::from(bandwidth) } else { -i64::from(bandwidth) };

    Ranked { rank: Rank { decoder, has_video, cost }, link: sound_link.unwrap_or(link), bandwidth }
}
