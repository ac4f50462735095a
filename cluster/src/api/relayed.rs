//! The leader hears of the web pages that listen at any node, so that they count as its own listeners do.

use jam_proto::ids::{Origin, PersonId, RoomCode};
use jam_proto::wire::peer::v1::{PageReport, PagesReply, PagesRequest, RoomListeners};
use tokio::time::Instant;

use super::rooms::RoomsService;
use crate::error::api_error::ApiError;
use crate::time::presence::{Measured, StreamId};

/// So many listeners of a room are told to its pages.
const LISTENERS_TOLD_MAX: usize = 50;

impl RoomsService {
    /// Takes the reports of a node's pages, and says who listens to their rooms.
    pub(crate) fn hear_pages(&self, request: &PagesRequest) -> Result<PagesReply, ApiError> {
        self.clock.leads_in().ok_or(ApiError::NotLeader)?;
        let now = Instant::now();
        for PageReport { page, report, origin, person, has_sound, rtt_ns } in &request.pages {
            let Some(report) = report else { continue };
            let measured = Measured {
                origin: Origin::optional(origin)?,
                person: PersonId::optional(person)?,
                has_sound: *has_sound,
                rtt_ns: *rtt_ns,
            };
            let room = RoomCode::parse(&report.room)?;
            self.presence.report(StreamId::of_page(*page), &room, report, measured, now);
        }
        for guest in &request.guests {
            self.presence.report_guest(PersonId::from_wire(guest)?, now);
        }
        request.gone.iter().for_each(|page| self.presence.end(StreamId::of_page(*page), now));
        let rooms = request.rooms.iter().map(|room| {
            let mut listeners = self.presence.listeners(&RoomCode::parse(room)?);
            let total = u32::try_from(listeners.len()).unwrap_or(u32::MAX);
            listeners.truncate(LISTENERS_TOLD_MAX);
            Ok(RoomListeners { total, listeners })
        });
        Ok(PagesReply { rooms: rooms.collect::<Result<_, ApiError>>()? })
    }
}
