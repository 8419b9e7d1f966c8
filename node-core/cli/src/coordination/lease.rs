//! Implements the commands for locks, elections and semaphores.
//!
//! To the node, all three are leases: a lock has one permit, a semaphore has several, and the
//! leader of an election is the holder of its only permit. Each grant has a fencing token: a
//! growing number by which a resource can reject a former holder. An election calls that token its
//! *term*.

use std::time::Duration;

use covey_cluster_logic::coordination::LockView;
use covey_node::control::{AcquireLease, ReleaseLease, RenewLease, RevokeLease, WatchLease};
use covey_types::lease::LockKey;

use crate::{
    CliResult,
    args::{ElectionVerb, HoldArgs, LockVerb, SemaphoreVerb},
    client::{Client, RESPONSE_TIMEOUT},
    node,
    out::Out,
    text::{self, NodeNameTable},
};

/// Long-poll timeout of one request for changes.
const WATCH_TIMEOUT: Duration = Duration::from_mins(5);
/// Number of permits of a lock or an election, which have one holder at a time.
const SINGLE_PERMIT: u32 = 1;

pub(super) async fn lock(client: &Client, out: &Out, verb: LockVerb) -> CliResult<()> {
    match verb {
        LockVerb::Acquire { name, hold } => {
            acquire(client, out, LockKey::lock(name), SINGLE_PERMIT, hold).await
        }
        LockVerb::Renew { name, token } => renew(client, out, LockKey::lock(name), token).await,
        LockVerb::Release { name, token } => {
            let lock = LockKey::lock(name);
            client
                .change(out, &ReleaseLease { lock, token, key: None }, "lock released")
                .await
        }
        LockVerb::Revoke { name, token } => {
            let lock = LockKey::lock(name);
            client.change(out, &RevokeLease { lock, token }, "lock revoked").await
        }
    }
}

pub(super) async fn election(client: &Client, out: &Out, verb: ElectionVerb) -> CliResult<()> {
    match verb {
        ElectionVerb::Campaign { name, hold } => {
            acquire(client, out, LockKey::election(name), SINGLE_PERMIT, hold).await
        }
        ElectionVerb::Renew { name, term } => {
            renew(client, out, LockKey::election(name), term).await
        }
        ElectionVerb::Resign { name, term } => {
            let request = ReleaseLease { lock: LockKey::election(name), token: term, key: None };
            client
                .change(out, &request, "resigned; the next candidate leads")
                .await
        }
        ElectionVerb::Depose { name, term } => {
            let lock = LockKey::election(name);
            client
                .change(out, &RevokeLease { lock, token: term }, "leader deposed")
                .await
        }
        ElectionVerb::Observe { name, once } => {
            observe(client, out, LockKey::election(name), once).await
        }
    }
}

pub(super) async fn semaphore(client: &Client, out: &Out, verb: SemaphoreVerb) -> CliResult<()> {
    match verb {
        SemaphoreVerb::Acquire { name, permits, hold } => {
            acquire(client, out, LockKey::semaphore(name), permits, hold).await
        }
        SemaphoreVerb::Renew { name, token } => {
            renew(client, out, LockKey::semaphore(name), token).await
        }
        SemaphoreVerb::Release { name, token } => {
            let lock = LockKey::semaphore(name);
            client
                .change(out, &ReleaseLease { lock, token, key: None }, "permit released")
                .await
        }
        SemaphoreVerb::Revoke { name, token } => {
            let lock = LockKey::semaphore(name);
            client
                .change(out, &RevokeLease { lock, token }, "permit revoked")
                .await
        }
    }
}

/// Acquires one of the `permits` of `lock`, and prints its fencing token.
async fn acquire(
    client: &Client,
    out: &Out,
    lock: LockKey,
    permits: u32,
    hold: HoldArgs,
) -> CliResult<()> {
    let HoldArgs { session, lease, wait, key } = hold;
    let request = AcquireLease {
        lock,
        permits: Some(permits),
        session,
        lease_ms: lease.map(text::millis),
        wait_ms: wait.map(text::millis),
        key,
    };

    let limit = wait.unwrap_or_default().saturating_add(RESPONSE_TIMEOUT);
    let grant = client.request_within(&request, limit).await?;
    out.result(&grant, || grant.token.to_string());
    Ok(())
}

async fn renew(client: &Client, out: &Out, lock: LockKey, token: u64) -> CliResult<()> {
    client.change(out, &RenewLease { lock, token }, "lease renewed").await
}

/// Prints the current leader and, unless `once` is set, each later leader. A leader that comes and
/// goes between two requests is missed, but no term is printed twice.
async fn observe(client: &Client, out: &Out, lock: LockKey, once: bool) -> CliResult<()> {
    let names = node::names_for(client, out).await?;

    // The first request returns at once. The later ones wait until the leader changes.
    let mut last_token = None;
    let mut wait = Duration::ZERO;

    while !out.closed() {
        let request =
            WatchLease { lock: lock.clone(), known: last_token, wait_ms: Some(text::millis(wait)) };
        let response = client
            .request_within(&request, wait.saturating_add(RESPONSE_TIMEOUT))
            .await?;

        let token = leader_token(response.found.as_ref());
        let is_first_request = wait.is_zero();
        if is_first_request || token != last_token {
            if out.json {
                out.json_line(&response);
            } else {
                out.line(&leader_text(response.found.as_ref(), &names));
            }
        }

        if once {
            return Ok(());
        }
        last_token = token;
        wait = WATCH_TIMEOUT;
    }

    Ok(())
}

fn leader_token(view: Option<&LockView>) -> Option<u64> {
    view.and_then(|lock| lock.leases.first()).map(|lease| lease.token)
}

fn leader_text(view: Option<&LockView>, names: &NodeNameTable) -> String {
    match view.and_then(|lock| lock.leases.first()) {
        Some(lease) => {
            let node = names.of(lease.holder.node);
            format!("{} on {node} leads in term {}", lease.holder.session, lease.token)
        }
        None => "no leader".to_owned(),
    }
}
