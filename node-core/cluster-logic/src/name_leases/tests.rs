//! Tests of exclusive names, which apply one log entry at a time.

use std::time::Duration;

use covey_types::{
    ids::{Name, NodeId},
    lease::{LeaseHolder, LockKey},
    metadata::Metadata,
    time::Wall,
    wire,
};

use super::{
    NameClaim, NameLease, NameLeaseCommand, NameLeaseError, NameLeaseResponse, NameLeases,
};
use crate::{
    cluster_state::{ApplyError, ApplyResponse, ClusterState, ProposalEntry},
    coordination::{CoordinationCommand as LeaseCommand, CoordinationResponse as LeaseResponse},
};

const NODE: NodeId = NodeId([1; 32]);
const OTHER_NODE: NodeId = NodeId([2; 32]);
const LEASE: Duration = Duration::from_secs(6);

#[test]
fn name_has_one_holder_until_it_is_released() {
    let mut log = Log::default();
    let first_lease = log.acquire_lease(NODE, "a");
    let second_lease = log.acquire_lease(OTHER_NODE, "a");

    let first_token = log.claim(NODE, first_lease, "x").unwrap();
    let result = log.claim(OTHER_NODE, second_lease, "x");
    log.release(NODE, "x", first_token);
    let second_token = log.claim(OTHER_NODE, second_lease, "x").unwrap();

    assert_eq!(result, Err(NameLeaseError::Taken { by: NODE }));
    assert!(second_token > first_token, "tokens grow");
    assert_eq!(log.holder("x"), Some(OTHER_NODE));
}

#[test]
fn name_that_is_claimed_again_keeps_its_token() {
    let mut log = Log::default();
    let lease = log.acquire_lease(NODE, "a");
    let token = log.claim(NODE, lease, "x").unwrap();
    let before = log.name_lease("x").unwrap().clone();

    log.claim(NODE, lease, "x").unwrap();

    assert_eq!(log.name_lease("x").unwrap().token, token);
    assert_eq!(*log.name_lease("x").unwrap(), before);
}

#[test]
fn names_end_with_the_lease_and_are_free() {
    let mut log = Log::default();
    let first_lease = log.acquire_lease(NODE, "a");
    let second_lease = log.acquire_lease(OTHER_NODE, "a");
    for name in ["x", "y"] {
        log.claim(NODE, first_lease, name).unwrap();
    }
    log.claim(OTHER_NODE, second_lease, "z").unwrap();

    log.expire(NODE, first_lease, first_lease);

    assert_eq!(["x", "y", "z"].map(|name| log.holder(name)), [None, None, Some(OTHER_NODE)]);
    assert_eq!(log.claim(NODE, first_lease, "x"), Err(NameLeaseError::Lapsed));
}

/// The leader proposed the expiry before it had applied the renewal.
#[test]
fn stale_expiry_of_a_renewed_lease_frees_nothing() {
    let mut log = Log::default();
    let lease = log.acquire_lease(NODE, "a");
    log.claim(NODE, lease, "x").unwrap();
    log.lease_command(NODE, LeaseCommand::Renew { lock: LockKey::names(NODE), token: lease });

    log.expire(NODE, lease, lease);

    assert_eq!(log.holder("x"), Some(NODE));
}

/// A restarted node ends the lease of its earlier process, with all names under it.
#[test]
fn later_incarnation_inherits_no_names() {
    let mut log = Log::default();
    let old_lease = log.acquire_lease(NODE, "earlier");
    log.claim(NODE, old_lease, "x").unwrap();

    log.lease_command(NODE, LeaseCommand::Release { lock: LockKey::names(NODE), token: old_lease });
    let new_lease = log.acquire_lease(NODE, "later");

    assert_eq!(log.holder("x"), None);
    assert_eq!(
        log.claim(NODE, old_lease, "x"),
        Err(NameLeaseError::Lapsed),
        "a proposal that was in flight under the old lease"
    );
    assert!(log.claim(NODE, new_lease, "x").is_ok());
}

#[test]
fn lease_of_another_node_cannot_be_used_or_released() {
    let lock = LockKey::names(NODE);
    let commands = [
        LeaseCommand::Renew { lock: lock.clone(), token: 1 },
        LeaseCommand::Release { lock: lock.clone(), token: 1 },
        LeaseCommand::Revoke { lock, token: 1 },
    ];

    assert!(commands.iter().all(|command| command.check_for_user().is_err()));
    assert_eq!(
        commands.each_ref().map(|command| command.is_allowed_for(OTHER_NODE)),
        [false, false, false]
    );
    assert_eq!(
        commands.each_ref().map(|command| command.is_allowed_for(NODE)),
        [true, true, false]
    );
}

