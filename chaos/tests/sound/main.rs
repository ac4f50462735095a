//! `jam join` on imperfect sound cards and through real sound servers, checked from the recorded
//! sound.

mod cards;
mod daemon;
mod servers;
mod snapcast;
mod stage;
