//! Reports whether the targets of reservations are available.
//!
//! A reservation gives one user, its *holder*, a target such as a computer for a span of time. The
//! Raft state machine needs to know whether the holder can really use the target, but can't see
//! that itself. So it lists the times at which it wants a report, and this task proposes the
//! reports. Only a reservation's *steward* reports on it: one live member, chosen by hashing.

use std::time::Duration;

use covey_cluster_logic::{
    cluster_state::StatePart,
    market::{
        MarketCommand,
        reservation::{ReservationCommand, ReservationTarget, ReservationView, Reservations},
    },
};
use covey_node_logic::Node;
use covey_os::clock;
use covey_types::account::Account;
use tokio::time::sleep;

use crate::{
    base::{Base, stewardship::Stewardship},
    gateway::Gateway,
};

/// Pause after sending reports. It gives this node time to apply them, so that they are not sent
/// twice, and is also the retry delay if they failed.
const REPORT_PAUSE: Duration = Duration::from_millis(250);
/// Maximum time between two checks while a report is planned. One long timer could miss the
/// planned time, because the wall clock may jump and timers stop while the computer sleeps.
const MAX_CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Delay that batches further changes into one check.
const BATCH_DELAY: Duration = Duration::from_millis(50);

/// Starts the steward of reservations.
pub(crate) fn start(base: &Base, gateway: Gateway) {
    base.supervise_with("reservation steward", gateway, run);
}

/// Runs the steward until the node stops.
async fn run(base: Base, gateway: Gateway) {
    let mut stewardship = base.stewardship(StatePart::Market);
    loop {
        let pause = report_due(&base, &stewardship, &gateway).await;

        tokio::select! {
            is_running = stewardship.changed() => if !is_running { return },
            () = sleep(pause.unwrap_or_default()), if pause.is_some() => {}
        }
        sleep(BATCH_DELAY).await;
    }
}

/// Makes the due reports. Returns the time until the next check; `None` if no report is planned.
async fn report_due(base: &Base, stewardship: &Stewardship, gateway: &Gateway) -> Option<Duration> {
    let schedule = stewardship.read_local(|state| state.market_state().reservations().schedule());
    let Some(mut schedule) = schedule else {
        // The log may still be replaying. No change is signalled when that ends, so poll.
        return Some(MAX_CHECK_INTERVAL);
    };

    schedule
        .retain(|(_, view)| stewardship.is_steward(&Reservations::steward_key(view.reservation)));

    let now = clock::wall();
    for (at, view) in &schedule {
        if *at > now {
            continue;
        }

        let is_available = is_available(base, stewardship, gateway, view).await;
        let report = ReservationCommand::Report { reservation: view.reservation, is_available };
        let idempotency_key = None;
        if let Err(error) = stewardship
            .propose(MarketCommand::from(report), idempotency_key)
            .await
        {
            tracing::debug!(reservation = view.reservation, %error, "report was not committed");
        }
    }

    let next = schedule.iter().map(|(at, _)| *at).min()?;
    if next <= now {
        return Some(REPORT_PAUSE);
    }
    Some(next.since(now).min(MAX_CHECK_INTERVAL))
}

/// Returns `true` if the holder can use the target now.
async fn is_available(
    base: &Base,
    stewardship: &Stewardship,
    gateway: &Gateway,
    view: &ReservationView,
) -> bool {
    let target = &view.terms.target;
    let ReservationTarget::Computer(id) = *target else {
        // The target is a model, and the gateway knows whether a server has it.
        return gateway.serves_holder(target, &Account::Owner(view.holder));
    };
    if !stewardship.can_run_programs(id) {
        return false;
    }

    // A computer that is cordoned or draining takes no jobs.
    let takes_jobs = base.requests.read(move |node: &Node| {
        node.nodes()
            .iter()
            .any(|member| member.id == id && member.scheduling.is_none())
    });
    takes_jobs.await.unwrap_or(false)
}
