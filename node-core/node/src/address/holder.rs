//! Task that makes the leases of the address helper match the node's plan.

use std::{net::Ipv4Addr, sync::atomic::Ordering, time::Duration};

use covey_node_logic::Input;
use covey_types::address::{AddressPlan, AddressReport, HelperState, HoldState, WantedHold};
use covey_vip::{AddressState, Client, ClientError, Hold, Status};
use futures::future::try_join_all;
use tokio::time::{Instant, sleep, timeout};

use super::{Addresses, BOOT_TIMEOUT, LocalAddresses, is_allowed};
use crate::base::Base;

/// Interval of polls for an address that is not raised yet, and of attempts to reconnect.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Time after a change of the plan during which the helper is polled between renewals.
const POLL_TIMEOUT: Duration = Duration::from_secs(5);
/// Longest wait for the probes of new leases, so that they never delay the next renewal.
const PROBE_TIMEOUT: Duration = Duration::from_millis(500);
/// Time for the helper to restart, as in an upgrade, before it is reported as missing. With the
/// second between renewals, this stays within the shortest lease of 3 s.
const RESTART_TIMEOUT: Duration = Duration::from_millis(1_500);

/// Carries out each renewal, and reports changes of the result, until the node stops.
pub(super) async fn run(base: Base, addresses: Addresses) {
    let mut renewals = addresses.0.renewals.subscribe();
    let mut previous = AddressPlan::default();
    let mut poll_until = Instant::now();
    let mut boot_deadline = addresses.0.marker.is_set().then(|| Instant::now() + BOOT_TIMEOUT);

    // The first renewal may have come before this task started.
    if renewals.borrow().0 > 0 {
        renewals.mark_changed();
    }

    while renewals.changed().await.is_ok() {
        let (number, plan) = renewals.borrow_and_update().clone();
        if plan != previous {
            poll_until = Instant::now() + POLL_TIMEOUT;
        }

        let mut status = carry_out(&addresses, &plan).await;

        // A report of a missing helper would drive this computer's stacks to another one.
        if is_starting(status.as_ref().err(), boot_deadline, Instant::now()) {
            continue;
        }
        boot_deadline = None;
        if plan.configured.is_empty() && matches!(status, Err(ClientError::Missing)) {
            // The helper was uninstalled, and its leases with it.
            addresses.0.marker.set(false).await;
        }

        loop {
            let is_raising = status.as_ref().is_ok_and(|status| {
                status.leases.values().any(|state| *state != AddressState::Held)
            });
            publish(&base, &addresses, number, report_of(&plan, status)).await;
            if !is_raising || Instant::now() >= poll_until {
                break;
            }

            // The helper keeps trying by itself, but does not say when it succeeds.
            if timeout(POLL_INTERVAL, renewals.changed()).await.is_ok() {
                renewals.mark_changed();
                break;
            }
            let Some(client) = addresses.client() else { break };
            let Ok(latest) = client.status(&configured(&plan)).await else {
                break;
            };
            status = Ok(latest);
        }

        if plan.configured.is_empty() {
            addresses.set_client(None);
        }
        previous = plan;
    }
}

/// Returns `true` if `error` may come from a helper that starts, or is upgraded, after the node.
fn is_starting(error: Option<&ClientError>, deadline: Option<Instant>, now: Instant) -> bool {
    matches!(error, Some(ClientError::Missing | ClientError::Outdated | ClientError::Io(_)))
        && deadline.is_some_and(|deadline| now < deadline)
}

