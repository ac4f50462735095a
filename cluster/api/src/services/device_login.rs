//! Logins by code over gRPC: the polls of `jam login --code`, and the steps that other nodes pass
//! to the leader.

use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_people::{Directory, WaitingDevice};
use jam_proto::people::secrets::RefreshToken;
use jam_proto::wire::peer::v1::approvals_server::{Approvals, ApprovalsServer};
use jam_proto::wire::peer::v1::{Approval, ApprovalStep};
use jam_proto::wire::v1::device_login_server::{DeviceLogin, DeviceLoginServer};
use jam_proto::wire::v1::{DeviceLoginReply, DeviceLoginRequest};
use tonic::{Request, Response, Status};

use super::auth::REQUEST_BYTES_MAX;
use super::origin;

/// The `DeviceLogin` and `Approvals` services.
pub struct Service {
    directory: Arc<Directory>,
}

/// The service for clients, with its size limit.
pub fn service(directory: Arc<Directory>) -> DeviceLoginServer<Service> {
    DeviceLoginServer::new(Service { directory }).max_decoding_message_size(REQUEST_BYTES_MAX)
}

/// The service for other nodes, with its size limit.
pub fn peer_service(directory: Arc<Directory>) -> ApprovalsServer<Service> {
    ApprovalsServer::new(Service { directory }).max_decoding_message_size(2 * REQUEST_BYTES_MAX)
}

#[tonic::async_trait]
impl DeviceLogin for Service {
    async fn poll(
        &self,
        request: Request<DeviceLoginRequest>,
    ) -> Result<Response<DeviceLoginReply>, Status> {
        let from = origin::address_prefix(&request);
        let DeviceLoginRequest { refresh_token, device } = request.into_inner();
        let token = RefreshToken::from_wire(&refresh_token).map_err(ApiError::from)?;

        let device = WaitingDevice { name: device, is_wall: false, offer: String::new() };
        let pending = self.directory.poll_approval(token, device, from).await?;
        Ok(Response::new(DeviceLoginReply {
            is_approved: pending.is_none(),
            code: pending.unwrap_or_default().code,
            public_url: self.directory.settings.public_url.clone().unwrap_or_default(),
        }))
    }
}

#[tonic::async_trait]
impl Approvals for Service {
    async fn step(&self, request: Request<ApprovalStep>) -> Result<Response<Approval>, Status> {
        Ok(Response::new(self.directory.step_approval_here(request.into_inner())?))
    }
}
