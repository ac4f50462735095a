//! Plays or requests the songs of a decade.

use jam_listener::error::{Failure, is_refusal};
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::rows;
use jam_proto::library::Selection;
use jam_proto::wire::v1::{Arrangement, ListRequest, Listing, QueueRequest};

use crate::common::add_items::AddItems;
use crate::common::catalog::{Catalog, PAGE_ROWS};
use crate::common::decade::Decade;
use crate::common::once::RequestId;
use crate::common::order::show::report_wait;
use crate::common::room_library;

/// The songs of a decade, in the library or of one genre or artist.
pub(super) struct DecadeSongs {
    /// The id of the genre or artist, or an empty text for the whole library.
    within: String,
    title: String,
    filter: Arrangement,
    first_page: Listing,
}

impl DecadeSongs {
    /// Returns `None` if the words name no decade, or if it has no songs.
    pub async fn find(
        catalog: &mut Catalog,
        words: &str,
        is_shuffled: bool,
    ) -> Result<Option<Self>, Failure> {
        let Some(decade) = Decade::named_in(words) else { return Ok(None) };

        let mut title = format!("The {}s", decade.first_year);
        let mut within = String::new();
        if !decade.rest.is_empty() {
            let group = match catalog.resolve_exactly(&decade.rest, "genre").await {
                Err(failure) if is_refusal(&failure) => {
                    catalog.resolve_exactly(&decade.rest, "artist").await
                }
                genre => genre,
            };
            let group = match group {
                // If the other words are neither, the caller searches for all of them as a title.
                Err(failure) if is_refusal(&failure) => return Ok(None),
                group => group?,
            };
            title = format!("{}s {}", decade.first_year, group.title);
            within = group.id;
        }

        let filter = decade.filter();
        let request = ListRequest {
            r#type: "song".to_owned(),
            within: within.clone(),
            order: if is_shuffled { "random" } else { "album" }.to_owned(),
            seed: rand::random(),
            limit: PAGE_ROWS,
            ..ListRequest::default()
        };
        let first_page = catalog.list_filtered(request, Some(&filter)).await?;
        Ok((first_page.total > 0).then_some(Self { within, title, filter, first_page }))
    }

    /// Plays all songs of the decade, or queues those of the first page.
    pub async fn add(
        self,
        options: &Options,
        mut target: Target,
        args: &AddItems,
        output: Output,
    ) -> Result<(), Failure> {
        let Listing { rows: songs, total } = &self.first_page;
        if (args.dry_run || !args.flags.now) && *total as usize > songs.len() {
            output.remark(&format!(
                "these are {} of {total} songs; `jam play` with the same words plays all",
                songs.len()
            ));
        }
        if args.dry_run {
            rows::show(output, songs, "");
            return Ok(());
        }

        let request_id = RequestId::open(options, &target.cluster, &(&target.room, args))?;
        let request = QueueRequest { request: request_id.text.clone(), ..self.into_request(args) };
        let queued = room_library::queue(options, &mut target, request).await;
        let reply = request_id.close(queued)?;

        room_library::show_queued(&reply, output);
        if !args.flags.now {
            report_wait(options, &mut target, reply.entry, output).await;
        }
        Ok(())
    }

    /// To play now, the request names a filtered list. To queue, it names the songs of the first
    /// page.
    fn into_request(self, args: &AddItems) -> QueueRequest {
        let mut request = QueueRequest {
            shuffle: args.flags.shuffle,
            title: self.title,
            ..QueueRequest::default()
        };

        if args.flags.now {
            let is_library = self.within.is_empty();
            let arrangement = Arrangement { order: "album".to_owned(), ..self.filter };
            request.when = "now".to_owned();
            request.id = if is_library { Selection::Library.to_string() } else { self.within };
            request.arrangement = Some(Box::new(arrangement));
        } else {
            // Queueing the library would replace the room's list, even with a filter. So the songs
            // are requested by their ids.
            request.when = if args.next { "next" } else { "end" }.to_owned();
            request.ids = self.first_page.rows.into_iter().map(|song| song.id).collect();
        }
        request
    }
}
