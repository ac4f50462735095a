//! `scripts/bench recommend [DIR] [--valid]`: recall on the Last.fm data of HetRec 2011 or on
//! generated data, and the time of a pick.

mod baselines;
mod data;
mod recall;
mod speed;

use std::process::ExitCode;

const EXIT_USAGE: u8 = 2;

fn main() -> ExitCode {
    let (flags, folders): (Vec<_>, Vec<_>) =
        std::env::args().skip(1).partition(|argument| argument == "--valid");
    let data = match &folders[..] {
        [] => {
            println!(
                "Generated listeners: this recall says nothing about real ones. The public data is hetrec2011-lastfm-2k,"
            );
            println!("from http://ir.ii.uam.es/hetrec2011; see docs/reference/benchmarks.md.\n");
            Ok(data::generate())
        }
        [folder] => data::read(folder.as_ref(), !flags.is_empty()),
        _ => {
            eprintln!("usage: scripts/bench recommend [DIR] [--valid]");
            return ExitCode::from(EXIT_USAGE);
        }
    };

    match data {
        Ok(data) => {
            recall::report(&data);
            speed::report();
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}
