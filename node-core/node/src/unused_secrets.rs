//! Removal of the secrets that Covey has made, once nothing uses them.
//!
//! The users of a secret are the stored versions of agents, schedules, unfinished jobs and
//! workflows, and the settings. Another member may have added a user of which this node has not
//! heard yet. So nothing is removed unless all admins are online and Raft confirms its state.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_cluster_logic::{
    cluster_state::ClusterState, settings::credential_secrets, tasks::TaskState,
};
use covey_node_logic::{
    Command,
    secrets::{SecretUse, is_credential},
};
use covey_os::clock;
use covey_types::{Wall, agent::ProjectDocument, secret::SecretName};
use tokio::time::{Instant, sleep};

use crate::{base::Base, settings::NodeSettings};

/// Interval between two checks.
const INTERVAL: Duration = Duration::from_secs(3);
/// Time without a user after which a secret is removed: many rounds of gossip.
const UNUSED_TIME: Duration = Duration::from_secs(9);
/// Additional time after an admin was offline, in which its changes arrive.
const RETURN_TIME: Duration = Duration::from_mins(1);
/// Time that a compose text or a credential has to get its first user. These are stored in advance,
/// and an adoption or a restore may copy data for days.
const GRACE_TIME: Duration = Duration::from_hours(7 * 24);
/// Time for which a rollback of the settings can bring back a credential.
const ROLLBACK_TIME: Duration = Duration::from_hours(1);
/// Time for the Raft leader to confirm the state.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(2);

/// Starts the removal of unused secrets.
pub(crate) fn start(base: &Base, settings: NodeSettings) {
    base.supervise("unused secrets", move |base| run(base, settings.clone()));
}

async fn run(base: Base, settings: NodeSettings) {
    let mut tracker = UseTracker::default();
    loop {
        sleep(INTERVAL).await;
        if sweep(&base, &settings, &mut tracker).await.is_none() {
            tracker.interrupt(Instant::now());
        }
    }
}

/// Removes the secrets that are due. Returns `None` if this node may not know all users.
async fn sweep(base: &Base, settings: &NodeSettings, tracker: &mut UseTracker) -> Option<()> {
    let (mut secrets, admins) = base
        .requests
        .read(|node| (node.automatic_secrets(), node.present_secret_users()))
        .await
        .ok()?;
    if secrets.is_empty() {
        return Some(());
    }

    // The owner removes its secrets, and one admin those of former admins.
    let admins = admins?;
    secrets.retain(|secret| {
        let is_orphan = !admins.contains(&secret.owner);
        if is_orphan {
            admins.first() == Some(&base.id)
        } else {
            secret.owner == base.id
        }
    });

    let group = base.consensus.group()?;
    let mark_used = |secrets: &mut Vec<SecretUse>| {
        if secrets.iter().any(|secret| !secret.is_used) {
            let (mut used, _) = group.read_local(used_by_jobs);
            used.extend(used_by_settings(settings, ROLLBACK_TIME));
            for secret in secrets {
                secret.is_used |= used.contains(&secret.name);
            }
        }
    };
    mark_used(&mut secrets);
    if tracker.due(&secrets, Instant::now(), clock::wall()).is_empty() {
        return Some(());
    }

    // The empty read brings the local replica up to date. It takes time, so we look again.
    group.read_linearizable(CONFIRM_TIMEOUT, |_| ()).await.ok()?;
    let mut current = base
        .requests
        .read(covey_node_logic::Node::automatic_secrets)
        .await
        .ok()?;
    current.retain(|now| secrets.iter().any(|before| before.name == now.name));
    mark_used(&mut current);

    for name in tracker.due(&current, Instant::now(), clock::wall()) {
        base.requests
            .command(base.id, Command::RemoveSecret { name })
            .await
            .ok()?;
    }
    Some(())
}

/// Returns the secrets of the jobs that may still start.
fn used_by_jobs(state: &ClusterState) -> BTreeSet<SecretName> {
    let tasks = state
        .tasks()
        .iter()
        .filter(|(_, task)| !matches!(task.state, TaskState::Ended { .. }))
        .map(|(_, task)| &task.spec);
    let schedules = state.schedules().iter().map(|(_, schedule)| &schedule.plan.task);
    let steps = state.workflows().iter().flat_map(|workflow| workflow.planned_tasks());

    tasks
        .chain(schedules)
        .chain(steps)
        .filter_map(|task| task.payload.job())
        .flat_map(|job| job.secrets.iter().cloned())
        .collect()
}

