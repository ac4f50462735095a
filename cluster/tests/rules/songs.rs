//! Songs for the tests to play.

/// A WAV file of ten seconds. `period` is in samples.
pub fn square_wave(period: usize) -> Vec<u8> {
    let samples = (0..80_000).map(|at| if at % period < period / 2 { 4000_i16 } else { -4000 });
    let mut bytes = b"RIFF".to_vec();
    bytes.extend(160_036_u32.to_le_bytes());
    bytes.extend(b"WAVEfmt ");
    // Mono PCM of 16 bits at 8 kHz.
    bytes
        .extend([16_u32, 0x1_0001, 8000, 16_000, 0x10_0002].into_iter().flat_map(u32::to_le_bytes));
    bytes.extend(b"data");
    bytes.extend(160_000_u32.to_le_bytes());
    bytes.extend(samples.flat_map(i16::to_le_bytes));
    bytes
}
