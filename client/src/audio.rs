//! Playing: from a room, a clock and songs on disk to sound. The code is in [`jam_audio`].

pub use jam_audio::{
    AudioError, ClockStanding, ClockView, InvalidOutput, OutputInfo, OutputSpec, Player,
    PlayerConfig, PlayerInputs, PlayerState, PlayerStatus, Response, SampleSource, Silence, Sink,
    SongFiles, SongSource, TRIM_MS_MAX, Trims, VIRTUAL_RATE, VirtualSpec, clocks, list_outputs,
};
