//! The commands of `jam`. Each is a struct of arguments that implements
//! [`Run`](crate::common::run::Run), in the folder of its feature.
//!
//! A line of the table below gives a command's name, its struct, and its group and position in
//! `jam --help`. The manual page and the shell's completions list them in the order of the lines.

mod bridge;
pub(crate) mod calibrate;
pub(crate) mod cluster;
pub(crate) mod downloads;
mod host;
mod library;
mod live;
mod party;
pub(crate) mod people;
pub(crate) mod playback;
mod playlists;
mod plays;
mod podcasts;
pub(crate) mod queue;
mod recommendations;
pub(crate) mod rooms;
mod schedules;
mod scrobbling;
pub(crate) mod shell;
pub(crate) mod speakers;
mod stations;
pub(crate) mod table;
mod wishes;

use self::table::commands;

commands! {
    Create(rooms::create::CreateArgs) in Room at 2,
    Use(rooms::use_room::UseArgs) in Room at 4,
    Rename(rooms::rename::RenameArgs) in Room at 7,
    Rooms(rooms::list::RoomsArgs) in Room at 3,
    Status(rooms::status::StatusArgs) in Room at 5,
    Add(queue::add::AddArgs) in Queue at 1,
    Play(playback::play::PlayArgs) in Playback at 1,
    Pause(playback::pause::PauseArgs) in Playback at 2,
    Toggle(playback::toggle::ToggleArgs) in Playback at 3,
    Seek(playback::seek::SeekArgs) in Playback at 4,
    Skip(playback::skip::SkipArgs) in Playback at 5,
    Back(playback::back::BackArgs) in Playback at 7,
    Queue(queue::list::QueueArgs) in Queue at 2,
    Remove(queue::remove::RemoveArgs) in Queue at 3,
    Move(queue::move_row::MoveArgs) in Queue at 4,
    Clear(queue::clear::ClearArgs) in Queue at 7,
    Shuffle(queue::shuffle::ShuffleArgs) in Queue at 6,
    Repeat(playback::repeat::RepeatArgs) in Playback at 8,
    History(queue::history::HistoryArgs) in Queue at 9,
    Export(queue::export::ExportArgs) in Queue at 10,
    Wait(rooms::wait::WaitArgs) in Shell at 1,
    Join(speakers::join::JoinArgs) in Listening at 1,
    Outputs(speakers::outputs::OutputsArgs) in Listening at 7,
    Calibrate(calibrate::CalibrateArgs) in Listening at 8,
    Vote(playback::vote::VoteArgs) in Playback at 6,
    Note(queue::note::NoteArgs) in Queue at 8,
    Room(rooms::settings::RoomSettingsArgs) in Room at 6,
    Role(people::role::RoleArgs) in Member at 3,
    Kick(people::kick::KickArgs) in Member at 4,
    Ban(people::ban::BanArgs) in Member at 5,
    Unban(people::unban::UnbanArgs) in Member at 6,
    Close(rooms::close::CloseArgs) in Room at 8,
    Invite(people::invite::InviteArgs) in Member at 1,
    Invites(people::invites::InvitesArgs) in Member at 2,
    Register(people::register::RegisterArgs) in Account at 1,
    Login(people::login::LoginArgs) in Account at 2,
    Logout(people::logout::LogoutArgs) in Account at 3,
    Whoami(people::whoami::WhoamiArgs) in Account at 4,
    Passwd(people::passwd::PasswdArgs) in Account at 5,
    Devices(people::devices::DevicesArgs) in Account at 6,
    Me(people::me::MeArgs) in Account at 8,
    People(people::accounts::PeopleArgs) in Operator at 1,
    Cluster(cluster::args::ClusterArgs) in Operator at 3,
    Completions(shell::completions::CompletionsArgs) in Shell at 2,
    Man(shell::man::ManArgs) in Shell at 3,
    Host(host::args::HostArgs) in Room at 1,
    Bridge(bridge::args::BridgeArgs) in Listening at 5,
    Live(live::args::LiveArgs) in Live at 1,
    AppPassword(people::app_passwords::AppPasswordArgs) in Account at 7,
    Scrobble(scrobbling::ScrobbleArgs) in History at 5,
    Search(library::search::SearchArgs) in Library at 1,
    Upvote(queue::upvote::UpvoteArgs) in Queue at 5,
    Songs(library::browse::SongsArgs) in Library at 2,
    Albums(library::browse::AlbumsArgs) in Library at 3,
    Artists(library::browse::ArtistsArgs) in Library at 4,
    Genres(library::browse::GenresArgs) in Library at 5,
    Lyrics(library::lyrics::LyricsArgs) in Library at 6,
    Region(library::regions::RegionArgs) in Operator at 2,
    Library(library::LibraryArgs) in Library at 7,
    Similar(recommendations::similar::SimilarArgs) in Recommendation at 1,
    Radio(recommendations::radio::RadioArgs) in Recommendation at 2,
    Mix(recommendations::mix::MixArgs) in Recommendation at 3,
    LastSong(party::last_song::LastSongArgs) in Party at 1,
    Recap(party::recap::RecapArgs) in Party at 2,
    Wishes(wishes::WishesArgs) in Party at 3,
    Schedule(schedules::times::ScheduleArgs) in Schedule at 1,
    Announce(schedules::announce::AnnounceArgs) in Schedule at 2,
    Wall(schedules::wall::WallArgs) in Schedule at 3,
    Download(downloads::update::DownloadArgs) in Offline at 1,
    Downloads(downloads::DownloadsArgs) in Offline at 2,
    Playlist(playlists::PlaylistArgs) in Playlist at 1,
    Like(playlists::like::LikeArgs) in Playlist at 2,
    Unlike(playlists::like::UnlikeArgs) in Playlist at 3,
    Likes(playlists::likes::LikesArgs) in Playlist at 4,
    Follow(playlists::follow::FollowArgs) in Playlist at 5,
    Unfollow(playlists::follow::UnfollowArgs) in Playlist at 6,
    Import(playlists::moving::MoveInArgs) in Playlist at 7,
    Podcast(podcasts::args::PodcastArgs) in Podcast at 1,
    Station(stations::StationArgs) in Station at 1,
    Listen(speakers::listen::ListenArgs) in Listening at 2,
    Here(speakers::here::HereArgs) in Listening at 3,
    Speakers(speakers::SpeakersArgs) in Listening at 4,
    Volume(speakers::volume::VolumeArgs) in Listening at 6,
    Recent(plays::recent::RecentArgs) in History at 1,
    Stats(plays::stats::StatsArgs) in History at 2,
    Friends(plays::friends::FriendsArgs) in History at 3,
    Privacy(plays::privacy::PrivacyArgs) in History at 4,
    Report(plays::report::args::ReportArgs) in History at 6,
}
