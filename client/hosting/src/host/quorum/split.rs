//! Says that a recovery or a restore has left two clusters with this party.

use jam_listener::options::Options;
use jam_listener::print::text;
use jam_proto::wire::v1::ClusterStatusReply;
use jam_screen::pinned::{self, Topic};
use serde_json::json;

use crate::host::banner;

pub(super) struct SplitReporter {
    /// The current warning, or an empty string.
    shown: String,
}

impl SplitReporter {
    pub fn start() -> Self {
        Options::omit_split_warning();
        Self { shown: String::new() }
    }

    /// Prints the node's warning when it changes, and keeps it beside the QR code while it lasts.
    pub async fn update(&mut self, options: &Options, status: &ClusterStatusReply) {
        let warning = text::clean(&status.split_warning);
        if warning == self.shown {
            return;
        }

        pinned::set_warning(Topic::Split, (!warning.is_empty()).then(|| warning.clone()));
        if !warning.is_empty() {
            banner::event(options, "split", &warning, json!({"replaced": status.is_replaced}))
                .await;
        }
        self.shown = warning;
    }
}
