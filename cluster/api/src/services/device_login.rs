//! Logins by code over gRPC: the polls of `jam login --code`, the approvals of `jam devices add`,
//! and the steps that other nodes pass to the leader.

use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_people::{Directory, Requester, WaitingDevice};
use jam_proto::people::secrets::RefreshToken;
use jam_proto::wire::peer::v1::approval_step::Kind;
use jam_proto::wire::peer::v1::approvals_server::{Approvals, ApprovalsServer};
use jam_proto::wire::peer::v1::{Approval, ApprovalStep};
use jam_proto::wire::v1::device_login_server::{DeviceLogin, DeviceLoginServer};
use jam_proto::wire::v1::{
    ApproveDeviceReply, ApproveDeviceRequest, ApproveDeviceStep, DeviceLoginReply,
    DeviceLoginRequest,
};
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

    async fn approve(
        &self,
        request: Request<ApproveDeviceRequest>,
    ) -> Result<Response<ApproveDeviceReply>, Status> {
        let who = Requester::of(request.extensions());
        Ok(Response::new(Box::pin(self.step_as(&who, request.into_inner())).await?))
    }
}

impl Service {
    async fn step_as(
        &self,
        who: &Requester,
        request: ApproveDeviceRequest,
    ) -> Result<ApproveDeviceReply, ApiError> {
        let directory = &self.directory;
        let account = directory.account_of(who).await?;
        let kind = match request.step() {
            ApproveDeviceStep::Open => Kind::Open(true),
            ApproveDeviceStep::Decline => Kind::Decline(true),
            ApproveDeviceStep::Show | ApproveDeviceStep::Approve => Kind::Show(true),
        };
        let entry = directory.step_approval_as(&account, &request.key, kind).await?;
        if entry.applicant.as_ref().is_some_and(|applicant| applicant.is_wall) {
            return Err(ApiError::bad_request(
                "this is the code of a wall screen; enter it in the web app, under Party and Wall screen",
            ));
        }

        if request.step() == ApproveDeviceStep::Approve {
            if !account.has_refresh_token(RefreshToken::from_wire(&request.refresh_token)?) {
                let why = "an approval needs the current refresh token of this login; try again";
                return Err(ApiError::bad_caller(why));
            }
            match &entry.applicant {
                Some(applicant) if entry.code == request.code => {
                    directory.approve(&account, applicant).await?;
                }
                _ => return Err(ApiError::bad_request("no device shows this code; start again")),
            }
        }

        let applicant = entry.applicant.unwrap_or_default();
        Ok(ApproveDeviceReply {
            device: applicant.name,
            code: entry.code,
            address: applicant.address,
            public_url: directory.settings.public_url.clone().unwrap_or_default(),
        })
    }
}

#[tonic::async_trait]
impl Approvals for Service {
    async fn step(&self, request: Request<ApprovalStep>) -> Result<Response<Approval>, Status> {
        Ok(Response::new(self.directory.step_approval_here(request.into_inner())?))
    }
}