/// Returns the secrets to which the settings refer, or have referred within the last `period`.
pub(crate) fn used_by_settings(settings: &NodeSettings, period: Duration) -> BTreeSet<SecretName> {
    let mut used = BTreeSet::new();
    for setting in settings.view().settings {
        for layer in &setting.layers {
            used.extend(credential_secrets(&setting.key, &layer.value));
        }
    }

    let now = clock::wall();
    let recent = settings
        .versions(0)
        .into_iter()
        .filter(|it| now.since(it.at) < period);
    for edit in recent.flat_map(|version| version.edits) {
        used.extend(credential_secrets(edit.key.as_str(), &edit.old.unwrap_or_default()));
    }
    used
}

/// Times since which secrets are unused.
#[derive(Debug, Default)]
struct UseTracker {
    secrets: BTreeMap<SecretName, TrackedSecret>,
    /// Time before which nothing is due.
    paused_until: Option<Instant>,
}

#[derive(Clone, Copy, Debug)]
struct TrackedSecret {
    /// Time of the secret's last change. A new value has to get its first user again.
    at: Wall,
    was_used: bool,
    unused_since: Option<Instant>,
}

impl UseTracker {
    /// Notes that users may have been missed.
    fn interrupt(&mut self, now: Instant) {
        self.paused_until = Some(now + RETURN_TIME);
    }

    /// Records the state of all `secrets`, and returns those to remove.
    fn due(&mut self, secrets: &[SecretUse], now: Instant, wall: Wall) -> Vec<SecretName> {
        let earlier = std::mem::take(&mut self.secrets);
        let is_paused = self.paused_until.is_some_and(|until| now < until);

        let mut due = Vec::new();
        for SecretUse { name, at, is_used, .. } in secrets {
            let known = earlier.get(name).filter(|known| known.at == *at);
            let was_used = *is_used || known.is_some_and(|known| known.was_used);
            let unused_since =
                (!is_used).then(|| known.and_then(|known| known.unused_since).unwrap_or(now));
            self.secrets
                .insert(name.clone(), TrackedSecret { at: *at, was_used, unused_since });

            let is_stored_in_advance = is_credential(name) || ProjectDocument::is_part(name);
            let had_its_chance = !is_stored_in_advance || was_used || wall.since(*at) > GRACE_TIME;
            let is_unused = unused_since.is_some_and(|since| now - since >= UNUSED_TIME);
            if is_unused && had_its_chance && !is_paused {
                due.push(name.clone());
            }
        }
        due
    }
}

#[cfg(test)]
mod tests {
    use covey_types::NodeId;

    use super::*;

    /// Returns `true` if a secret from the time 0 is due after `seconds`.
    fn is_due(tracker: &mut UseTracker, start: Instant, seconds: u64, is_used: bool) -> bool {
        let name = SecretName::new("alerts.smtp/CREDENTIAL_1a").unwrap();
        let owner: NodeId = "01".repeat(32).parse().unwrap();
        let secret = SecretUse { name, owner, at: Wall(0), is_used };
        let now = start + Duration::from_secs(seconds);
        !tracker.due(&[secret], now, Wall(seconds * 1_000)).is_empty()
    }

    #[test]
    fn secret_is_due_soon_after_its_last_user() {
        let (mut tracker, start) = (UseTracker::default(), Instant::now());

        let checks = [(0, true), (3, false), (6, true), (9, false), (15, false), (18, false)];
        let due = checks.map(|(seconds, is_used)| is_due(&mut tracker, start, seconds, is_used));

        assert_eq!(due, [false, false, false, false, false, true]);
    }

    #[test]
    fn secret_waits_for_its_first_user() {
        let (mut tracker, start) = (UseTracker::default(), Instant::now());

        let due = [0, 600_000, 610_000].map(|seconds| is_due(&mut tracker, start, seconds, false));

        assert_eq!(due, [false, false, true]);
    }

    #[test]
    fn secret_waits_for_the_changes_of_a_returning_admin() {
        let (mut tracker, start) = (UseTracker::default(), Instant::now());
        is_due(&mut tracker, start, 0, true);

        tracker.interrupt(start);

        let due = [3, 30, 61].map(|seconds| is_due(&mut tracker, start, seconds, false));
        assert_eq!(due, [false, false, true]);
    }
}
