//! Asks for the library's totals and sources.

use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_proto::wire::v1::sources_client::SourcesClient;
use jam_proto::wire::v1::{LibraryStatus, LibraryStatusRequest};

pub(crate) async fn read(
    options: &Options,
    cluster: &mut ClusterConnection,
) -> Result<LibraryStatus, Failure> {
    cluster.allow_slow_answers();
    cluster.extend(options.deadline);
    let asking = cluster.ask("the library's status", async |node, _| {
        node.service(SourcesClient::new).status(LibraryStatusRequest {}).await
    });
    asking.await
}
