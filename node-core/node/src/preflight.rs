//! Checks of the programs, folders and images that agents would need on this node.
//!
//! Each such need is a *requirement*. The node publishes the requirements that it does not meet, so
//! that agents which need them are placed on other nodes. Before a command stops an agent, `query`
//! asks the node of its next start to check again, and in more depth.

mod query;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_node_logic::{Input, Node};
use covey_runner::{Host, RequirementCheck, StartOccasion, check_requirement};
use covey_types::agent::{Requirement, UnmetRequirements};
use futures::{StreamExt as _, stream};
use parking_lot::Mutex;
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};

pub(crate) use self::query::{PreflightQuery, StartRefusal};
use crate::{
    base::{Base, requests::RequestQueue, ticks::Ticks},
    rpc::NodeRpc,
};

/// Interval of the rounds of checks. A person who has installed a program sees the effect soon, and
/// a round costs a few `stat` calls for each distinct requirement.
const ROUND_INTERVAL: Duration = Duration::from_secs(5);
/// Timeout of one check. It is this long because the container engine reports an unreachable image
/// registry only after its DNS lookups have timed out.
const CHECK_TIMEOUT: Duration = Duration::from_secs(30);
/// Pause before a check that timed out is repeated. It is long, because a folder on a dead network
/// share blocks a thread with each check.
const RETRY_INTERVAL: Duration = Duration::from_mins(30);
/// Number of concurrent checks, so that all images of a large stack time out together.
const CONCURRENCY: usize = 16;
/// Validity of a check for clashes, which lists all containers and networks. It is shorter than the
/// time after which a stack returns to a computer that is back.
const CLASH_TTL: Duration = Duration::from_mins(1);
/// Validity of a check that has found a clash. A takeover may be waiting for its end.
const FOUND_CLASH_TTL: Duration = Duration::from_secs(10);

/// Parts of this node that the check of a whole agent needs.
#[derive(Clone, Debug)]
struct LocalParts {
    requests: RequestQueue,
    host: Host,
}

/// Latest results of the checks; cheap to clone.
#[derive(Clone, Debug, Default)]
struct CheckResults {
    /// `None` if [`Requirement::NoClash`] is not checked.
    local: Option<LocalParts>,
    /// Time at which each requirement is due for its next check.
    valid_until: Arc<Mutex<BTreeMap<Requirement, Instant>>>,
    /// Requirements that failed their latest check, with the causes.
    unmet: watch::Sender<UnmetRequirements>,
}

/// Starts the checks, and answers the queries of members.
pub(crate) fn start(base: &Base, rpc: &NodeRpc) {
    let local = LocalParts { requests: base.requests.clone(), host: base.host.clone() };
    let results = CheckResults { local: Some(local.clone()), ..CheckResults::default() };
    base.supervise_with("checks of requirements", results.clone(), check_in_rounds);
    base.supervise_with("reports of requirements", results.clone(), report);

    rpc.register(move |from, query: PreflightQuery| {
        query.answer(from, local.clone(), results.clone())
    });
}

/// Repeats the checks until the node stops.
async fn check_in_rounds(base: Base, results: CheckResults) {
    // Checks that go through the container engine have their own loop. If the engine or an image
    // registry hangs, the other loop still notices promptly that a network share has been mounted.
    tokio::join!(
        check_selected(&base, &results, asks_engine),
        check_selected(&base, &results, |requirement| !asks_engine(requirement)),
    );
}

/// Returns `true` if checking `requirement` involves the container engine.
fn asks_engine(requirement: &Requirement) -> bool {
    matches!(
        requirement,
        Requirement::Image(_)
            | Requirement::Engine
            | Requirement::EngineSpace
            | Requirement::NoClash(_)
            | Requirement::ShareVolume { .. }
    )
}

/// Checks the requirements that `select` accepts whenever they are due, until the node stops.
async fn check_selected(
    base: &Base,
    results: &CheckResults,
    select: impl Fn(&Requirement) -> bool,
) {
    let mut ticks = Ticks::new(ROUND_INTERVAL, &base.inputs);
    while ticks.next().await {
        let Ok(needed) = base.requests.read(Node::requirements).await else {
            return;
        };
        results.retain(|requirement| needed.contains(requirement));

        let due = needed
            .into_iter()
            .filter(|requirement| select(requirement) && results.is_due(requirement))
            .collect();
        results.check_all(due).await;
    }
}

