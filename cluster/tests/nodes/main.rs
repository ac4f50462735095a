//! Tests of whole nodes: `jamd` processes on loopback, called as clients call them.
#![allow(clippy::disallowed_methods)]
#![allow(missing_docs)]

mod admission;
mod albums;
#[path = "../common/app_library.rs"]
mod app_library;
mod app_passwords;
mod backups;
mod bridges;
mod browsers;
#[path = "../common/calls.rs"]
mod calls;
mod caps;
mod cluster;
mod copies;
mod disks;
mod domain;
mod draining;
mod edges;
mod exposure;
mod folders;
mod following;
mod forgetting;
mod full_leader;
mod guests;
mod hosted_files;
mod hosting;
mod jam;
mod joining;
mod limits;
mod listening;
#[cfg(unix)]
mod live;
mod logging;
mod machine;
mod manual;
mod media_types;
mod members;
mod metrics;
mod moving;
#[path = "../common/mp3.rs"]
mod mp3;
#[path = "../common/music.rs"]
mod music;
mod operators;
mod party;
mod peer_ports;
mod people;
mod playlists;
mod podcasts;
#[path = "../common/ports.rs"]
mod ports;
mod proxy;
mod recipes;
mod releases;
mod rest;
mod rooms;
mod settings;
mod setup_codes;
mod sources;
mod status;
#[cfg(feature = "s3")]
#[path = "../common/stored_songs.rs"]
mod stored_songs;
#[cfg(feature = "s3")]
mod stores;
mod streams;
mod surviving;
mod systemd;
mod tls;
mod tokens;
#[cfg(feature = "otlp")]
mod traces;
mod upgraded;
mod upgrading;
mod volume;
mod yt_dlp;
