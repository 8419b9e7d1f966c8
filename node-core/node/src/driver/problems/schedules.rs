//! Schedules whose last run failed, hangs or was missed.
//!
//! The problem is derived from the latest runs of a schedule each time, so it ends by itself once
//! a later run has succeeded.

use std::collections::VecDeque;

use covey_cluster_logic::schedules::{RunState, ScheduledRun};
use covey_node_logic::problems::{ProblemKind, ProblemView, Remedy};
use covey_types::{Name, alert::Subject};

/// How often the schedule may come due during one run before that run counts as hung. It is not
/// zero, because the runs of a frequent schedule overlap occasionally.
const TOLERATED_OVERLAPS: u32 = 2;
/// A run also counts as hung if it is still going when the schedule comes due this much later. This
/// catches infrequent schedules: a hung daily run is reported the next day, not after three days.
const LONG_RUN_MS: u64 = 3_600_000;

/// Returns the problem of the schedule `name`, if it has one. `runs` are ordered oldest first.
pub(super) fn problem(name: &Name, runs: &VecDeque<ScheduledRun>) -> Option<ProblemView> {
    let problem_of = |text: String, run: &ScheduledRun| {
        ProblemView::new(ProblemKind::ScheduleFailed, Subject::Schedule(name.clone()), text)
            .since(run.planned)
            .remedy(Remedy::view_runs(name))
    };

    if let Some(run) = hung_run(runs) {
        let mut hung_problem = problem_of(format!("Schedule {name} hangs"), run)
            .detail("Its last run hasn't finished, so later runs can't start.");
        hung_problem.remedies.extend(run.task.map(Remedy::cancel_run));
        return Some(hung_problem);
    }

    // A run that was skipped or is still running does not hide an earlier failure.
    let last = runs
        .iter()
        .rfind(|run| matches!(run.state, RunState::Done | RunState::Failed | RunState::Missed))?;
    let reason = last.reason.as_ref().map_or("", |reason| reason.as_str());
    let is_running = runs.iter().any(|run| run.state == RunState::Running);

    let problem = if reason == "cancelled" {
        let text = format!("The last run of {name} was cancelled");
        problem_of(text, last).detail("Its work is not done until the next run.")
    } else if last.state == RunState::Failed {
        problem_of(format!("Schedule {name} failed"), last).detail(failure_detail(reason))
    } else if last.state == RunState::Missed && !is_running {
        problem_of(format!("Schedule {name} missed its run"), last)
            .detail("No computer could start it at the planned time.")
    } else {
        return None;
    };

    if is_running {
        return Some(problem);
    }
    Some(problem.remedy(Remedy::run_schedule(name)))
}

/// Explains a failure to the user. The run's output is not quoted, because it may contain secrets
/// and this text leaves the cluster in notifications.
fn failure_detail(reason: &str) -> String {
    if reason.starts_with("exit code ") {
        return format!("Its command ended with {reason}. For the cause, see the run's output.");
    }

    // Other reasons may be the error with which an agent has answered.
    let is_own_text = ["signal ", "timeout of ", "expired"]
        .iter()
        .any(|it| reason.starts_with(it))
        || (reason.starts_with("more than ") && reason.ends_with(" MiB of memory"));
    if is_own_text {
        reason
    } else {
        "For the cause, see its runs."
    }
    .to_owned()
}

/// Returns the run in progress if it has blocked later runs too often or for too long.
fn hung_run(runs: &VecDeque<ScheduledRun>) -> Option<&ScheduledRun> {
    let mut later_runs = runs.iter().skip_while(|run| run.state != RunState::Running);
    let open_run = later_runs.next()?;

    // Count how often the schedule has come due since. One entry may stand for several such times.
    let overlaps: u32 = later_runs.map(|run| run.count).fold(0, u32::saturating_add);
    let outlasted_ms = runs.back()?.planned.0.saturating_sub(open_run.planned.0);

    let is_hung = overlaps > TOLERATED_OVERLAPS || outlasted_ms >= LONG_RUN_MS;
    if is_hung { Some(open_run) } else { None }
}

#[cfg(test)]
mod tests {
    use RunState::{Done, Failed, Missed, Running, Skipped};
    use covey_types::Wall;

    use super::*;

    const MINUTE_MS: u64 = 60_000;
    const DAY_MS: u64 = 86_400_000;

    #[test]
    fn failure_is_a_problem_until_a_run_succeeds() {
        assert_eq!(kind(DAY_MS, &[Done, Failed]), Some(ProblemKind::ScheduleFailed));
        assert_eq!(kind(DAY_MS, &[Failed, Running]), Some(ProblemKind::ScheduleFailed));
        assert_eq!(kind(DAY_MS, &[Failed, Skipped]), Some(ProblemKind::ScheduleFailed));
        assert_eq!(kind(DAY_MS, &[Failed, Done]), None);
        assert_eq!(kind(DAY_MS, &[]), None);
    }

    #[test]
    fn missed_time_is_a_problem_until_a_run_starts() {
        assert_eq!(kind(DAY_MS, &[Done, Missed]), Some(ProblemKind::ScheduleFailed));
        assert_eq!(kind(DAY_MS, &[Done, Missed, Running]), None);
    }

    #[test]
    fn run_hangs_after_one_night_or_three_short_periods() {
        let hung = Some(ProblemKind::ScheduleFailed);
        assert_eq!(kind(DAY_MS, &[Running]), None);
        assert_eq!(kind(DAY_MS, &[Running, Skipped]), hung);
        assert_eq!(kind(MINUTE_MS, &[Running, Skipped, Skipped]), None);
        assert_eq!(kind(MINUTE_MS, &[Running, Skipped, Skipped, Skipped]), hung);
    }

    #[test]
    fn exit_code_points_to_the_output() {
        assert!(failure_detail("exit code 1").ends_with("see the run's output."));
        assert_eq!(failure_detail("expired"), "expired");
        assert!(!failure_detail("cannot log in with horse").contains("horse"));
    }

    /// Returns the kind of problem after runs in these states, one in each period.
    fn kind(period_ms: u64, states: &[RunState]) -> Option<ProblemKind> {
        let run = |(number, state): (u64, &RunState)| ScheduledRun {
            planned: Wall(number * period_ms),
            count: 1,
            state: *state,
            task: Some(number),
            reason: None,
        };
        let runs = (1..).zip(states).map(run).collect();
        problem(&"backup".parse().unwrap(), &runs).map(|problem| problem.kind)
    }
}
