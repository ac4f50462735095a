use super::*;
use crate::sound::tones::{DEVICE_RATE, Meter};

const FADE_SECS: f64 = 1.0;
const FADE_FROM_SECS: f64 = 0.5;
const SKIP_SECS: f64 = 2.207;
const END_SECS: f64 = 2.5;

fn tone(number: usize) -> Tone {
    Tone { number, silence_before_secs: 0.0, audible_secs: 9.0, silence_after_secs: 0.0 }
}

fn programme() -> Programme {
    Programme { faded: vec![tone(0), tone(1)], after_skip: tone(2), fade_ns: 1000 * MS }
}

/// The gains of the three songs in a flawless output.
fn flawless(secs: f64) -> [f64; 3] {
    if secs >= SKIP_SECS {
        return [0.0, 0.0, 1.0];
    }

    let angle = ((secs - FADE_FROM_SECS) / FADE_SECS).clamp(0.0, 1.0) * FRAC_PI_2;
    let fade_out = (((SKIP_SECS - secs) / 0.4).min(1.0) * FRAC_PI_2).sin();
    [angle.cos(), angle.sin() * fade_out, 0.0]
}

/// Measures an output with these gains, which begins at the true time `from_ns`.
fn measure(from_ns: i64, gains_at: impl Fn(f64) -> [f64; 3]) -> Vec<Block> {
    let mut sound = Vec::new();
    for index in 0..(END_SECS * f64::from(DEVICE_RATE)) as usize {
        let secs = index as f64 / f64::from(DEVICE_RATE);
        let positions = [secs + 1.0, secs + 1.0, secs - SKIP_SECS];
        let mut mix = [0.0; 2];
        for (number, gain) in gains_at(secs).into_iter().enumerate() {
            let [left, right] = tone(number).frame_at(positions[number]);
            mix = [mix[0] + left * gain as f32, mix[1] + right * gain as f32];
        }
        sound.extend(mix);
    }

    let mut meter = Meter::new();
    meter.hear(from_ns as f64, &sound);
    // The first block begins with a step from silence.
    meter.blocks.split_off(1)
}

fn fault(gains_at: impl Fn(f64) -> [f64; 3]) -> String {
    format!("{:#}", programme().check(&measure(0, gains_at), 0).expect_err("a fault"))
}

#[test]
fn a_flawless_output_passes() {
    programme().check(&measure(0, flawless), 0).expect("no fault");
}

#[test]
fn a_cut_or_a_shorter_fade_is_a_fault() {
    let cut = fault(|secs| if secs < 1.5 { [1.0, 0.0, 0.0] } else { flawless(secs) });
    assert!(cut.contains("fade 0 was not heard"), "{cut}");

    let shorter = fault(|secs| flawless(if secs < 1.5 { (1.1 * secs).min(1.5) } else { secs }));
    assert!(shorter.contains("off its curves"), "{shorter}");
}

#[test]
fn a_gap_and_a_skip_without_a_fade_out_are_faults() {
    let gap = fault(|secs| if (0.2..0.21).contains(&secs) { [0.0; 3] } else { flawless(secs) });
    assert!(gap.contains("the level is"), "{gap}");

    let cut = fault(|secs| flawless(if secs < SKIP_SECS { secs.min(1.6) } else { secs }));
    assert!(cut.contains("the level is"), "{cut}");
}

#[test]
fn one_silent_frame_is_a_click() {
    let is_lost = |secs: f64| (1.000_01..1.000_03).contains(&secs);
    let click = fault(|secs| if is_lost(secs) { [0.0; 3] } else { flawless(secs) });
    assert!(click.contains("a click"), "{click}");
}

#[test]
fn listeners_may_be_a_millisecond_apart_and_a_joiner_five() {
    let steady = measure(0, flawless);
    let near = measure(MS / 2, flawless);
    let skew_ns = programme().check_skew(&steady, &near, 0).expect("together");
    assert!((skew_ns - MS / 2).abs() < MS / 10, "{skew_ns}");

    let joiner = measure(2 * MS, flawless);
    assert!(programme().check_skew(&steady, &joiner, 0).is_err());
    programme().check_joiner(&steady, &joiner).expect("near enough");
    assert!(programme().check_joiner(&steady, &measure(6 * MS, flawless)).is_err());
}
