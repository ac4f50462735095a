//! The OpenSubsonic API, spoken as apps do.

mod addresses;
mod app;
mod browsing;
mod collection;
mod moving;
mod personal;
mod rooms;
