//! Reads and writes the numbers in manifests and segments. Each number has only one valid encoding,
//! so anything that was parsed encodes to the same bytes again, and keeps its hash.

/// A description of what is wrong with the bytes.
pub(super) type Fault = &'static str;

/// The bit that marks a LEB128 byte as not being the last. The other seven hold the value.
const CONTINUATION: u8 = 0x80;

/// Reads from the front of a slice, without allocating.
#[derive(Clone, Copy)]
pub(super) struct Reader<'a>(pub(super) &'a [u8]);

impl<'a> Reader<'a> {
    pub(super) fn is_empty(self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn remaining(self) -> usize {
        self.0.len()
    }

    pub(super) fn byte(&mut self) -> Result<u8, Fault> {
        Ok(self.bytes(1)?[0])
    }

    pub(super) fn bytes(&mut self, count: usize) -> Result<&'a [u8], Fault> {
        let (bytes, rest) = self.0.split_at_checked(count).ok_or("it ends too early")?;
        self.0 = rest;
        Ok(bytes)
    }

    /// Reads a LEB128 number, which must be in its shortest form.
    pub(super) fn number(&mut self) -> Result<u64, Fault> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = self.byte()?;
            let bits = u64::from(byte & !CONTINUATION);
            let overflows = bits << shift >> shift != bits;
            if overflows {
                break;
            }

            value |= bits << shift;
            if byte == 0 && shift > 0 {
                return Err("a number is longer than it has to be");
            }
            if byte & CONTINUATION == 0 {
                return Ok(value);
            }
        }
        Err("a number is too large")
    }

    /// Reads a number, and fails with `fault` if it exceeds `max`.
    pub(super) fn number_up_to(&mut self, max: u64, fault: Fault) -> Result<u64, Fault> {
        let value = self.number()?;
        if value <= max { Ok(value) } else { Err(fault) }
    }

    /// Like [`Self::number_up_to`], for a size in memory.
    pub(super) fn size_up_to(&mut self, max: usize, fault: Fault) -> Result<usize, Fault> {
        let size = self.number_up_to(max as u64, fault)?;
        usize::try_from(size).map_err(|_| fault)
    }

    /// Reads a number that must fit into 32 bits.
    pub(super) fn number_32(&mut self) -> Result<u32, Fault> {
        let value = self.number()?;
        u32::try_from(value).map_err(|_| "a number is too large")
    }
}

/// Appends a number in LEB128.
pub(super) fn put_number(out: &mut Vec<u8>, mut value: u64) {
    while value >= u64::from(CONTINUATION) {
        out.push(value as u8 | CONTINUATION);
        value >>= 7;
    }
    out.push(value as u8);
}

/// The size of a number in LEB128.
pub(super) fn number_bytes(value: u64) -> usize {
    let significant_bits = u64::BITS - (value | 1).leading_zeros();
    significant_bits.div_ceil(7) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_round_trip_and_invalid_encodings_are_rejected() {
        for value in [0, 1, 127, 128, 300, 1 << 20, u64::from(u32::MAX), u64::MAX - 1, u64::MAX] {
            let mut bytes = Vec::new();
            put_number(&mut bytes, value);
            assert_eq!(bytes.len(), number_bytes(value), "{value}");
            let mut reader = Reader(&bytes);
            assert_eq!(reader.number(), Ok(value));
            assert!(reader.is_empty());
        }

        for wrong in [&[0x80, 0][..], &[0x81, 0x80, 0], &[0x80], &[0xff; 10], &[0xff; 20], &[]] {
            assert!(Reader(wrong).number().is_err(), "{wrong:?}");
        }
    }
}
