//! `jam lyrics`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::{lyrics, text};
use jam_proto::error_code::ErrorCode;
use jam_proto::library::Selection;
use jam_proto::playing::Ability;
use jam_proto::time::Flicks;
use jam_proto::wire::v1::lyrics_client::LyricsClient;
use jam_proto::wire::v1::lyrics_lookup_client::LyricsLookupClient;
use jam_proto::wire::v1::{LookedUpSong, LyricsRequest, Row};
use jam_screen::commands::JobKind;
use serde_json::json;

use crate::common::catalog::Catalog;
use crate::common::once;
use crate::common::run::{Context, Run};
use crate::common::view::View;

/// Show the lyrics of a song
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam lyrics\n  jam lyrics blue monday\n\nOn the screen of `jam join`, the lyrics follow the music."
)]
pub struct LyricsArgs {
    /// The song's id, or words [default: the room's current song]
    #[arg(value_name = "ID")]
    pub(crate) words: Vec<String>,
    /// Remove wrong lyrics that came from LRCLIB (operators)
    #[arg(long)]
    remove: bool,
    /// Look the song up at LRCLIB again (operators)
    #[arg(long, conflicts_with = "remove")]
    retry: bool,
}

impl Run for LyricsArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();
        let subject = Box::pin(Subject::find(options, &self.words)).await?;

        if self.remove {
            Box::pin(remove(options, subject.song, output)).await
        } else if self.retry {
            Box::pin(retry(options, subject.song, output)).await
        } else {
            Box::pin(show(subject, output)).await
        }
    }

    fn changes_something(&self) -> bool {
        self.remove || self.retry
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// The song whose lyrics are shown.
struct Subject {
    catalog: Catalog,
    song: Row,
    /// The playing position, if it is the room's current song.
    position: Option<Flicks>,
}

impl Subject {
    /// The song that `words` name, or without words the current one.
    async fn find(options: &Options, words: &[String]) -> Result<Self, Failure> {
        if words.is_empty() {
            Self::current(options).await
        } else {
            Self::named(options, words).await
        }
    }

    /// The current song of the default room, with its position.
    async fn current(options: &Options) -> Result<Self, Failure> {
        let mut target = Target::find(options, None).await?;
        let sounding = View::of(&mut target).await?.song_for(Ability::Lyrics)?;
        let Some(entry) = sounding.entry else {
            let message = "nothing is playing; name a song, as in `jam lyrics blue monday`";
            return Err(Failure::refused(ErrorCode::EntryUnknown, message));
        };

        let song = Row {
            id: Selection::Track(entry.track).to_string(),
            title: entry.title.clone(),
            artist: entry.artist.clone(),
            ..Row::default()
        };
        let catalog = Catalog::of(options, &target)?;
        Ok(Self { catalog, song, position: Some(sounding.position) })
    }

    async fn named(options: &Options, words: &[String]) -> Result<Self, Failure> {
        let mut catalog = Catalog::open(options).await?;
        let song = catalog.resolve(&words.join(" "), "song").await?;
        Ok(Self { catalog, song, position: None })
    }
}

/// Prints a song's lyrics. For the current song, it marks the current lines.
async fn show(subject: Subject, output: Output) -> Result<(), Failure> {
    let Subject { mut catalog, song, position } = subject;
    let request = LyricsRequest { id: song.id.clone(), room: catalog.room.clone() };
    let asking = catalog.cluster.ask("the lyrics", async |node, _| {
        node.service(LyricsClient::new).get(request.clone()).await
    });
    let found = asking.await?;

    let name = text::song(&song.title, &song.artist);
    let current = position.map_or(0..0, |position| lyrics::current(&found, position));
    let object = json!({
        "type": "lyrics",
        "id": song.id,
        "title": song.title,
        "artist": song.artist,
        "synced": found.synced,
        "lines": found.lines,
        "looked_up": found.looked_up,
        "pending": found.pending,
        "current": (!current.is_empty()).then_some(current.start),
    });
    let page = || {
        if found.pending {
            format!("{name} has no lyrics yet; Jam is looking for them at LRCLIB")
        } else if found.lines.is_empty() {
            format!("{name} has no lyrics; they come from its tags, or from an .lrc file beside it")
        } else {
            let origin = if found.looked_up { " (lyrics from LRCLIB)" } else { "" };
            format!("{name}{origin}\n\n{}", lyrics::page(&found, &current))
        }
    };
    output.show(|| object, page);
    Ok(())
}

async fn remove(options: &Options, song: Row, output: Output) -> Result<(), Failure> {
    let mut cluster = options.find_for_operator().await?;
    let sending = once::send(options, &mut cluster, "the removal of the lyrics", async |node| {
        node.service(LyricsLookupClient::new).remove(LookedUpSong { id: song.id.clone() }).await
    });
    sending.await?;

    let name = text::song(&song.title, &song.artist);
    let line = format!("removed the lyrics of {name}; only --retry looks them up again");
    output.show(|| json!({"id": song.id}), || line);
    Ok(())
}

async fn retry(options: &Options, song: Row, output: Output) -> Result<(), Failure> {
    let mut cluster = options.find_for_operator().await?;
    let sending = once::send(options, &mut cluster, "the new lookup", async |node| {
        node.service(LyricsLookupClient::new).retry(LookedUpSong { id: song.id.clone() }).await
    });
    sending.await?;

    let name = text::song(&song.title, &song.artist);
    let line = format!("{name} is looked up again once it is queued, unless it has its own lyrics");
    output.show(|| json!({"id": song.id}), || line);
    Ok(())
}