#[test]
fn command_with_an_expired_token_changes_nothing() {
    let mut log = Log::default();
    let lease = log.acquire_lease(NODE, "a");
    let old_token = log.claim(NODE, lease, "x").unwrap();
    log.release(NODE, "x", old_token);
    let new_token = log.claim(NODE, lease, "x").unwrap();

    log.release(NODE, "x", old_token);
    log.release(OTHER_NODE, "x", new_token);
    let response = log.set_metadata("x", old_token, None, "3");

    assert_eq!(log.name_lease("x").unwrap().token, new_token);
    assert_eq!(response, Err(NameLeaseError::Fenced { name: name("x"), token: old_token }));
}

#[test]
fn metadata_supports_compare_and_set() {
    let mut log = Log::default();
    let lease = log.acquire_lease(NODE, "a");
    let token = log.claim(NODE, lease, "x").unwrap();
    let first_revision = log.name_lease("x").unwrap().claim.revision;

    let second_revision = log.set_metadata("x", token, Some(first_revision), "3").unwrap();
    let conflict = log.set_metadata("x", token, Some(first_revision), "7");
    let unchanged_revision = log.set_metadata("x", token, None, "3").unwrap();

    assert!(second_revision > first_revision);
    assert_eq!(conflict, Err(NameLeaseError::Conflict { revision: second_revision }));
    assert_eq!(unchanged_revision, second_revision);
}

/// A revision from an earlier lease of the name does not match a revision of this one.
#[test]
fn revisions_are_never_reused() {
    let mut log = Log::default();
    let lease = log.acquire_lease(NODE, "a");
    let token = log.claim(NODE, lease, "x").unwrap();
    let first = log.set_metadata("x", token, None, "3").unwrap();
    log.release(NODE, "x", token);

    log.claim(NODE, lease, "x").unwrap();

    assert!(log.name_lease("x").unwrap().claim.revision > first);
}

#[test]
fn each_name_of_a_batch_is_granted_or_refused_separately() {
    let mut log = Log::default();
    let first_lease = log.acquire_lease(NODE, "a");
    let second_lease = log.acquire_lease(OTHER_NODE, "a");
    log.claim(NODE, first_lease, "y").unwrap();

    let names = ["x", "y", "z"].map(name_claim).to_vec();
    let result = log.execute(OTHER_NODE, NameLeaseCommand::Claim { lease: second_lease, names });

    let index = log.cluster_state.revision();
    let refused = vec![(1, NameLeaseError::Taken { by: NODE })];
    assert_eq!(result, Ok(NameLeaseResponse::Claimed { index, refused }));
    assert_eq!(
        ["x", "y", "z"].map(|name| log.holder(name)),
        [Some(OTHER_NODE), Some(NODE), Some(OTHER_NODE)]
    );
}

#[test]
fn name_that_is_held_for_another_agent_is_refused() {
    let mut log = Log::default();
    let lease = log.acquire_lease(NODE, "a");
    log.claim(NODE, lease, "x").unwrap();

    let request = NameClaim { holder: Some(name("printer")), ..name_claim("x") };
    let result = log.execute(NODE, NameLeaseCommand::Claim { lease, names: vec![request] });

    let refused = vec![(0, NameLeaseError::HeldFor { holder: None })];
    assert_eq!(
        result,
        Ok(NameLeaseResponse::Claimed {
            index: log.cluster_state.name_leases().last_change(),
            refused
        })
    );
}

#[test]
fn batch_that_is_too_large_is_refused_whole() {
    let mut log = Log::default();
    let lease = log.acquire_lease(NODE, "a");

    let names = (0..=NameLeaseCommand::MAX_NAMES)
        .map(|number| name_claim(&format!("n{number}")))
        .collect();
    let result = log.execute(NODE, NameLeaseCommand::Claim { lease, names });

    let count = NameLeaseCommand::MAX_NAMES + 1;
    let max = NameLeaseCommand::MAX_NAMES;
    assert_eq!(result, Err(NameLeaseError::TooMany { count, max }));
    assert_eq!(log.cluster_state.name_leases().iter().count(), 0);
}

#[test]
fn number_of_held_names_is_bounded() {
    let mut log = Log::default();
    let lease = log.acquire_lease(NODE, "a");
    let names: Vec<NameClaim> = (0..NameLeases::CAPACITY)
        .map(|number| name_claim(&format!("n{number}")))
        .collect();
    for names in names.chunks(NameLeaseCommand::MAX_NAMES) {
        log.execute(NODE, NameLeaseCommand::Claim { lease, names: names.to_vec() })
            .unwrap();
    }
    let token = log.name_lease("n0").unwrap().token;

    let result = log.claim(NODE, lease, "another");
    log.release(NODE, "n0", token);

    assert_eq!(result, Err(NameLeaseError::Full { capacity: NameLeases::CAPACITY }));
    assert!(log.claim(NODE, lease, "another").is_ok());
}

