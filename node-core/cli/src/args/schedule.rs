//! Arguments of `covey schedule`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use covey_cluster_logic::schedules::{AloneRule, MissedRule, OverlapRule};
use covey_types::Name;

use super::{
    JobArgs,
    choices::{ALONE_RULES, MISSED_RULES, OVERLAP_RULES, choice},
};

#[derive(Debug, Subcommand)]
pub(crate) enum ScheduleVerb {
    /// Run a command at set times, on one computer each time
    Add(Box<ScheduleArgs>),
    /// List schedules with their next and latest runs
    Ls,
    /// Show a schedule with its latest 30 runs
    Show {
        /// Name of the schedule
        name: Name,
    },
    /// Remove a schedule. Its current run continues
    Rm {
        /// Name of the schedule
        name: Name,
    },
    /// Start an extra run now
    Run {
        /// Name of the schedule
        name: Name,
    },
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey schedule add backup '0 2 * * *' --timeout 4h -- restic backup /srv
  covey schedule add report '30 7 * * mon-fri' --tz Europe/Berlin --send report -- ./report
  covey schedule add digest @daily --cap mail -- send '{\"to\": \"ada\"}'")]
pub(crate) struct ScheduleArgs {
    /// Name of the schedule
    pub(crate) name: Name,
    /// Cron line: minute, hour, day of the month, month, day of the week; `@hourly`, `@daily`,
    /// `@weekly` and `@monthly` work, too
    pub(crate) cron: String,
    /// Time zone, such as Europe/Berlin. Default: the one in `TZ`, or that of this computer
    #[arg(long, value_name = "ZONE")]
    pub(crate) tz: Option<String>,
    /// What to do if no computer could start a run on time
    #[arg(long, value_parser = choice::<MissedRule>(MISSED_RULES), default_value = "run")]
    pub(crate) missed: MissedRule,
    /// What to do if the previous run is still going
    #[arg(long, value_parser = choice::<OverlapRule>(OVERLAP_RULES), default_value = "skip")]
    pub(crate) overlap: OverlapRule,
    /// With two computers: what the one without a majority does while the other is offline
    #[arg(long, value_parser = choice::<AloneRule>(ALONE_RULES), default_value = "run")]
    pub(crate) alone: AloneRule,
    /// Update the schedule if it exists already. Its history is kept
    #[arg(long)]
    pub(crate) replace: bool,
    /// Files and folders that the command needs. They keep their relative paths
    #[arg(long, value_name = "PATH", num_args = 1..)]
    pub(crate) send: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) job: JobArgs,
    /// Queue a task for an agent with this capability. COMMAND is then the method and its JSON
    /// parameters
    #[arg(long, value_name = "CAPABILITY")]
    #[arg(conflicts_with_all = ["send", "on", "needs", "env", "secret", "confine"])]
    pub(crate) cap: Vec<String>,
    /// Program and arguments
    #[arg(last = true, required = true, value_name = "COMMAND")]
    pub(crate) command: Vec<String>,
}
