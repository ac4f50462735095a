//! The exchange of presence with the leader. Other nodes report their listeners, which the leader
//! counts like its own, and learn in return who else listens.

use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::group::forward::{Leader, RequestKind};
use jam_engine::net::peers::classify;
use jam_engine::time::presence::{Measured, NAMES_MAX, StreamId};
use jam_proto::author::Author;
use jam_proto::ids::{Origin, PersonId, RoomCode};
use jam_proto::wire::peer::v1::forward_client::ForwardClient;
use jam_proto::wire::peer::v1::{PageReport, PagesReply, PagesRequest, RoomListeners};
use tokio::time::{Instant, timeout_at};

use super::MESSAGE_BYTES_MAX;
use super::rooms::RoomsService;

const CALL_TIMEOUT: Duration = Duration::from_secs(2);

impl RoomsService {
    /// Sends a request to the leader, which may be this node. Returns the reply and the round trip.
    pub async fn exchange_presence(
        &self,
        request: PagesRequest,
    ) -> Result<(PagesReply, Duration), ApiError> {
        let request = PagesRequest { cluster_id: self.cluster_id.clone().into(), ..request };
        let deadline = Instant::now() + CALL_TIMEOUT;
        let attempt = |leader| async {
            let Leader::There(endpoint) = leader else {
                return Ok((self.apply_relayed_reports(request.clone())?, Duration::ZERO));
            };

            let mut client =
                ForwardClient::new(endpoint.channel).max_decoding_message_size(MESSAGE_BYTES_MAX);
            let began = Instant::now();
            let call = self.forwarder.links().request(request.clone());
            let reply =
                timeout_at(deadline, client.pages(call)).await.map_err(|_| ApiError::Unknown)?;
            let reply = reply.map_err(|status| classify(&status))?.into_inner();
            Ok((reply, began.elapsed()))
        };
        self.forwarder.at_leader(RequestKind::Read, deadline, attempt).await
    }

    /// Applies a node's reports or summaries as the leader, and returns the listeners of the rooms
    /// that it asks for.
    pub(crate) fn apply_relayed_reports(
        &self,
        request: PagesRequest,
    ) -> Result<PagesReply, ApiError> {
        let term = self.clock.leads_in().ok_or(ApiError::NotLeader)?;
        self.record_pages(&request)?;
        let start_over = match request.edge {
            Some(report) => !self.presence.report_edge(report, Instant::now())?,
            None => false,
        };

        let names = if request.counts_only { 0 } else { NAMES_MAX };
        let mut rooms = Vec::with_capacity(request.rooms.len());
        for (index, room) in request.rooms.iter().enumerate() {
            let known_version = request.versions.get(index).copied().unwrap_or(0);
            let code = RoomCode::parse(room)?;
            let mut listeners = self.presence.room_listeners(&code, names, term, known_version);
            if !request.counts_only {
                self.add_away(&code, &mut listeners);
            }
            self.set_walls_apart(&code, &mut listeners);
            rooms.push(listeners);
        }
        Ok(PagesReply { rooms, start_over })
    }

    /// Adds the members whose phones are in their pockets.
    fn add_away(&self, code: &RoomCode, listeners: &mut RoomListeners) {
        let shared_now = self.clock.now();
        self.group.read(|state| {
            let away = self.presence.away(state, code, shared_now, Instant::now());
            listeners.away = away.len() as u32;
            listeners.away_names =
                away.iter().take(NAMES_MAX).map(|member| member.name().to_owned()).collect();
        });
    }

    /// Names a room's walls, and takes those that play it out of the count of people.
    fn set_walls_apart(&self, code: &RoomCode, listeners: &mut RoomListeners) {
        let walls: Vec<Author> =
            self.group.read(|state| state.walls(code).into_iter().cloned().collect());
        let playing = walls.len() - self.presence.absent(code, &walls);

        listeners.people = listeners.people.saturating_sub(playing as u32);
        listeners.walls = walls.iter().take(NAMES_MAX).map(|wall| wall.name().to_owned()).collect();
    }

    /// Records the web pages and the guests of a request in this node's presence.
    pub fn record_pages(&self, request: &PagesRequest) -> Result<(), ApiError> {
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
            self.presence.report(StreamId::relayed(*page), &room, report, measured, now);
        }

        for guest in &request.guests {
            self.presence.report_guest(PersonId::from_wire(guest)?, now);
        }
        for page in &request.gone {
            self.presence.end(StreamId::relayed(*page), now);
        }
        Ok(())
    }
}
