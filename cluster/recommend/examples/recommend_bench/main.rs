//! `scripts/bench recommend DIR [--valid]`: recall on the Last.fm data of HetRec 2011, and the time of a pick.

mod baselines;
mod data;
mod recall;
mod speed;

use std::process::ExitCode;

fn main() -> ExitCode {
    let (flags, folders): (Vec<_>, Vec<_>) =
        std::env::args().skip(1).partition(|it| it == "--valid");
    let [folder] = &folders[..] else {
        eprintln!("usage: scripts/bench recommend DIR [--valid]; see docs/reference/benchmarks.md");
        return ExitCode::from(2);
    };
    match data::read(folder.as_ref(), !flags.is_empty()) {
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
