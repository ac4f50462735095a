//! The OpenSubsonic API, spoken as apps do.

mod app;
mod browsing;
mod personal;
mod rooms;
