//! Reads passwords. They are never taken from the command line, where other users would see them.

use std::fs::File;
use std::io::{BufRead, BufReader, Read, stdin};
use std::path::PathBuf;

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::surroundings::is_stdin_terminal;

/// How much of a file or of standard input is read. It is more than two passwords may take.
const BYTES_MAX: u64 = 3000;

/// What a device logs in with.
#[derive(Args, Debug, Clone, Default)]
pub struct DeviceArgs {
    /// A file that holds the password [default: ask for it, or read standard input]
    #[arg(long, value_name = "FILE")]
    pub password_file: Option<PathBuf>,
    /// What `jam devices` calls this device [default: the name of this machine]
    #[arg(long, value_name = "NAME")]
    pub device: Option<String>,
}

/// Where passwords come from.
pub(super) enum Passwords {
    /// A prompt, which names the host that the password is sent to.
    Terminal(String),
    /// A file or standard input, with one password on each line.
    Lines(Box<dyn BufRead>),
}

impl Passwords {
    pub fn open(options: &Options, device: &DeviceArgs) -> Result<Self, Failure> {
        let source: Box<dyn Read> = match &device.password_file {
            Some(path) => Box::new(File::open(path).map_err(|error| {
                Failure::local(format!("can't read the password file {}", path.display()), error)
            })?),
            None if is_stdin_terminal() => {
                return Ok(Self::Terminal(options.servers()?[0].host().to_owned()));
            }
            None => Box::new(stdin()),
        };
        Ok(Self::Lines(Box::new(BufReader::new(source.take(BYTES_MAX)))))
    }

    /// Reads one password. `what` is the prompt, and begins with a capital letter.
    pub fn read(&mut self, what: &str) -> Result<String, Failure> {
        let read = match self {
            Self::Terminal(host) => rpassword::prompt_password(format!("{what} for {host}: ")),
            Self::Lines(source) => source.lines().next().unwrap_or(Ok(String::new())),
        };
        let read = read.map_err(|error| Failure::local("can't read the password", error))?;

        // Editors on Windows begin a file with a byte order mark.
        match read.trim_start_matches('\u{feff}') {
            "" => Err(Failure::Usage(format!(
                "the {} is missing; type it, or pass it by standard input or --password-file",
                what.to_lowercase()
            ))),
            password => Ok(password.to_owned()),
        }
    }

    /// Reads a new password. At a terminal, where the user can't see it, it is typed twice.
    pub fn choose(&mut self) -> Result<String, Failure> {
        let password = self.read("New password")?;
        if matches!(self, Self::Terminal(_)) && self.read("Same password again")? != password {
            return Err(Failure::Usage("the two passwords differ; nothing was changed".to_owned()));
        }
        Ok(password)
    }
}
