//! `jam close`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::complete;
use jam_listener::options::target::Target;
use jam_listener::surroundings::is_stdin_terminal;
use jam_proto::command::Command;
use jam_screen::commands::JobKind;

use crate::common::edit::Editor;
use crate::common::prompt::confirm;
use crate::common::run::{Context, Run};
use crate::schedules;

/// Close a room permanently, with its queue, history, invites and schedule
#[derive(Args, Debug)]
#[command(
    after_help = "Example:\n  jam close \"Friday night\"\n\nThis can't be undone. If that deletes scheduled times, jam asks first on a terminal, unless you give --json. The times of your personal room pass to your next one."
)]
pub struct CloseArgs {
    /// The room: its code or its whole name
    #[arg(value_name = "ROOM", add = complete::rooms())]
    pub room: String,
}

impl Run for CloseArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();
        let target = Target::find_exactly(options, &self.room).await?;
        close(&mut Editor::of(options, target, output)).await
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// Closes the room, which deletes its schedule too. At a terminal it asks first if the schedule has
/// times. Otherwise it prints what was deleted.
async fn close(editor: &mut Editor<'_>) -> Result<(), Failure> {
    // An operator may close a room without being allowed to read it, and is not asked then.
    let schedule = schedules::closing_impact(editor.options, &editor.target).await;
    let may_have_times = schedule.has_times || schedule.failure.is_some();
    let needs_confirmation = may_have_times && !editor.output.is_json() && is_stdin_terminal();
    if needs_confirmation {
        let lines = schedule.lines.join("\n");
        let question = match &schedule.failure {
            Some(failure) => format!(
                "This room's schedule can't be read: {failure}.\nDelete the room with any schedule that it has?"
            ),
            None => format!("This room has a schedule:\n{lines}\nDelete it with the room?"),
        };
        confirm(&question)?;
        editor.target.cluster.extend(editor.options.deadline);
    }

    let settled = editor.send("close", &Command::Close).await?;
    editor.target.closed();
    editor.show(&settled, format!("closed the room {}", editor.target.room));

    if schedule.has_alarms {
        editor.output.remark("your alarms stay; `jam schedule --room 'My music'` shows them");
    }
    if !needs_confirmation && let Some(failure) = &schedule.failure {
        editor.output.warn(&format!(
            "any schedule that it had was deleted too, and can't be shown: {failure}"
        ));
    }
    if !needs_confirmation && !schedule.lines.is_empty() {
        editor.output.warn("its schedule was deleted too; set again what you still need:");
        for line in &schedule.lines {
            editor.output.warn(line);
        }
    }
    Ok(())
}
