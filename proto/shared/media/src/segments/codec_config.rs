//! The codec parameters in a manifest, from which a decoder for its segments is created.

use symphonia::core::audio::{Channels, Position};
use symphonia::core::codecs::audio::AudioCodecParameters;

use super::wire::{Fault, Reader, put_number};
use super::{EXTRA_BYTES_MAX, RATE_MAX};
use crate::codec_names::CODECS;
use crate::{Refusal, codec};

/// A codec and its parameters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CodecConfig {
    pub(super) codec: &'static str,
    pub(super) sample_rate: u32,
    pub(super) channels: u32,
    layout: Layout,
    /// The bits in a decoded sample, or 0 if unknown.
    bits: u8,
    /// The bits in an encoded sample, or 0 if unknown.
    coded_bits: u8,
    /// The codec's own headers, which may be empty.
    pub(super) extra_data: Box<[u8]>,
}

/// The channel layout, for codecs whose packets do not carry it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Layout {
    Unknown,
    /// One bit for each loudspeaker position.
    Positioned(u64),
    Discrete(u16),
    Ambisonic(u8),
}

/// The widest sample, in bits.
const BITS_MAX: u64 = 64;
/// The longest name of a codec.
const NAME_BYTES_MAX: usize = 32;

impl CodecConfig {
    /// Extracts the parameters of a container's track. A decoder is created from the result, which
    /// proves that nothing necessary was left out.
    pub(crate) fn of(params: &AudioCodecParameters, sample_rate: u32) -> Result<Self, Refusal> {
        let Some((codec, _)) = CODECS.iter().find(|(_, id)| *id == params.codec) else {
            return Err(Refusal::UnsupportedCodec(format!("{:?}", params.codec)));
        };

        let mut params = params.clone();
        codec::clear_pre_skip(&mut params);
        let bits = |bits: Option<u32>| bits.and_then(|bits| u8::try_from(bits).ok()).unwrap_or(0);
        let mut config = Self {
            codec,
            sample_rate,
            channels: 0,
            layout: Layout::of(params.channels.as_ref()),
            bits: bits(params.bits_per_sample),
            coded_bits: bits(params.bits_per_coded_sample),
            extra_data: params.extra_data.unwrap_or_default(),
        };

        if sample_rate > RATE_MAX {
            return Err(Refusal::Unsegmentable(format!("it has {sample_rate} frames per second")));
        }
        if config.extra_data.len() > EXTRA_BYTES_MAX {
            let bytes = config.extra_data.len();
            return Err(Refusal::Unsegmentable(format!("its headers have {bytes} bytes")));
        }

        let decoder = codec::decoder(&config.params())?;
        let channels = decoder.codec_params().channels.as_ref().map_or(0, Channels::count);
        config.channels = u32::try_from(channels).unwrap_or(u32::MAX);
        Ok(config)
    }

    /// The parameters from which a decoder is created.
    pub(super) fn params(&self) -> AudioCodecParameters {
        let known = CODECS.iter().find(|(name, _)| *name == self.codec);
        let (_, id) = known.expect("only names from the table are kept");
        let if_known = |bits: u8| (bits > 0).then_some(u32::from(bits));

        let mut params = AudioCodecParameters::new();
        params.for_codec(*id).with_sample_rate(self.sample_rate);
        params.channels = self.layout.channels();
        params.bits_per_sample = if_known(self.bits);
        params.bits_per_coded_sample = if_known(self.coded_bits);
        params.extra_data = (!self.extra_data.is_empty()).then(|| self.extra_data.clone());
        params
    }

    /// Appends the encoding that is used in a manifest.
    pub(super) fn write(&self, out: &mut Vec<u8>) {
        put_number(out, self.codec.len() as u64);
        out.extend_from_slice(self.codec.as_bytes());

        put_number(out, u64::from(self.sample_rate));
        put_number(out, u64::from(self.channels));
        self.layout.write(out);
        put_number(out, u64::from(self.bits));
        put_number(out, u64::from(self.coded_bits));

        put_number(out, self.extra_data.len() as u64);
        out.extend_from_slice(&self.extra_data);
    }

    /// Reads the encoding that [`Self::write`] produces.
    pub(super) fn read(reader: &mut Reader<'_>) -> Result<Self, Fault> {
        const UNKNOWN: Fault = "its codec is not known here";

        let name_bytes = reader.size_up_to(NAME_BYTES_MAX, UNKNOWN)?;
        let name = reader.bytes(name_bytes)?;
        let known = CODECS.iter().find(|(known, _)| known.as_bytes() == name);
        let (codec, _) = known.ok_or(UNKNOWN)?;

        let sample_rate =
            reader.number_up_to(u64::from(RATE_MAX), "its sample rate is too high")? as u32;
        if sample_rate == 0 {
            return Err("it has no sample rate");
        }
        let channels = reader.number_32()?;
        let layout = Layout::read(reader)?;
        let bits = reader.number_up_to(BITS_MAX, "its samples are too wide")? as u8;
        let coded_bits = reader.number_up_to(BITS_MAX, "its samples are too wide")? as u8;

        let extra_bytes = reader.size_up_to(EXTRA_BYTES_MAX, "its codec's headers are too long")?;
        let extra_data = reader.bytes(extra_bytes)?.into();
        Ok(Self { codec, sample_rate, channels, layout, bits, coded_bits, extra_data })
    }
}

impl Layout {
    fn of(channels: Option<&Channels>) -> Self {
        match channels {
            Some(Channels::Positioned(positions)) => Self::Positioned(positions.bits()),
            Some(Channels::Discrete(count)) => Self::Discrete(*count),
            Some(Channels::Ambisonic(order)) => Self::Ambisonic(*order),
            _ => Self::Unknown,
        }
    }

    fn channels(self) -> Option<Channels> {
        match self {
            Self::Unknown => None,
            Self::Positioned(positions) => {
                Some(Channels::Positioned(Position::from_bits_retain(positions)))
            }
            Self::Discrete(count) => Some(Channels::Discrete(count)),
            Self::Ambisonic(order) => Some(Channels::Ambisonic(order)),
        }
    }

    /// Appends a byte for the variant and a number for its value.
    fn write(self, out: &mut Vec<u8>) {
        let (variant, value) = match self {
            Self::Unknown => (0, 0),
            Self::Positioned(positions) => (1, positions),
            Self::Discrete(count) => (2, u64::from(count)),
            Self::Ambisonic(order) => (3, u64::from(order)),
        };
        out.push(variant);
        put_number(out, value);
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, Fault> {
        const FAULT: Fault = "its channel layout is invalid";

        let variant = reader.byte()?;
        let value = reader.number()?;
        match (variant, value) {
            (0, 0) => Ok(Self::Unknown),
            (1, bits) => Position::from_bits(bits).map(|_| Self::Positioned(bits)).ok_or(FAULT),
            (2, count) => u16::try_from(count).map(Self::Discrete).map_err(|_| FAULT),
            (3, order) => u8::try_from(order).map(Self::Ambisonic).map_err(|_| FAULT),
            _ => Err(FAULT),
        }
    }
}