#[test]
fn followers_get_the_changes_or_a_gap() {
    let mut log = Log::default();
    let lease = log.acquire_lease(NODE, "a");
    let token = log.claim(NODE, lease, "x").unwrap();
    let revision = log.cluster_state.revision();
    log.release(NODE, "x", token);
    log.claim(NODE, lease, "y").unwrap();
    let changed_names = |log: &Log, revision| {
        let names = log.cluster_state.name_leases().changed_after(revision);
        names.map(|names| names.map(Name::to_string).collect::<Vec<_>>())
    };

    assert_eq!(changed_names(&log, revision), Some(vec!["y".to_owned(), "x".to_owned()]));
    assert_eq!(changed_names(&log, log.cluster_state.revision()), Some(Vec::new()));
    let bytes = wire::to_bytes(&log.cluster_state).unwrap();
    let copy: ClusterState = wire::from_bytes(&bytes).unwrap();
    assert_eq!(copy, log.cluster_state);

    for _ in 0..NameLeases::MAX_RECENT_CHANGES {
        let token = log.claim(NODE, lease, "x").unwrap();
        log.release(NODE, "x", token);
    }
    assert_eq!(changed_names(&log, revision), None);
}

/// The release of a name may arrive after the next claim.
#[test]
fn late_release_of_a_name_spares_the_next_claim() {
    let mut log = Log::default();
    let lease = log.acquire_lease(NODE, "a");
    let old_token = log.claim(NODE, lease, "x").unwrap();

    let names = vec![NameClaim { replaces_token: Some(old_token), ..name_claim("x") }];
    log.execute(NODE, NameLeaseCommand::Claim { lease, names }).unwrap();
    log.release(NODE, "x", old_token);

    assert_eq!(log.name_lease("x").map(|name_lease| name_lease.token), Some(old_token + 1));
}

/// Cluster state after a log.
#[derive(Default)]
struct Log {
    cluster_state: ClusterState,
}

impl Log {
    fn apply(
        &mut self,
        actor: NodeId,
        proposal: crate::cluster_state::Proposal,
    ) -> Result<ApplyResponse, ApplyError> {
        let entry = ProposalEntry::new(actor, Wall(7), proposal);
        self.cluster_state.apply_checked(entry)
    }

    fn lease_command(&mut self, actor: NodeId, command: LeaseCommand) -> u64 {
        match self.apply(actor, command.into()) {
            Ok(ApplyResponse::Coordination(LeaseResponse::Held { token })) => token,
            Ok(_) => 0,
            Err(error) => panic!("{error}"),
        }
    }

    fn acquire_lease(&mut self, node: NodeId, incarnation: &str) -> u64 {
        let holder = LeaseHolder::session(node, name(incarnation));
        let lock = LockKey::names(node);
        let permits = 1;
        let lease = LEASE;
        let wait = false;
        self.lease_command(node, LeaseCommand::Acquire { lock, holder, permits, lease, wait })
    }

    fn expire(&mut self, node: NodeId, token: u64, renewed: u64) {
        self.lease_command(
            OTHER_NODE,
            LeaseCommand::Expire { lock: LockKey::names(node), token, renewed },
        );
    }

    fn execute(
        &mut self,
        node: NodeId,
        command: NameLeaseCommand,
    ) -> Result<NameLeaseResponse, NameLeaseError> {
        match self.apply(node, command.into()) {
            Ok(ApplyResponse::Names(response)) => Ok(response),
            Err(ApplyError::Names(error)) => Err(error),
            other => panic!("{other:?}"),
        }
    }

    /// Claims one name, and returns its token if it is granted.
    fn claim(&mut self, node: NodeId, lease: u64, text: &str) -> Result<u64, NameLeaseError> {
        let response =
            self.execute(node, NameLeaseCommand::Claim { lease, names: vec![name_claim(text)] })?;
        let NameLeaseResponse::Claimed { index, refused } = response else {
            panic!("{response:?}")
        };
        refused.into_iter().next().map_or(Ok(index), |(_, error)| Err(error))
    }

    fn release(&mut self, node: NodeId, text: &str, token: u64) {
        self.execute(node, NameLeaseCommand::Release { names: vec![(name(text), token)] })
            .unwrap();
    }

    fn set_metadata(
        &mut self,
        text: &str,
        token: u64,
        expected: Option<u64>,
        room: &str,
    ) -> Result<u64, NameLeaseError> {
        let name = name(text);
        let metadata = Metadata::from([("room".to_owned(), room.into())]);
        let response = self.execute(
            NODE,
            NameLeaseCommand::SetMetadata { name, token, expected, revision: 0, metadata },
        )?;
        let NameLeaseResponse::MetadataSet { revision, .. } = response else {
            panic!("{response:?}")
        };
        Ok(revision)
    }

    fn name_lease(&self, text: &str) -> Option<&NameLease> {
        self.cluster_state.name_leases().get(&name(text))
    }

    fn holder(&self, text: &str) -> Option<NodeId> {
        self.name_lease(text).map(|name_lease| name_lease.node)
    }
}

fn name_claim(text: &str) -> NameClaim {
    NameClaim {
        name: name(text),
        holder: None,
        replaces_token: None,
        since: (Wall(7), 0),
        revision: 0,
        metadata: Metadata::new(),
    }
}

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}
