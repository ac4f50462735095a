//! Module paths that released programs and log filters still use. New code imports from the layers.

#[doc(hidden)]
pub use crate::harness::attack;
#[doc(hidden)]
pub use crate::harness::certificates;
#[doc(hidden)]
pub use crate::harness::clock_file;
#[doc(hidden)]
pub use crate::harness::cluster;
#[doc(hidden)]
pub use crate::harness::stall_detector;
#[doc(hidden)]
pub use crate::harness::tls;
#[doc(hidden)]
pub use crate::harness::web_socket;
#[doc(hidden)]
pub use crate::history::output;
#[doc(hidden)]
pub use crate::history::recorder as history_recorder;
#[doc(hidden)]
pub use crate::history::seed;
#[doc(hidden)]
pub use crate::report as page;
#[doc(hidden)]
pub use crate::sound::alignment;
#[doc(hidden)]
pub use crate::sound::card;
#[doc(hidden)]
pub use crate::sound::coded_pcm;
#[doc(hidden)]
pub use crate::sound::tagged;

/// Each released log target, and the module that has replaced it.
#[doc(hidden)]
pub(crate) const MOVED_LOG_TARGETS: &[(&str, &str)] = &[
    ("jam_chaos::alignment", "jam_chaos::sound::alignment"),
    ("jam_chaos::attack", "jam_chaos::harness::attack"),
    ("jam_chaos::card", "jam_chaos::sound::card"),
    ("jam_chaos::certificates", "jam_chaos::harness::certificates"),
    ("jam_chaos::clock_file", "jam_chaos::harness::clock_file"),
    ("jam_chaos::cluster", "jam_chaos::harness::cluster"),
    ("jam_chaos::coded_pcm", "jam_chaos::sound::coded_pcm"),
    ("jam_chaos::history_recorder", "jam_chaos::history::recorder"),
    ("jam_chaos::output", "jam_chaos::history::output"),
    ("jam_chaos::page", "jam_chaos::report"),
    ("jam_chaos::reach", "jam_chaos::harness::reach"),
    ("jam_chaos::seed", "jam_chaos::history::seed"),
    ("jam_chaos::stall_detector", "jam_chaos::harness::stall_detector"),
    ("jam_chaos::tagged", "jam_chaos::sound::tagged"),
    ("jam_chaos::tls", "jam_chaos::harness::tls"),
    ("jam_chaos::web_socket", "jam_chaos::harness::web_socket"),
];
