//! `jam cluster remove NAME`. The public [`ClusterVerb`](super::ClusterVerb) holds only a node id.

use clap::{ArgMatches, Command};

#[derive(Clone, Debug)]
pub(crate) struct RemoveMachine {
    /// A node id, or a name.
    pub machine: String,
    pub force: bool,
}

impl RemoveMachine {
    pub(super) fn extend(cluster: Command) -> Command {
        cluster.mut_subcommands(|command| match command.get_name() {
            "remove" => command
                .after_help("Examples:\n  jam cluster remove 4\n  jam cluster remove bob")
                .mut_arg("node", |it| {
                    it.value_parser(id_or_name)
                        .help("Its id or its name, as in `jam cluster status`")
                }),
            _ => command,
        })
    }

    pub(super) fn read(jam: &ArgMatches) -> Option<Self> {
        let Some(("cluster", cluster)) = jam.subcommand() else { return None };
        let args = cluster.subcommand_matches("remove")?;
        Some(Self {
            machine: args.get_one::<String>("node")?.clone(),
            force: args.get_flag("force"),
        })
    }
}

fn id_or_name(text: &str) -> Result<String, &'static str> {
    match text.trim() {
        text if text.is_empty() || text.parse() == Ok(0_u64) => {
            Err("must be a name, or an id from 1 on")
        }
        text => Ok(text.to_owned()),
    }
}
