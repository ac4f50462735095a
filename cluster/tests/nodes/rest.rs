//! The OpenSubsonic API, spoken as apps do.

mod addresses;
mod app;
mod browsing;
mod moving;
mod personal;
mod rooms;
