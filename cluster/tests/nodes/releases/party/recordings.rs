//! Files that stand in for others, as `scripts/compat.d/recordings_data.py` left them.

use serde::Deserialize;

use super::Party;
use crate::hosting::host::text;
use crate::releases::Answer;

/// The field `recordings` of `party.json`.
#[derive(Deserialize)]
pub(super) struct Facts {
    rounds: [Round; 2],
    /// The likes of two ordinary accounts, and the songs that they see.
    answers: Vec<Answer>,
}

/// The songs that changed on one side of the snapshot.
#[derive(Deserialize)]
struct Round {
    /// An account that likes the three songs of these ids.
    user: String,
    replaced: String,
    edited: String,
    swapped: String,
    /// The title of an open copy, which is restricted while its original is missing.
    borrower: String,
}

pub(super) fn assert_marks(party: &Party) {
    let Some(facts) = &party.facts.recordings else { return };
    facts.answers.iter().for_each(|it| party.assert_answer(it));
}

/// Puts the original files back, which takes their stand-ins' marks and restrictions back.
pub(super) fn assert_originals_return(party: &Party) {
    let Some(facts) = &party.facts.recordings else { return };
    let listed = |user: &str, command: &str, field: &str| -> Vec<String> {
        party.jam(user, command).iter().map(|song| text(&song[field]).to_owned()).collect()
    };
    for Round { user, replaced, borrower, .. } in &facts.rounds {
        assert!(!listed(user, "likes", "id").contains(replaced), "a stand-in has the like");
        assert!(!listed(user, "songs", "title").contains(borrower), "{borrower} is restricted");
    }

    // At another path, only its former audio identifies an edited song.
    party.shell("rm ann/Shelf/Edited*; mv originals/Shelf ann/Shelf/Found");
    party.shell("mv originals/Vault/* ann/Vault");
    party.jam("ann", "library scan Shelf --wait");
    party.jam("ann", "library scan Vault --wait");

    for Round { user, replaced, edited, swapped, borrower } in &facts.rounds {
        let likes = listed(user, "likes", "id");
        for id in [replaced, edited, swapped] {
            assert!(likes.contains(id), "{id} is not in {likes:?}");
        }
        assert!(listed(user, "songs", "title").contains(borrower), "{borrower} is open again");
    }
}
