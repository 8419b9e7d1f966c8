//! Background task of the steward of schedules.

use std::time::Duration;

use covey_cluster_logic::{
    cluster_state::{ClusterState, StatePart},
    schedules::{Schedule, ScheduleCommand, Schedules},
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

/// Starts the steward of schedules.
pub(crate) fn start(base: &Base, monitor: Monitor, rpc: NodeRpc) {
    base.supervise("schedule steward", move |base| {
        follow(base.stewardship(StatePart::Schedules), monitor.clone(), rpc.clone())
    });
}

/// Runs until the node stops.
async fn follow(mut stewardship: Stewardship, monitor: Monitor, rpc: NodeRpc) {
    let mut last_change_count = None;
    let mut next_round_at = Instant::now();
    loop {
        let changes = stewardship.read_local(|state| state.schedules().changes());
        // `None` unless this node is the steward.
        let change_count = changes.filter(|_| stewardship.is_steward(Schedules::STEWARD_KEY));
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
    let correction = |(name, schedule): (&Name, &Schedule)| {
        let calendar = Calendar::new(&schedule.plan.cron, &schedule.plan.zone).ok()?;
        let last = calendar.realigned(schedule, now)?;
        Some(ScheduleCommand::Realign { name: name.clone(), after: schedule.last, last })
    };
    let read_corrections = |state: &ClusterState| -> Vec<ScheduleCommand> {
        state.schedules().iter().filter_map(correction).collect()
    };
    let corrections = stewardship.read_local(read_corrections).unwrap_or_default();
    for result in
        join_all(corrections.into_iter().map(|command| stewardship.propose(command, None))).await
    {
        if let Err(error) = result {
            tracing::debug!(%error, "a schedule was not realigned");
        }
    }
}

/// Proposes what is due at `now`, and returns the time from `now` to the next round.
async fn run_round(stewardship: &Stewardship, now: Wall) -> Duration {
    let read_steps = |state: &ClusterState| -> Vec<(Name, Wall, Due)> {
        let step = |(name, schedule): (&Name, &Schedule)| {
            let plan = &schedule.plan;
            let last = schedule.last;
            let calendar = Calendar::new(&plan.cron, &plan.zone);
            let due = calendar.and_then(|calendar| calendar.due(plan.missed, last, now));
            // Only a later version of Covey stores a plan that this version cannot read.
            Some((name.clone(), last, due.ok()?))
        };
        state.schedules().iter().filter_map(step).collect()
    };
    let mut pause = CHECK_INTERVAL;
    let mut proposals = Vec::new();
    for (name, after, due) in stewardship.read_local(read_steps).unwrap_or_default() {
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

/// Proposes the decision on a planned time. With a single voter, does nothing if another member
/// may be starting runs on its own.
async fn propose(stewardship: &Stewardship, name: Name, command: ScheduleCommand) {
    let Some(group) = stewardship.group() else { return };
    let plan = group.read_tasks(|state| Some(state.schedules().get(&name)?.plan.clone()));
    let Some(plan) = plan else { return };
    if group.may_start_runs(|node| plan.runs_alone_on(node)).await
        && let Err(error) = stewardship.propose(command, None).await
    {
        tracing::debug!(%error, "a planned run was not accepted");
    }
}

/// Returns the wall clock, corrected if most other nodes have another time.
fn majority_clock(monitor: &Monitor, rpc: &NodeRpc) -> Wall {
    // With only two clocks, the wrong one cannot be identified.
    monitor.time_of_others().filter(|_| rpc.peers().len() > 1).unwrap_or_else(clock::wall)
}