/// Tells the node's state machine whenever the set of unmet requirements changes.
async fn report(base: Base, results: CheckResults) {
    let mut changes = results.unmet.subscribe();
    loop {
        let unmet = changes.borrow_and_update().clone();
        if base.inputs.send(Input::Unmet(unmet)).await.is_err() {
            return;
        }

        tokio::select! {
            _ = changes.changed() => {}
            () = base.inputs.closed() => return,
        }
    }
}

/// Checks a requirement. Only a clash needs `local`, for the specification of its stack.
async fn check_one(local: Option<&LocalParts>, requirement: &Requirement) -> RequirementCheck {
    let (Requirement::NoClash(name), Some(local)) = (requirement, local) else {
        return check_requirement(requirement).await;
    };

    let name = name.clone();
    let lookup = local
        .requests
        .read(move |node| Some((node.spec_for_arrival(node.spec(&name)?), node.is_portable())));
    let Ok(Some((spec, is_portable))) = lookup.await else {
        return RequirementCheck { unmet: None, valid_for: CLASH_TTL };
    };

    // A laptop is the last choice for a takeover, and a subnet could be in its way in other networks.
    if !is_portable {
        local.host.prepare_networks(&spec).await;
    }

    let unmet = local.host.find_obstacle(&spec, StartOccasion::Move).await;
    let valid_for = if unmet.is_some() { FOUND_CLASH_TTL } else { CLASH_TTL };
    RequirementCheck { unmet, valid_for }
}

impl CheckResults {
    fn is_due(&self, requirement: &Requirement) -> bool {
        self.valid_until
            .lock()
            .get(requirement)
            .is_none_or(|until| *until <= Instant::now())
    }

    /// Forgets the requirements that no agent has any more.
    fn retain(&self, is_needed: impl Fn(&Requirement) -> bool) {
        self.valid_until
            .lock()
            .retain(|requirement, _| is_needed(requirement));
        self.unmet.send_if_modified(|unmet| {
            let count_before = unmet.len();
            unmet.retain(|requirement, _| is_needed(requirement));
            unmet.len() < count_before
        });
    }

    /// Checks requirements, and returns the distinct causes of those that are unmet.
    async fn check_all(&self, requirements: Vec<Requirement>) -> Vec<String> {
        let checks: Vec<_> = requirements
            .into_iter()
            .map(|requirement| self.clone().check(requirement))
            .collect();
        let mut checks = stream::iter(checks).buffer_unordered(CONCURRENCY);

        let mut causes = Vec::new();
        while let Some(cause) = checks.next().await {
            causes.extend(cause);
        }

        causes.sort_unstable();
        causes.dedup();
        causes
    }

    /// Checks a requirement, records the result, and returns the cause if it is unmet.
    async fn check(self, requirement: Requirement) -> Option<String> {
        let result =
            timeout(CHECK_TIMEOUT, Box::pin(check_one(self.local.as_ref(), &requirement))).await;
        let (cause, valid_for) = match result {
            Ok(check) => (check.unmet, check.valid_for),
            Err(_) => {
                // A timeout is no evidence against this node.
                tracing::debug!("check of a requirement timed out; assuming that it is met");
                (None, RETRY_INTERVAL)
            }
        };

        self.valid_until
            .lock()
            .insert(requirement.clone(), Instant::now() + valid_for);
        self.unmet.send_if_modified(|unmet| {
            let previous = match &cause {
                Some(cause) => unmet.insert(requirement, cause.clone()),
                None => unmet.remove(&requirement),
            };
            previous != cause
        });

        cause
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[cfg(unix)]
    #[tokio::test]
    async fn folder_is_unmet_until_it_exists_or_is_no_longer_needed() {
        let parent = tempfile::tempdir().unwrap();
        let path = |name: &str| parent.path().join(name).display().to_string();
        let folders = vec![Requirement::Folder(path("a")), Requirement::Folder(path("b"))];
        let results = CheckResults::default();
        assert_eq!(results.check_all(folders.clone()).await.len(), 2);

        std::fs::create_dir(path("a")).unwrap();

        assert!(folders.iter().all(|folder| results.is_due(folder)));
        assert_eq!(results.check_all(folders).await, [format!("there is no folder {}", path("b"))]);
        assert_eq!(results.unmet.borrow().len(), 1);
        results.retain(|_| false);
        assert!(results.unmet.borrow().is_empty());
    }

    #[test]
    fn query_keeps_its_encoding() {
        crate::rpc::check_corpus::<PreflightQuery>();
    }
}
