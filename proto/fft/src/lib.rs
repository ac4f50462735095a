//! Fourier transforms of `f32` samples.
//!
//! `realfft` is generic, so each library and test executable that plans a transform compiles all its algorithms again, for about
//! half a minute. These functions do that once.

use std::sync::Arc;

use realfft::RealFftPlanner;
pub use realfft::num_complex::Complex;
pub use realfft::{ComplexToReal, RealToComplex};

/// Plans the transform of `len` samples into their spectrum.
pub fn forward(len: usize) -> Arc<dyn RealToComplex<f32>> {
    RealFftPlanner::new().plan_fft_forward(len)
}

/// Plans the transform of a spectrum into `len` samples.
pub fn inverse(len: usize) -> Arc<dyn ComplexToReal<f32>> {
    RealFftPlanner::new().plan_fft_inverse(len)
}
