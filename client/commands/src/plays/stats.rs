//! `jam stats`

use std::time::Duration;

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::print::{dates, text};
use jam_proto::wire::v1 as wire;
use jam_screen::commands::JobKind;
use serde_json::json;

use super::period::PeriodArgs;
use super::{NO_PLAYS, flat, remark_months, title, with_months};
use crate::common::run::{Context, Run};
use crate::common::table::show_rows;

/// Show your top songs, artists and genres
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam stats\n  jam stats --from 4weeks\n  jam stats --from 2026 --to 2026"
)]
pub struct StatsArgs {
    #[command(flatten)]
    pub(crate) period: PeriodArgs,
    /// List at most this number of each, up to 500
    #[arg(long, default_value_t = 10, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=500))]
    pub(crate) limit: u32,
}

impl Run for StatsArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        let period = self.period.read(!options.json);
        let limit = self.limit;
        let dates::Period { from_unix, to_unix, .. } = period;
        let request = wire::PlayStatsRequest { from_unix, to_unix, limit, user: options.user()? };

        let mut cluster = options.find().await?;
        let stats = cluster
            .ask("the statistics", async |node, _| node.plays().stats(request.clone()).await)
            .await?;

        let output = options.output();
        let count = |plays: u64| text::count(plays as usize, "play");
        if stats.plays == 0 {
            output.remark(&format!("{period}: {NO_PLAYS}"));
        } else if !output.is_json() {
            let time = humantime::format_duration(Duration::from_secs(stats.seconds));
            output.line(format!("{period}: {}, {time}", count(stats.plays)));
        }

        for (heading, top) in
            [("songs", stats.songs), ("artists", stats.artists), ("genres", stats.genres)]
        {
            if !top.is_empty() && !output.is_json() {
                output.line(format!("\nTop {heading}"));
            }
            let object = |item: &wire::TopRow| with_months(flat(json!(item), "row"), &stats.months);
            show_rows(output, &[], &top, object, |item| vec![count(item.plays), title(&item.row)]);
        }
        remark_months(output, &stats.months);
        Ok(())
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}
