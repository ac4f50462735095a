//! Reads a song's place on its album from its tags, with the library's rules for names and numbers.

use std::path::Path;

use jam_files::layout::{self, Implied};
use jam_media::{Details, Tags};
use jam_proto::wire::v1::AlbumPlace;

use crate::artist_names::{names, plain_name};

/// Returns `None` if the tags name no album. `file_name` supplies a missing number.
pub(crate) fn from_tags(tags: &Tags, file_name: &str) -> Option<AlbumPlace> {
    let album = tags.album.as_deref().filter(|album| !album.is_empty())?;
    let with_disc = layout::split_disc(album).filter(|(title, _)| !title.is_empty());
    let (title, disc_in_title) = with_disc.unwrap_or((album, 0));

    // Within an album, `10 Song` has a number as `09 Song` does.
    let name = Path::new(file_name).file_name().unwrap_or_default();
    let implied = Implied::by(&Path::new("album").join(name));
    let tagged_number = tags.track_number.filter(|number| *number != 0);
    let implied_disc = if tagged_number.is_none() { implied.disc } else { 0 };

    Some(AlbumPlace {
        title_key: name_key(&jam_search::fold(title)),
        artist_key: tags.album_artist.as_deref().map_or(0, artist_key),
        lead_artist_key: tags.artist.as_deref().map_or(0, artist_key),
        year: 0,
        disc: tags.disc_number.unwrap_or(implied_disc).max(disc_in_title),
        number: tagged_number.unwrap_or(implied.number),
    })
}

/// Adds what only the details of a file say: its year, and whether it is part of a compilation.
pub(crate) fn add_details(place: &mut AlbumPlace, details: &Details) {
    place.year = details.date.get(..4).and_then(|year| year.parse().ok()).unwrap_or(0);
    if details.compilation && place.artist_key == 0 {
        place.artist_key = artist_key("Various Artists");
    }
}

/// The key of the first artist in a credit.
fn artist_key(credited: &str) -> u32 {
    names(credited).first().map_or(0, |name| name_key(&plain_name(name)))
}

/// The key of a folded name. It is 0 for an empty name. The log stores these keys, so the function
/// must not change.
fn name_key(folded: &str) -> u32 {
    if folded.is_empty() {
        return 0;
    }

    let hash = blake3::hash(folded.as_bytes());
    u32::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(album: &str, number: Option<u32>, file_name: &str) -> Option<AlbumPlace> {
        let mut tags = Tags::default();
        tags.album = Some(album.to_owned());
        tags.track_number = number;
        from_tags(&tags, file_name)
    }

    #[test]
    fn spellings_and_discs_of_an_album_share_its_key() {
        let key = |album: &str| place(album, None, "").map(|place| place.title_key);
        assert_eq!(key("Live at the Café"), key("LIVE AT THE CAFE!"));
        assert_eq!(key("Live at the Café"), key("Live at the Cafe (Disc 2)"));
        assert_ne!(key("Live at the Café"), key("Live at the Harbour"));
        assert_eq!(key(""), None);
    }

    #[test]
    fn spellings_and_guests_of_an_artist_share_the_key() {
        for spelling in ["The Owls", "Owls, The", "OWLS feat. Bo", "Owls; Bo"] {
            assert_eq!(artist_key(spelling), artist_key("Owls"), "{spelling}");
        }
        assert_ne!(artist_key("Bo"), artist_key("Owls"));
        assert_eq!(artist_key(""), 0);
    }

    #[test]
    fn the_details_supply_the_year_and_the_artist_of_a_compilation() {
        let details = Details { date: "1999-05".into(), compilation: true, ..Details::default() };
        let mut found = place("Hits", None, "").expect("it has an album");
        add_details(&mut found, &details);
        assert_eq!((found.year, found.artist_key), (1999, artist_key("Various Artists")));
    }

    #[test]
    fn the_title_and_the_file_name_supply_missing_numbers() {
        let named = place("Harbour (Disc 2)", None, "07 Gulls.flac").expect("it has an album");
        assert_eq!((named.disc, named.number), (2, 7));

        let tagged = place("Harbour", Some(3), "07 Gulls.flac").expect("it has an album");
        assert_eq!((tagged.disc, tagged.number), (0, 3));
    }
}