/// Applies `plan`, and tries again for a moment if that loses the session.
async fn carry_out(addresses: &Addresses, plan: &AddressPlan) -> Result<Status, ClientError> {
    let had_session = addresses.client().is_some();
    let deadline = Instant::now() + RESTART_TIMEOUT;

    loop {
        let error = match apply(addresses, plan).await {
            Ok(status) => return Ok(status),
            Err(error) => error,
        };
        addresses.set_client(None);

        if !had_session {
            return Err(error);
        }
        if Instant::now() >= deadline {
            tracing::warn!(%error, "lost the address helper");
            return Err(error);
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Releases and renews leases, and returns the state of the helper afterwards.
async fn apply(addresses: &Addresses, plan: &AddressPlan) -> Result<Status, ClientError> {
    let client = match addresses.client() {
        Some(client) => client,
        None => Client::connect(&covey_vip::socket_path()).await?,
    };
    addresses.set_client(Some(client.clone()));

    let status = client.status(&configured(plan)).await?;
    let (releases, holds) = changes(plan, &status);
    let has_leases = !status.leases.is_empty() || !holds.is_empty();
    let is_candidate = plan.configured.values().any(|ip| status.allowed.contains(ip));
    addresses.0.marker.set(has_leases || is_candidate).await;
    if !has_leases {
        return Ok(status);
    }

    for ip in releases {
        client.release(ip).await?;
    }
    let requests: Vec<_> = holds.into_iter().map(|hold| client.hold(hold)).collect();
    if let Ok(result) = timeout(PROBE_TIMEOUT, try_join_all(requests)).await {
        result?;
    }

    client.status(&configured(plan)).await
}

fn configured(plan: &AddressPlan) -> Vec<Ipv4Addr> {
    plan.configured.values().copied().collect()
}

/// Returns the leases to release, and those to start or renew.
fn changes(plan: &AddressPlan, status: &Status) -> (Vec<Ipv4Addr>, Vec<Hold>) {
    // After a restart, a stack's address keeps the deadline that its containers have.
    let stacks = LocalAddresses::of(plan).stacks;
    let is_inherited = |ip: Ipv4Addr| {
        plan.is_provisional && stacks.contains(&ip) && status.leases.contains_key(&ip)
    };

    let mut releases: Vec<Ipv4Addr> = status.leases.keys().copied().collect();
    releases.retain(|ip| !is_inherited(*ip) && plan.holds.iter().all(|hold| hold.ip != *ip));

    let holds = plan
        .holds
        .iter()
        .filter(|hold| !is_inherited(hold.ip) && status.allowed.contains(&hold.ip))
        .map(to_request)
        .collect();
    (releases, holds)
}

fn to_request(wanted: &WantedHold) -> Hold {
    Hold {
        ip: wanted.ip,
        lease: wanted.lease,
        ends_with_connection: wanted.ends_with_connection,
        router: wanted.router,
        needs_router: wanted.needs_router,
        handover_from: wanted.handover_from.clone(),
    }
}

/// Describes the helper's state for the state machine.
fn report_of(plan: &AddressPlan, status: Result<Status, ClientError>) -> AddressReport {
    let helper = match &status {
        Ok(status) => HelperState::Ready(status.allowed.iter().copied().collect()),
        Err(ClientError::Unsupported) => HelperState::Unsupported,
        Err(ClientError::Busy) => HelperState::Busy,
        Err(ClientError::Outdated) => HelperState::Outdated,
        Err(ClientError::Missing | ClientError::NotAllowed | ClientError::Io(_)) => {
            HelperState::Missing
        }
    };

    let ips = configured(plan);
    let needs_command = !matches!(helper, HelperState::Unsupported | HelperState::Busy)
        && ips.iter().any(|ip| !is_allowed(&helper, *ip));
    let command = needs_command.then(|| covey_vip::allow_command(&ips));

    let Status { leases, macs, .. } = status.unwrap_or_default();
    let holds = leases
        .iter()
        .filter_map(|(ip, state)| Some((*ip, hold_state(state)?)))
        .collect();
    AddressReport { helper, command, macs, holds, ..AddressReport::default() }
}

/// Returns the result of a lease; `None` if it has none yet.
fn hold_state(state: &AddressState) -> Option<HoldState> {
    Some(match state {
        AddressState::Free | AddressState::Probing => return None,
        AddressState::Held => HoldState::Held,
        AddressState::InUse(mac) => HoldState::InUse(*mac),
        AddressState::OtherNetwork => HoldState::OtherNetwork,
        AddressState::RouterSilent => HoldState::RouterSilent,
        AddressState::NoNetwork => HoldState::NoNetwork,
        AddressState::NotAllowed | AddressState::Reserved | AddressState::Failed(_) => {
            HoldState::Failed(state.to_string())
        }
    })
}

/// Stores the report on the renewal `number`, and passes it to the state machine if it is new.
async fn publish(base: &Base, addresses: &Addresses, number: u64, mut report: AddressReport) {
    report.is_web_port_taken = addresses.0.is_web_port_taken.load(Ordering::Relaxed);

    let (_, previous) = addresses.0.reports.send_replace((number, report.clone()));
    if report != previous {
        tracing::debug!(?report, "virtual addresses changed");
        // The queue is closed when the node stops, but its last plan must still be carried out.
        let _ = base.inputs.send(Input::Addresses(Box::new(report))).await;
    }
}

#[cfg(test)]
mod tests {
    use covey_types::{Name, address::AddressUse};

    use super::*;

    const CLUSTER: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 200);
    const STACK: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 201);

    #[test]
    fn unwanted_lease_is_released_even_if_it_was_never_raised() {
        let (releases, _) = changes(&plan(), &status());

        assert_eq!(releases, [CLUSTER, STACK]);
    }

    #[test]
    fn restarted_node_leaves_the_lease_of_a_stack_alone() {
        let plan = AddressPlan { is_provisional: true, ..plan() };

        assert_eq!(changes(&plan, &status()), (vec![CLUSTER], Vec::new()));
    }

    #[test]
    fn only_a_helper_that_was_used_before_gets_time_to_start() {
        let now = Instant::now();
        let end = now + BOOT_TIMEOUT;
        let missing = ClientError::Missing;

        assert!(is_starting(Some(&missing), Some(end), now));
        assert!(!is_starting(Some(&missing), Some(end), end));
        assert!(!is_starting(Some(&missing), None, now));
        assert!(!is_starting(Some(&ClientError::NotAllowed), Some(end), now));
    }

    #[test]
    fn command_is_reported_only_where_it_helps() {
        let has_command = |status| report_of(&plan(), status).command.is_some();

        assert!(has_command(Err(ClientError::Missing)));
        assert!(has_command(Ok(Status { allowed: vec![CLUSTER], ..status() })));
        assert!(!has_command(Ok(status())));
        assert!(!has_command(Err(ClientError::Unsupported)));
    }

    fn plan() -> AddressPlan {
        let stack = AddressUse::Stack(Name::new("dns").unwrap());
        let configured = [(AddressUse::Cluster, CLUSTER), (stack, STACK)].into();
        AddressPlan { configured, ..AddressPlan::default() }
    }

    fn status() -> Status {
        let leases = [(CLUSTER, AddressState::InUse([2; 6])), (STACK, AddressState::Held)].into();
        Status { allowed: vec![CLUSTER, STACK], leases, ..Status::default() }
    }
}
