//! The desktop's media keys and widgets (MPRIS), and its notifications, over the session's D-Bus.
//!
//! Without a bus there is none of it, and nothing is said: many listeners have no desktop.
#![cfg_attr(windows, allow(dead_code, unused_variables, reason = "Windows has no D-Bus"))]

#[cfg(unix)]
mod dbus;

use std::future::pending;
use std::path::PathBuf;

use futures_util::FutureExt;
use futures_util::future::LocalBoxFuture;
use jam_listener::options::SeekTo;
use jam_listener::print::playing::Caption;
use jam_proto::time::Flicks;
use tokio::sync::{mpsc, watch};

use super::action::Control;

/// Requests that wait. More are dropped.
const WAITING_MAX: usize = 16;

/// What the desktop is told.
#[derive(Clone, Default, PartialEq)]
pub(super) struct DesktopState {
    /// `None` if the room has no sound.
    pub caption: Option<Caption>,
    pub cover: Option<PathBuf>,
    /// Who added the song, or which list it is from. `None`: that is not known yet.
    pub origin: Option<String>,
    pub is_playing: bool,
    pub is_shuffled: bool,
    pub position: Flicks,
    pub volume_percent: u8,
    pub may_skip: bool,
    pub may_go_back: bool,
    pub may_pause: bool,
    pub may_seek: bool,
}

/// What the desktop asks for.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Request {
    Control(Control),
    Play,
    Pause,
    Seek(SeekTo),
    Shuffle(bool),
    /// In percent.
    Volume(u8),
}

/// The connection to the desktop. It works while [`Desktop::next`] is waited for.
pub(super) struct Desktop {
    playing: watch::Sender<DesktopState>,
    requests: mpsc::Receiver<Request>,
    serving: LocalBoxFuture<'static, ()>,
}

impl Desktop {
    pub fn new(has_media_keys: bool, notifies: bool) -> Self {
        let (playing, told) = watch::channel(DesktopState::default());
        let (asked, requests) = mpsc::channel(WAITING_MAX);
        let serving = async move {
            #[cfg(unix)]
            dbus::run(has_media_keys, notifies, told, &asked).await;
            pending().await
        };
        Self { playing, requests, serving: serving.boxed_local() }
    }

    pub fn tell(&self, now: DesktopState) {
        self.playing.send_if_modified(|before| std::mem::replace(before, now.clone()) != now);
    }

    /// Waits for a request. May be called off at any time.
    pub async fn next(&mut self) -> Option<Request> {
        tokio::select! {
            () = &mut self.serving => None,
            request = self.requests.recv() => request,
        }
    }
}
