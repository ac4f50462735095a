//! The leader encrypts the addresses that were stored below feature level 25. `apply` can't do that
//! at the raise, because it has no keys.

use std::collections::BTreeSet;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_proto::level::FeatureLevel;
use jam_proto::live::Address;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::change_stations::Kind;
use jam_proto::wire::log::v1::{ChangeStations, SealAddresses, SealedAddress, library_change};

use crate::changes::{Changes, NO_CALLER, operation};
use crate::live::addresses::Addresses;

const INTERVAL: Duration = Duration::from_secs(2);
/// This many of the longest addresses fit into one operation.
const ADDRESSES_PER_CHANGE: usize = 12;

pub struct SealStations {
    pub changes: Changes,
    pub addresses: Addresses,
}

impl Job for SealStations {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        INTERVAL
    }

    async fn run(&mut self, leader: &Leader) {
        let urls = unsealed_urls(&leader.group.read(Shard::clone));
        if let Err(error) = self.seal(&urls).await {
            tracing::debug!(%error, "the addresses of some stations are not encrypted yet");
        }
    }
}

impl SealStations {
    async fn seal(&self, urls: &[String]) -> Result<(), ApiError> {
        let mut sealer = self.addresses.sealer(&[]);
        for some in urls.chunks(ADDRESSES_PER_CHANGE) {
            let mut addresses = Vec::new();
            for plain in some {
                let Address { url, sealed } = sealer.stored(plain).await?;
                let replaces = Address::hash_of(plain).to_vec();
                addresses.push(SealedAddress { replaces, url, sealed });
            }

            let kind = Some(Kind::Seal(SealAddresses { addresses }));
            let change = library_change::Kind::ChangeStations(ChangeStations { kind });
            self.changes.propose(operation(NO_CALLER, change)).await?;
        }
        Ok(())
    }
}

fn unsealed_urls(state: &Shard) -> Vec<String> {
    if state.level() < FeatureLevel::PRIVATE {
        return Vec::new();
    }

    let urls = state.stations().unsealed_urls().chain(state.live().unsealed_urls());
    BTreeSet::from_iter(urls).into_iter().map(str::to_owned).collect()
}
