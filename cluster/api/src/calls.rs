//! The declaration of each call: who may make it, and whether it needs a quorum.
//!
//! A gRPC call is declared beside its `rpc` in `proto/wire`, where `calls.proto` explains each
//! field. Any other HTTP route is declared in [`paths`]. Admission and the log look a request up
//! with [`Call::of`], and [`routes`] serves nothing that is not declared.

pub mod gzip;
pub mod http_error;
pub mod json;
pub mod paths;
pub mod phrases;
pub mod routes;
#[cfg(test)]
mod tests;
pub mod views;

use jam_proto::people::rights::Need;

/// What admission and the log know about a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Call {
    /// The path, or for an HTTP route its pattern.
    pub path: &'static str,
    pub rights: Rights,
    pub needs_quorum: bool,
    pub is_on_any_port: bool,
    /// How many requests it counts for in a connection's rate limit.
    pub cost: u32,
    pub is_refused_when_drained: bool,
    /// Whether an outdated edge still answers it.
    pub is_diagnostic: bool,
    /// Whether a node answers it although its feature level is too low to serve.
    pub is_served_below_floor: bool,
}

/// Who may make a call, from the least restricted to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rights {
    Anybody,
    Client,
    Monitor,
    Operator,
    JoiningNode,
    Node,
}

/// A gRPC service, as the build script declares it.
struct Service {
    name: &'static str,
    calls: &'static [GrpcCall],
}

struct GrpcCall {
    method: &'static str,
    /// The route that serves the method as JSON, if there is one.
    json_path: Option<&'static str>,
    call: Call,
}

/// All gRPC services, sorted by name.
static SERVICES: &[Service] = include!(concat!(env!("OUT_DIR"), "/services.rs"));

/// Replaces the path of an undeclared call, which may contain a secret.
const UNKNOWN_PATH: &str = "(no path of this node)";
/// The prefix of the paths of the services for other nodes.
const PEER_PATHS: &str = "/jam.peer.";

impl Call {
    /// The declaration that applies to a request's path. A path that nothing serves counts as a
    /// change by a client.
    pub fn of(path: &str) -> Self {
        let declared = match path.strip_prefix("/web/api/") {
            Some(_) => Self::of_json(path),
            None => Self::of_grpc(path),
        };

        declared.or_else(|| paths::find(path)).unwrap_or_else(|| {
            // A newer node learns that this one lacks a service only once it has been admitted as a
            // node.
            let rights = if path.starts_with(PEER_PATHS) { Rights::Node } else { Rights::Client };
            Self { needs_quorum: true, ..Self::new(UNKNOWN_PATH, rights) }
        })
    }

    /// Every declared call. A method that is also served as JSON appears once more, with that path.
    pub fn all() -> impl Iterator<Item = Self> {
        let methods = || SERVICES.iter().flat_map(|service| service.calls);
        let grpc = methods().map(|method| method.call);
        let json = methods().filter_map(GrpcCall::as_json);
        let http = paths::ALL.iter().map(|route| route.call());
        grpc.chain(json).chain(http)
    }

    /// The name for logs. It ends before the first parameter, which may be a secret.
    pub fn name(&self) -> &'static str {
        self.path.split_once("/{").map_or(self.path, |(fixed, _)| fixed)
    }

    /// The permission that a client needs for this call.
    pub fn need(&self) -> Need {
        match self.rights {
            Rights::Operator => Need::Operate,
            Rights::Monitor => Need::Monitor,
            Rights::Client if !self.needs_quorum => Need::Read,
            Rights::Anybody | Rights::Client | Rights::JoiningNode | Rights::Node => Need::Write,
        }
    }

    pub fn is_declared(&self) -> bool {
        self.path != UNKNOWN_PATH
    }

    pub fn is_for_nodes(&self) -> bool {
        matches!(self.rights, Rights::JoiningNode | Rights::Node)
    }

    const fn new(path: &'static str, rights: Rights) -> Self {
        Self {
            path,
            rights,
            needs_quorum: false,
            is_on_any_port: false,
            cost: 1,
            is_refused_when_drained: false,
            is_diagnostic: false,
            is_served_below_floor: false,
        }
    }

    fn of_grpc(path: &str) -> Option<Self> {
        let (service, method) = path.strip_prefix('/')?.split_once('/')?;
        // The build script sorts the services by name.
        let index = SERVICES.binary_search_by_key(&service, |known| known.name).ok()?;
        let calls = SERVICES[index].calls;
        if let Some(declared) = calls.iter().find(|declared| declared.method == method) {
            return Some(declared.call);
        }

        // A method of a later release is admitted like the most restricted one of its service, and
        // is then answered as unimplemented.
        let calls = calls.iter().map(|declared| declared.call);
        let strictest = calls.max_by_key(|call| (call.rights, call.needs_quorum))?;
        Some(Self { path: UNKNOWN_PATH, ..strictest })
    }

    fn of_json(path: &str) -> Option<Self> {
        let mut calls = SERVICES.iter().flat_map(|service| service.calls);
        calls.find(|declared| declared.json_path == Some(path))?.as_json()
    }
}

impl GrpcCall {
    fn as_json(&self) -> Option<Call> {
        Some(Call { path: self.json_path?, ..self.call })
    }
}
