//! Passes a room's sound on to network speakers.
