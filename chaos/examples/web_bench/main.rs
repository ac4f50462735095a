//! The figures of the web page, as a Markdown table. `scripts/bench web` runs this.
//!
//! It is an example, and no part of `jam-chaos`, since it drives Chromium by a library that only
//! tests need.

#[path = "../../tests/browser/chromium.rs"]
mod chromium;
mod crowd;
#[path = "../../tests/browser/driver.rs"]
mod driver;
mod listening;
#[path = "../../tests/browser/party.rs"]
mod party;

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::{Parser, ValueEnum};
use jam_chaos::bench::curves::spread::{Spread, table};

#[derive(Parser)]
struct Args {
    /// The ALSA plugin that makes sound cards which record
    #[arg(long, value_name = "FILE")]
    card: PathBuf,
    /// How often each figure is taken
    #[arg(long, default_value_t = 3)]
    runs: usize,
    /// What to measure [default: all]
    #[arg(long, value_delimiter = ',')]
    only: Vec<Part>,
}

#[derive(Clone, Copy, PartialEq, ValueEnum)]
enum Part {
    /// How far apart two pages and a `jam join` sound, through the loss of a node
    Together,
    /// From a tap to its sound, and what a page takes of the processor
    Keys,
    /// What Chromium takes of the processor for any sound
    Bare,
    /// 1,000 sockets on one node, beside as many watchers
    Sockets,
    /// 30 phones for which a node decodes
    Pcm,
}

/// Each figure of all runs, in the order in which they were first taken.
#[derive(Default)]
struct Figures(Vec<String>, BTreeMap<String, Vec<f64>>);

impl Figures {
    fn add(&mut self, what: impl Into<String>, figure: f64) {
        let what = what.into();
        if !self.1.contains_key(&what) {
            self.0.push(what.clone());
        }
        self.1.entry(what).or_default().push(figure);
    }
}

fn main() -> anyhow::Result<()> {
    let (args, mut figures) = (Args::parse(), Figures::default());
    let parts = Part::value_variants()
        .iter()
        .filter(|part| args.only.is_empty() || args.only.contains(part));
    for part in parts.flat_map(|part| [part].repeat(args.runs)) {
        match part {
            Part::Together => [0, 80]
                .into_iter()
                .try_for_each(|ppm| listening::together(&args.card, ppm, &mut figures))?,
            Part::Keys => listening::keys(&args.card, &mut figures)?,
            Part::Bare => listening::bare_page(&args.card, &mut figures)?,
            Part::Sockets => crowd::sockets(&mut figures)?,
            Part::Pcm => crowd::pcm(&mut figures)?,
        }
    }
    let rows = figures
        .0
        .iter()
        .map(|what| [what.clone(), Spread::of(figures.1[what].iter().copied()).to_string()]);
    println!("{}", table(["what", "median (lowest to highest)"], rows));
    Ok(())
}
