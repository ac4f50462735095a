//! The keys of `jam cluster backup` and `restore`. The public [`ClusterVerb`] has no fields for them.

use std::path::PathBuf;

use clap::{Arg, ArgMatches, Command, FromArgMatches, value_parser};

use super::ClusterVerb;

/// One of those commands, with a key.
#[derive(Clone, Debug)]
pub(crate) struct KeyedBackup {
    pub verb: ClusterVerb,
    pub keys: BackupKeys,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct BackupKeys {
    /// Not parsed yet: clap would repeat a secret key in its error.
    pub encrypt_to: Option<String>,
    pub identity: Option<PathBuf>,
}

impl KeyedBackup {
    pub(super) fn extend(cluster: Command) -> Command {
        cluster.mut_subcommands(|command| match command.get_name() {
            "backup" => command.arg(encrypt_to()).mut_subcommands(|check| check.arg(identity())),
            "restore" => command.arg(identity()),
            _ => command,
        })
    }

    pub(super) fn read(jam: &ArgMatches) -> Result<Option<Self>, clap::Error> {
        let Some(("cluster", cluster)) = jam.subcommand() else { return Ok(None) };
        let identity_in = |args: &ArgMatches| args.get_one::<PathBuf>("identity").cloned();
        let mut keys = BackupKeys::default();
        match cluster.subcommand() {
            Some(("restore", restore)) => keys.identity = identity_in(restore),
            Some(("backup", backup)) => match backup.subcommand() {
                Some((_, check)) => keys.identity = identity_in(check),
                None => keys.encrypt_to = backup.get_one::<String>("encrypt_to").cloned(),
            },
            _ => {}
        }
        if keys.encrypt_to.is_none() && keys.identity.is_none() {
            return Ok(None);
        }
        Ok(Some(Self { verb: ClusterVerb::from_arg_matches(cluster)?, keys }))
    }
}

fn encrypt_to() -> Arg {
    Arg::new("encrypt_to").long("encrypt-to").value_name("KEY").hide_env_values(true).help(
        "Encrypt the backup to this public key from `age-keygen`; the destination must be a new file",
    )
}

fn identity() -> Arg {
    Arg::new("identity")
        .long("identity")
        .value_name("FILE")
        .value_parser(value_parser!(PathBuf))
        .help("The file with the secret key of an encrypted backup")
}
