//! Background task that starts scheduled runs when they are due.
//!
//! Every node runs this task, but only the steward acts: the one live member that is selected to
//! start scheduled runs. In each round it corrects schedules that a wrong clock has moved, proposes
//! the runs that are due to the Raft log, and sleeps until the next planned time.

use std::time::Duration;

use covey_cluster_logic::{
    cluster_state::{ClusterState, StatePart},
    schedules::{ScheduleCommand, Schedules},
};
use covey_os::clock;
use covey_types::{Name, Wall};
use futures::future::join_all;
use tokio::time::{Instant, sleep_until};

use super::{Calendar, Due};
use crate::{
    base::{Base, stewardship::Stewardship},
    observe::metrics::Monitor,
    rpc::NodeRpc,
};

/// Maximum time between two rounds: the clock of a computer may be set at any moment.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Pause after a proposal, unless the cluster state changes earlier.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Next step of one schedule.
struct ScheduleStep {
    name: Name,
    /// Latest planned time that is already recorded as run or missed. The proposal names it, so
    /// that the log accepts each step only once even if two stewards propose it.
    after: Wall,
    due: Due,
}

/// Starts the steward of schedules.
pub(crate) fn start(base: &Base, monitor: Monitor, rpc: NodeRpc) {
    base.supervise("schedule steward", move |base| {
        run_steward(base.stewardship(StatePart::Schedules), monitor.clone(), rpc.clone())
    });
}

/// Runs a round whenever one is due or the schedules change, until the node stops.
async fn run_steward(mut stewardship: Stewardship, monitor: Monitor, rpc: NodeRpc) {
    let mut last_change_count = None;
    let mut next_round_at = Instant::now();

    loop {
        // The count grows with every change to the schedules. We use `None` while this node is not
        // the steward, so that becoming the steward also looks like a change and starts a round.
        let change_count = match stewardship.read_local(|state| state.schedules().changes()) {
            Some(count) if stewardship.is_steward(Schedules::STEWARD_KEY) => Some(count),
            _ => None,
        };

        if change_count != last_change_count || next_round_at <= Instant::now() {
            last_change_count = change_count;
            let start = Instant::now();
            let pause = match change_count {
                Some(_) => {
                    realign(&stewardship, &monitor).await;
                    run_round(&stewardship, majority_clock(&monitor, &rpc)).await
                }
                None => CHECK_INTERVAL,
            };
            next_round_at = start + pause;
        }

        tokio::select! {
            is_running = stewardship.changed() => if !is_running { return },
            () = sleep_until(next_round_at) => {}
        }
    }
}

/// Corrects the schedules that a wrong clock has moved. Uses the later of this node's time and the
/// peers' time, because a planned time may have passed if either clock is past it.
async fn realign(stewardship: &Stewardship, monitor: &Monitor) {
    let now = clock::wall().max(monitor.time_of_others().unwrap_or_default());
    let commands = stewardship
        .read_local(|state| corrections(state, now))
        .unwrap_or_default();

    let results =
        join_all(commands.into_iter().map(|command| stewardship.propose(command, None))).await;
    for result in results {
        if let Err(error) = result {
            tracing::debug!(%error, "a schedule was not realigned");
        }
    }
}

/// Returns a command for each schedule whose latest decided time has to be corrected.
fn corrections(state: &ClusterState, now: Wall) -> Vec<ScheduleCommand> {
    let mut commands = Vec::new();
    for (name, schedule) in state.schedules().iter() {
        if let Ok(calendar) = Calendar::new(&schedule.plan.cron, &schedule.plan.zone)
            && let Some(last) = calendar.realigned(schedule, now)
        {
            commands.push(ScheduleCommand::Realign {
                name: name.clone(),
                after: schedule.last,
                last,
            });
        }
    }

    commands
}

/// Proposes what is due at `now`, and returns the time from `now` to the next round.
async fn run_round(stewardship: &Stewardship, now: Wall) -> Duration {
    let steps = stewardship
        .read_local(|state| next_steps(state, now))
        .unwrap_or_default();

    let mut pause = CHECK_INTERVAL;
    let mut proposals = Vec::new();
    for ScheduleStep { name, after, due } in steps {
        let command = match due {
            Due::Run(planned) => ScheduleCommand::Run { name: name.clone(), after, planned },
            Due::Missed { planned, count } => {
                ScheduleCommand::Miss { name: name.clone(), after, planned, count }
            }
            Due::Later(planned) => {
                pause = pause.min(Duration::from_millis(planned.0.saturating_sub(now.0)));
                continue;
            }
        };

        pause = pause.min(RETRY_INTERVAL);
        proposals.push(propose(stewardship, name, command));
    }

    join_all(proposals).await;
    pause
}

/// Returns the next step of every schedule at `now`.
fn next_steps(state: &ClusterState, now: Wall) -> Vec<ScheduleStep> {
    let mut steps = Vec::new();
    for (name, schedule) in state.schedules().iter() {
        let plan = &schedule.plan;
        // Only a later version of Covey stores a plan that this version cannot read.
        let Ok(calendar) = Calendar::new(&plan.cron, &plan.zone) else {
            continue;
        };
        let Ok(due) = calendar.due(plan.missed, schedule.last, now) else {
            continue;
        };

        steps.push(ScheduleStep { name: name.clone(), after: schedule.last, due });
    }

    steps
}

/// Proposes to record a planned time as run or missed.
///
/// In a cluster with a single Raft voter, a member that has lost contact with the voter starts runs
/// on its own. While that may be the case we propose nothing, or the same run could start twice.
async fn propose(stewardship: &Stewardship, name: Name, command: ScheduleCommand) {
    let Some(group) = stewardship.group() else { return };
    let plan = group.read_tasks(|state| Some(state.schedules().get(&name)?.plan.clone()));
    let Some(plan) = plan else { return };

    let idempotency_key = None;
    if group.may_start_runs(|node| plan.runs_alone_on(node)).await
        && let Err(error) = stewardship.propose(command, idempotency_key).await
    {
        tracing::debug!(%error, "a planned run was not accepted");
    }
}

/// Returns the median time of the other nodes if there are at least two, and otherwise our own.
fn majority_clock(monitor: &Monitor, rpc: &NodeRpc) -> Wall {
    // With only two clocks, the wrong one cannot be identified.
    match monitor.time_of_others() {
        Some(time) if rpc.peers().len() > 1 => time,
        _ => clock::wall(),
    }
}
