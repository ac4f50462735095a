//! Answers the server's requests for audio, and measures when that audio sounds.
//!
//! Each request is followed by a query for the latency, and the audio is sent when that is
//! answered. PulseAudio measures when it is asked. PipeWire repeats the figures of its last cycle,
//! which are fresh only right after the request that it caused.

use std::ffi::CString;
use std::sync::Arc;
use std::time::SystemTime;

use jam_world::Clock;
use pulseaudio::protocol::stream::{BufferAttr, StreamFlags};
use pulseaudio::protocol::{
    ChannelMap, Command, CreatePlaybackStreamReply, DEFAULT_SINK, GetSinkInfo, LatencyParams,
    PlaybackLatency, PlaybackStreamParams, Prop, Props, ProtocolError, SampleFormat, SampleSpec,
    SinkInfo,
};

use super::connection::Connection;
use super::origin::OriginFilter;
use crate::ring::{CHANNELS, RingReader};

/// The server converts to the sink's rate.
pub(super) const RATE: u32 = 48_000;
const FRAME_BYTES: usize = CHANNELS * size_of::<f32>();
/// 21 ms, as is requested from cards. The sink holds this much.
const PERIOD_FRAMES: usize = 1024;
/// What the server holds in front of the sink. Both servers insist on three periods.
const BUFFER_FRAMES: usize = 3 * PERIOD_FRAMES;
/// No sink has a longer latency. PipeWire may report a negative one.
const LATENCY_US_MAX: i64 = 10_000_000;

pub(super) struct Feeder {
    machine: Arc<dyn Clock>,
    connection: Connection,
    channel: u32,
    reader: RingReader,
    /// What the server has requested and not received yet.
    requested_bytes: usize,
    /// When the query was sent that awaits its reply, by the raw clock.
    queried_ns: Option<i64>,
    origin: OriginFilter,
}

impl Feeder {
    /// Creates a stream. One with a `sink` ends if that sink disappears. One without goes wherever
    /// the server sends it.
    pub fn start(
        machine: Arc<dyn Clock>,
        mut connection: Connection,
        sink: Option<CString>,
        reader: RingReader,
    ) -> Result<Self, ProtocolError> {
        // PipeWire accepts a stream for a sink that is not there.
        let name = sink.clone().unwrap_or_else(|| DEFAULT_SINK.to_owned());
        let query = GetSinkInfo { index: None, name: Some(name) };
        let found: SinkInfo = connection.call(&Command::GetSinkInfo(query))?;

        let params = stream_params(sink.map(|_| found.name));
        let created: CreatePlaybackStreamReply =
            connection.call(&Command::CreatePlaybackStream(params))?;
        connection.end_setup()?;

        Ok(Self {
            machine,
            connection,
            channel: created.channel,
            reader,
            requested_bytes: created.requested_bytes as usize,
            queried_ns: None,
            origin: OriginFilter::default(),
        })
    }

    /// Runs until the server kills the stream, or the connection ends.
    pub fn run(&mut self) -> Result<(), ProtocolError> {
        let xruns = self.reader.xruns();
        self.send_audio(None)?;

        loop {
            match self.connection.receive()? {
                Command::Request(request) => {
                    self.requested_bytes += request.length as usize;
                    self.query_latency()?;
                }
                Command::Reply => {
                    let latency: PlaybackLatency = self.connection.reply()?;
                    let origin_ns = self.measure(&latency);
                    self.send_audio(origin_ns)?;
                }

                // These events shift the stream in time, so its origin is measured anew.
                Command::Underflow(_) => {
                    let before = std::mem::take(&mut self.origin);
                    if before.is_settled() {
                        xruns.ran_out();
                    }
                }
                Command::PlaybackStreamMoved(_) | Command::PlaybackStreamSuspended(_) => {
                    self.origin = OriginFilter::default();
                    xruns.moved();
                }
                Command::PlaybackStreamKilled(_) => return Ok(()),
                _ => {}
            }
        }
    }

    fn query_latency(&mut self) -> Result<(), ProtocolError> {
        if self.queried_ns.is_some() {
            return Ok(());
        }
        let query = LatencyParams { channel: self.channel, now: SystemTime::now() };
        self.queried_ns = Some(self.machine.raw_ns());
        self.connection.send(&Command::GetPlaybackLatency(query))
    }

    /// When the stream's first frame sounded by the raw clock, once that is known.
    fn measure(&mut self, latency: &PlaybackLatency) -> Option<i64> {
        let queried_ns = self.queried_ns.take()?;
        if !latency.playing {
            return None;
        }

        // The reply has the server's time of day. The limits guard against a step of that clock.
        let waited = latency.remote_time.duration_since(latency.local_time).unwrap_or_default();
        let measured_ns = (queried_ns + waited.as_nanos() as i64).min(self.machine.raw_ns());

        let latency_us = (latency.sink_usec as i64).clamp(-LATENCY_US_MAX, LATENCY_US_MAX);
        let read_frames = u64::try_from(latency.read_offset).ok()? / FRAME_BYTES as u64;
        self.origin.filter(measured_ns + latency_us * 1000 - length_ns(read_frames))
    }

    /// Sends what was requested. It is stamped only if its time is known.
    fn send_audio(&mut self, origin_ns: Option<i64>) -> Result<(), ProtocolError> {
        let mut period = [0.0; PERIOD_FRAMES * CHANNELS];
        while self.requested_bytes >= FRAME_BYTES {
            let frames = (self.requested_bytes / FRAME_BYTES).min(PERIOD_FRAMES);
            if let Some(origin_ns) = origin_ns {
                let at_ns = origin_ns + length_ns(self.reader.next_frame());
                self.reader.stamp(frames, at_ns);
            }

            let samples = &mut period[..frames * CHANNELS];
            self.reader.fill(samples);
            self.connection.send_samples(self.channel, samples)?;
            self.requested_bytes -= frames * FRAME_BYTES;
        }
        Ok(())
    }
}

fn length_ns(frames: u64) -> i64 {
    (u128::from(frames) * 1_000_000_000 / u128::from(RATE)) as i64
}

/// The parameters of a stereo stream of floats. A stream for a named sink may not be moved to
/// another.
fn stream_params(sink_name: Option<CString>) -> PlaybackStreamParams {
    let mut props = Props::new();
    props.set(Prop::MediaName, c"Music");
    PlaybackStreamParams {
        sample_spec: SampleSpec {
            format: SampleFormat::Float32Le,
            channels: CHANNELS as u8,
            sample_rate: RATE,
        },
        channel_map: ChannelMap::stereo(),
        buffer_attr: BufferAttr {
            target_length: (BUFFER_FRAMES * FRAME_BYTES) as u32,
            minimum_request_length: (PERIOD_FRAMES * FRAME_BYTES) as u32,
            ..Default::default()
        },
        // With early requests, both servers run the sink at one period.
        flags: StreamFlags {
            no_move: sink_name.is_some(),
            early_requests: true,
            ..Default::default()
        },
        sink_name,
        props,
        ..Default::default()
    }
}
