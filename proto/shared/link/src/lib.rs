//! Connections to nodes. Nodes, clients and the chaos runner all use this crate:
//!
//! - [`Address`]: where a node listens, `HOST:PORT`
//! - [`Bearer`]: the token that a call carries
//! - [`connect`] and [`channel`]: a connection, and by [`Options`] how long to wait for it and when
//!   to give up a silent one
//! - [`ChannelPool`]: one long-lived connection to each node
//! - [`first_success`]: staggered attempts at several nodes, or at several addresses of one
//! - [`Backoff`]: how long to wait before trying again
//! - [`ProbeStream`]: clock probes
//! - [`upgrade`]: a listener's streams without HTTP/2
//! - [`Detours`]: redirections to other addresses
//! - [`tls`]: encrypted connections
//!
//! The network itself is that of the [`World`](jam_world::World), so a simulation can replace it.
//!
//! ```
//! use std::time::Duration;
//!
//! use jam_link::{Address, Options, connect};
//! use jam_proto::wire::v1::ClusterStatusRequest;
//! use jam_proto::wire::v1::cluster_client::ClusterClient;
//! use jam_world::World;
//!
//! # #[tokio::main]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! // The first node of `scripts/cluster up` listens at port 7701. Nothing listens at port 1.
//! let node = Address::parse("127.0.0.1:1")?;
//! let options = Options { connect_timeout: Some(Duration::from_secs(3)), ..Options::default() };
//! match connect(&World::real(), &node, options).await {
//!     Ok(channel) => {
//!         let status = ClusterClient::new(channel).status(ClusterStatusRequest {}).await?;
//!         println!("node {} leads", status.get_ref().leader);
//!     }
//!     Err(no_answer) => assert_eq!(no_answer.to_string(), "127.0.0.1:1: nothing listens there"),
//! }
//! # Ok(())
//! # }
//! ```

mod address;
mod backoff;
mod bearer;
mod channel;
mod detours;
mod dial;
mod pool;
mod probe_stream;
mod stagger;
pub mod tls;
pub mod upgrade;

pub use address::{Address, Addresses, NotAnAddress};
pub use backoff::Backoff;
pub use bearer::{Bearer, NotAscii, TOKEN_HEADER, TOKEN_TAKEN_HEADER};
pub use channel::{KeepAlive, NoAnswer, Options, channel, connect};
pub use detours::Detours;
pub use dial::open;
pub use pool::ChannelPool;
pub use probe_stream::{OutgoingProbes, ProbeStream};
pub use stagger::{ATTEMPT_DELAY, first_success};
