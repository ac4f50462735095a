//! The `Rediscovery` service, which proves the members' addresses to a device that has lost them.

use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_people::Directory;
use jam_proto::ids::DeviceId;
use jam_proto::people::{Denial, address_proof};
use jam_proto::wire::v1::rediscovery_server::{Rediscovery, RediscoveryServer};
use jam_proto::wire::v1::{ProveAddressesRequest, ProvenAddresses};
use tonic::{Request, Response, Status};

use super::auth::REQUEST_BYTES_MAX;
use super::origin;

/// The `Rediscovery` service. It needs no quorum.
pub struct Service {
    directory: Arc<Directory>,
}

/// The service, with its size limit.
pub fn service(directory: Arc<Directory>) -> RediscoveryServer<Service> {
    RediscoveryServer::new(Service { directory }).max_decoding_message_size(REQUEST_BYTES_MAX)
}

#[tonic::async_trait]
impl Rediscovery for Service {
    async fn prove_addresses(
        &self,
        request: Request<ProveAddressesRequest>,
    ) -> Result<Response<ProvenAddresses>, Status> {
        Ok(Response::new(self.prove(request)?))
    }
}

impl Service {
    fn prove(&self, request: Request<ProveAddressesRequest>) -> Result<ProvenAddresses, ApiError> {
        self.directory.limits.address.take(origin::address_prefix(&request))?;

        let ProveAddressesRequest { device, challenge } = request.into_inner();
        let device = DeviceId::from_wire(&device)?;
        let group = &self.directory.group;
        let token = group.read(|shard| {
            let owner = shard.people().of_device(device)?;
            owner.devices.get(&device)?.refresh.last().copied()
        });
        let token = token.ok_or(Denial::LoggedOut)?;

        let members = group.status().members.into_iter();
        let nodes: Vec<String> = members.map(|member| member.addresses.clients).collect();
        let proof = address_proof::prove(token, &challenge, &nodes);
        Ok(ProvenAddresses { nodes, proof })
    }
}
