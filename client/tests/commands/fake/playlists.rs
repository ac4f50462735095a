//! The playlists of a fake node. It only answers that no file is a song of its library.

use jam_proto::wire::v1 as wire;
use tonic::{Request, Response, Status};
use wire::playlists_server::Playlists;

use super::{FakeNode, not_faked};

/// Implements the service, and refuses the listed calls.
macro_rules! serve_except {
    ($($call:ident($request:ident) -> $reply:ident;)*) => {
        #[tonic::async_trait]
        impl Playlists for FakeNode {
            async fn identify_files(
                &self,
                request: Request<wire::IdentifyFilesRequest>,
            ) -> Result<Response<wire::IdentifyFilesReply>, Status> {
                let files = vec![wire::IdentifiedFile::default(); request.get_ref().files.len()];
                Ok(Response::new(wire::IdentifyFilesReply { files }))
            }

            $(async fn $call(
                &self,
                _: Request<wire::$request>,
            ) -> Result<Response<wire::$reply>, Status> {
                Err(not_faked())
            })*
        }
    };
}

serve_except! {
    create(CreatePlaylistRequest) -> PlaylistEdit;
    save_smart(SaveSmartPlaylistRequest) -> PlaylistEdit;
    change(ChangePlaylistRequest) -> PlaylistEdit;
    delete(DeletePlaylistRequest) -> PlaylistEdit;
    add(AddToPlaylistRequest) -> PlaylistEdit;
    remove(RemoveFromPlaylistRequest) -> PlaylistEdit;
    r#move(MoveInPlaylistRequest) -> PlaylistEdit;
    show(ShowPlaylistRequest) -> PlaylistPage;
    list(ListPlaylistsRequest) -> PlaylistListing;
    watch(WatchPlaylistsRequest) -> WatchPlaylistsReply;
    identify(IdentifyRequest) -> IdentifyReply;
    compare(CompareRequest) -> CompareReply;
    like(LikeRequest) -> LikeReply;
    likes(LikesRequest) -> Listing;
    liked(LikedRequest) -> LikedReply;
}
