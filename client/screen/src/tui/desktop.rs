//! The desktop's media keys and widgets (MPRIS), and its notifications, over the session's D-Bus.
//!
//! Without a bus these features are off, and there is no warning, because many listeners have no
//! desktop.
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

/// How many requests may wait. Further ones are dropped.
const WAITING_MAX: usize = 16;

/// The state that is published to the desktop.
#[derive(Clone, Default, PartialEq)]
pub(super) struct DesktopState {
    /// `None` if the room has no sound.
    pub caption: Option<Caption>,
    pub cover: Option<PathBuf>,
    /// Who added the song, or which list it is from. It is `None` until that is known.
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

/// A request from a media key or a widget.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Request {
    Control(Control),
    Play,
    Pause,
    Seek(SeekTo),
    Shuffle(bool),
    /// Sets the volume, in percent.
    Volume(u8),
}

/// The connection to the desktop. It makes progress only while [`Desktop::next`] is awaited.
pub(super) struct Desktop {
    state: watch::Sender<DesktopState>,
    requests: mpsc::Receiver<Request>,
    serving: LocalBoxFuture<'static, ()>,
}

impl Desktop {
    pub fn new(has_media_keys: bool, notifies: bool) -> Self {
        let (state, state_receiver) = watch::channel(DesktopState::default());
        let (request_sender, requests) = mpsc::channel(WAITING_MAX);
        let serving = async move {
            #[cfg(unix)]
            dbus::run(has_media_keys, notifies, state_receiver, &request_sender).await;
            pending().await
        };
        Self { state, requests, serving: serving.boxed_local() }
    }

    pub fn publish(&self, state: DesktopState) {
        self.state
            .send_if_modified(|published| std::mem::replace(published, state.clone()) != state);
    }

    /// Waits for a request. Cancel safe.
    pub async fn next(&mut self) -> Option<Request> {
        tokio::select! {
            () = &mut self.serving => None,
            request = self.requests.recv() => request,
        }
    }
}
