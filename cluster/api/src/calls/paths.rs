//! The declarations of the HTTP routes that are not generated from `proto/wire`.

use super::views::APP_SECTIONS;
use super::{Call, Rights};

/// A declared HTTP route. Only this module can make one, so admission knows every route that a
/// router serves.
#[derive(Clone, Copy, Debug)]
pub struct Route(pub(super) Call);

/// Defines a constant for each route, and the list of all of them.
macro_rules! routes {
    ($($name:ident = $route:expr;)*) => {
        $(pub const $name: Route = $route;)*
        pub(super) const ALL: &[Route] = &[$($name),*];
    };
}

routes! {
    // Probes and metrics.
    LIVEZ = public("/livez").on_any_port().diagnostic();
    READYZ = public("/readyz").on_any_port().diagnostic();
    METRICS = monitor("/metrics").diagnostic();

    // Songs for players. These share a prefix, by which `find` matches, so they must have the same
    // rights.
    AUDIO_ORIGINAL = read("/audio/{track}").refused_when_drained();
    AUDIO_COVER = read("/audio/{track}/cover").refused_when_drained();
    AUDIO_WAVEFORM = read("/audio/{track}/waveform").refused_when_drained();
    AUDIO_CHECK = read("/audio/{track}/check").refused_when_drained();
    AUDIO_MANIFEST = read("/audio/{track}/{quality}/manifest").refused_when_drained();
    AUDIO_MANIFEST_JSON = read("/audio/{track}/{quality}/manifest.json").refused_when_drained();
    AUDIO_SEGMENT = read("/audio/{track}/{quality}/{index}/{hash}").refused_when_drained();
    AUDIO_PCM = read("/audio/{track}/{quality}/{index}/{hash}/pcm").refused_when_drained();
    AUDIO_PCM_HASH = read("/audio/{track}/{quality}/{index}/{hash}/pcm/hash").refused_when_drained();

    // The Subsonic API checks app passwords itself.
    REST = public("/rest");
    REST_ROOT = public("/rest/");
    REST_METHOD = public("/rest/{*method}");

    // The web app and its login. The two sockets ask for a token in their first message.
    HOME = public("/");
    ROOM_LINK = public("/j/{code}");
    ROOM_SCREEN = public("/j/{code}/screen");
    APP_FILE = public("/web/app/{*name}");
    PREVIEW = public("/web/preview");
    SESSION = public("/web/session");
    SESSION_WAIT = public("/web/session/wait");
    SESSION_OIDC = public("/web/session/oidc");
    ROOM_SOCKET = public("/web/room");
    TIME_SOCKET = public("/web/time");
    // Polling, for pages that can't open a WebSocket. The socket's secret id replaces the token
    // that opened it.
    POLL = public("/web/poll");

    // What the web app reads.
    ADDRESS = read("/web/address");
    INSTALLATION = read("/web/installation");
    EXPORT = read("/web/export");
    IMPORT = read("/web/import");
    MEMBERS = read("/web/members");
    QR = read("/web/qr");
    QUEUE = read("/web/queue");
    ROOMS = read("/web/rooms");
    SEARCH = read("/web/search");
    TICKET = read("/web/ticket");
    COVER = read("/web/covers/{cover}");
    SOUND = read("/web/sound/{song}");
    LIVE_CHUNKS = read("/web/live/{room}/{stream}/{epoch}/{from}/{format}").refused_when_drained();
    CLUSTER_STATUS = read("/web/api/Cluster/Status");

    // What the web app changes.
    CREATE = write("/web/create");
    LOGOUT = write("/web/logout");
    SONGS = write("/web/songs");
    LYRICS = write("/web/lyrics/{track}");
    UPLOAD_PIECE = write("/web/uploads/{key}/{bytes}/{offset}");
    ACCEPT = write("/web/accept");
    ACCOUNT = write("/web/account");
    INVITES = write("/web/invites");
    WALL = write("/web/wall");
    SESSION_APPROVAL = write("/web/session/approval");
    SESSION_METHODS = write("/web/session/methods");

    // For operators. The last two are below `/web/session`, so that browsers send the login's
    // cookie.
    CLUSTER_INSPECT = monitor("/web/api/Cluster/Inspect");
    FAILOVER_SHOW = monitor("/web/api/Failover/Show");
    CLUSTER_REMOVE = operate("/web/api/Cluster/Remove");
    BACKUP = operate("/web/session/backup");
    JOIN_TOKEN = operate("/web/session/join-token");
}

/// The declaration of the route that a path would reach. Parameters are not parsed: a pattern
/// matches by the text before its first one.
pub(super) fn find(path: &str) -> Option<Call> {
    let matches = |call: &Call| match call.path.split_once('{') {
        Some((prefix, _)) => path.starts_with(prefix),
        None => path == call.path,
    };
    if let Some(call) = ALL.iter().map(|route| route.call()).find(matches) {
        return Some(call);
    }

    let section = path.split('/').nth(1)?;
    APP_SECTIONS.contains(&section).then_some(Call { path: "(a view)", ..HOME.call() })
}

/// A route that needs no credentials.
const fn public(path: &'static str) -> Route {
    Route(Call::new(path, Rights::Anybody))
}

/// A route for clients that works without a quorum.
const fn read(path: &'static str) -> Route {
    Route(Call::new(path, Rights::Client))
}

/// A route for clients that needs a quorum.
const fn write(path: &'static str) -> Route {
    Route(Call { needs_quorum: true, ..Call::new(path, Rights::Client) })
}

/// A route for operators that works without a quorum.
const fn monitor(path: &'static str) -> Route {
    Route(Call::new(path, Rights::Monitor))
}

/// A route for operators that needs a quorum and is audited.
const fn operate(path: &'static str) -> Route {
    Route(Call { needs_quorum: true, ..Call::new(path, Rights::Operator) })
}

impl Route {
    pub const fn path(self) -> &'static str {
        self.0.path
    }

    pub const fn call(self) -> Call {
        self.0
    }

    const fn on_any_port(self) -> Self {
        Self(Call { is_on_any_port: true, ..self.0 })
    }

    const fn diagnostic(self) -> Self {
        Self(Call { is_diagnostic: true, is_served_below_floor: true, ..self.0 })
    }

    const fn refused_when_drained(self) -> Self {
        Self(Call { is_refused_when_drained: true, ..self.0 })
    }
}
