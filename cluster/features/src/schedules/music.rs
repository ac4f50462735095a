//! What a weekly time starts: a list of the library, a saved station, or the daily mix.

use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_fetch::{Fetcher, address};
use jam_proto::author::Author;
use jam_proto::command::Rejection;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use jam_proto::library::Selection;
use jam_proto::phrase::Phrased;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::ChangeOrder;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::v1::WeeklyTime;
use tokio::time::timeout;

use crate::fetching::{phrased, refusal};
use crate::library::queueing::Queueing;
use crate::library::titles;
use crate::live::addresses::Addresses;
use crate::live::station_client::probe;
use crate::live::unplayable;
use crate::radio::Recommender;

/// A slow name server must not hold up the list of times.
const LOOKUP_TIMEOUT: Duration = Duration::from_millis(200);

/// Cheap to clone.
#[derive(Clone)]
pub struct ScheduledMusic {
    pub queueing: Queueing,
    pub recommender: Recommender,
    pub fetcher: Fetcher,
    pub addresses: Addresses,
}

impl ScheduledMusic {
    /// Checks the music of a time that is being saved, and gives it its title.
    pub(super) async fn resolve(
        &self,
        code: &RoomCode,
        by: &Author,
        time: &mut WeeklyTime,
    ) -> Result<(), ApiError> {
        let state = self.queueing.changes.group.read(Shard::clone);
        if let Some(Selection::Mix(_)) = Selection::parse(&time.list) {
            return Err(refuse!(
                Invalid::not_schedulable,
                "this mix expires; schedule `daily mix` instead, which is new each day"
            ));
        }

        if let Some(station) = state.schedules().scheduled_station(state.stations(), time, by)? {
            time.list_title.clone_from(&station.name);
            time.shuffle = false;
        } else if time.list == WeeklyTime::DAILY_MIX {
            time.list_title = titles::daily_mix().english;
        } else {
            time.list_title = self.list_title(code, by, time).await?;
        }
        Ok(())
    }

    /// Why this node may not fetch a time's station, if that is known without connecting to it.
    pub(super) async fn station_refusal(&self, by: &Author, time: &WeeklyTime) -> Option<Phrased> {
        let state = self.queueing.changes.group.read(Shard::clone);
        let station = state.schedules().scheduled_station(state.stations(), time, by).ok()??;
        let url = match self.addresses.open(&station.address()).await {
            Ok(url) => address::parse(&url).ok()?,
            Err(error) => return (error.code() == ErrorCode::FetchFailed).then(|| error.into()),
        };

        // A lookup that is slow or fails for a temporary reason is no refusal.
        let error = timeout(LOOKUP_TIMEOUT, self.fetcher.check(&url)).await.ok()?.err()?;
        (!error.is_temporary()).then(|| phrased(&error))
    }

    /// Starts a time's music. `op` makes the operation to commit from the start of a list, or from
    /// `None` for a station. `seed` decides a shuffle.
    pub(super) async fn start(
        &self,
        code: &RoomCode,
        by: &Author,
        time: &WeeklyTime,
        seed: String,
        op: impl Fn(Option<ChangeOrder>) -> Op + Send + Sync,
    ) -> Result<(), ApiError> {
        let changes = &self.queueing.changes;
        let state = changes.group.read(Shard::clone);
        if let Some(station) = state.schedules().scheduled_station(state.stations(), time, by)? {
            // The station is tried first. Once the time has fired, a station that is down would not
            // count as a miss, and nobody would try it again.
            let url = self.addresses.open(&station.address()).await?;
            let url = address::parse(&url).map_err(refusal)?;
            probe::name(&self.fetcher, &url).await.map_err(unplayable)?;
            return changes.commit(op(None)).await.map(drop);
        }

        let mut mix = None;
        if time.list == WeeklyTime::DAILY_MIX {
            let made = self.recommender.daily_mix(by).await?;
            mix = Some(made.ok_or_else(|| Rejection::item_unknown(&"songs for a daily mix"))?);
        }
        self.start_list(code, by, time, mix, seed, op).await
    }
}
