//! The rules of names that one node holds at a time, entry by entry.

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

const ONE: NodeId = NodeId([1; 32]);
const OTHER: NodeId = NodeId([2; 32]);
const LEASE: Duration = Duration::from_secs(6);

#[test]
fn name_has_one_holder_until_it_is_released() {
    let mut log = Log::default();
    let one = log.lease(ONE, "a");
    let other = log.lease(OTHER, "a");

    let first = log.claim(ONE, one, "x").unwrap();
    let refused = log.claim(OTHER, other, "x");
    log.release(ONE, "x", first);
    let second = log.claim(OTHER, other, "x").unwrap();

    assert_eq!(refused, Err(NameLeaseError::Taken { by: ONE }));
    assert!(second > first, "tokens grow");
    assert_eq!(log.holder("x"), Some(OTHER));
}

#[test]
fn name_that_is_claimed_again_keeps_its_token() {
    let mut log = Log::default();
    let lease = log.lease(ONE, "a");
    let first = log.claim(ONE, lease, "x").unwrap();
    let before = log.held("x").unwrap().clone();

    log.claim(ONE, lease, "x").unwrap();

    assert_eq!(log.held("x").unwrap().token, first);
    assert_eq!(*log.held("x").unwrap(), before);
}

#[test]
fn names_end_with_the_lease_and_are_free() {
    let mut log = Log::default();
    let one = log.lease(ONE, "a");
    let other = log.lease(OTHER, "a");
    for name in ["x", "y"] {
        log.claim(ONE, one, name).unwrap();
    }
    log.claim(OTHER, other, "z").unwrap();

    log.expire(ONE, one, one);

    assert_eq!(["x", "y", "z"].map(|name| log.holder(name)), [None, None, Some(OTHER)]);
    assert_eq!(log.claim(ONE, one, "x"), Err(NameLeaseError::Lapsed));
}

/// The leader measured the lease before it applied the renewal.
#[test]
fn stale_expiry_of_a_renewed_lease_frees_nothing() {
    let mut log = Log::default();
    let lease = log.lease(ONE, "a");
    log.claim(ONE, lease, "x").unwrap();
    log.lease_command(ONE, LeaseCommand::Renew { lock: LockKey::names(ONE), token: lease });

    log.expire(ONE, lease, lease);

    assert_eq!(log.holder("x"), Some(ONE));
}

/// A restarted node ends the lease of its earlier process, with all names under it.
#[test]
fn later_incarnation_inherits_no_names() {
    let mut log = Log::default();
    let old = log.lease(ONE, "earlier");
    log.claim(ONE, old, "x").unwrap();

    log.lease_command(ONE, LeaseCommand::Release { lock: LockKey::names(ONE), token: old });
    let new = log.lease(ONE, "later");

    assert_eq!(log.holder("x"), None);
    assert_eq!(log.claim(ONE, old, "x"), Err(NameLeaseError::Lapsed), "a wish that was on its way");
    assert!(log.claim(ONE, new, "x").is_ok());
}

#[test]
fn lease_of_another_node_cannot_be_used_or_released() {
    let lock = LockKey::names(ONE);
    let commands = [
        LeaseCommand::Renew { lock: lock.clone(), token: 1 },
        LeaseCommand::Release { lock: lock.clone(), token: 1 },
        LeaseCommand::Revoke { lock, token: 1 },
    ];

    assert!(commands.iter().all(|command| command.check_for_user().is_err()));
    assert_eq!(
        commands.each_ref().map(|command| command.is_allowed_for(OTHER)),
        [false, false, false]
    );
    assert_eq!(commands.each_ref().map(|command| command.is_allowed_for(ONE)), [true, true, false]);
}

#[test]
fn command_with_an_expired_token_changes_nothing() {
    let mut log = Log::default();
    let lease = log.lease(ONE, "a");
    let old = log.claim(ONE, lease, "x").unwrap();
    log.release(ONE, "x", old);
    let new = log.claim(ONE, lease, "x").unwrap();

    log.release(ONE, "x", old);
    log.release(OTHER, "x", new);
    let response = log.set_metadata("x", old, None, "3");

    assert_eq!(log.held("x").unwrap().token, new);
    assert_eq!(response, Err(NameLeaseError::Fenced { name: name("x"), token: old }));
}

#[test]
fn metadata_supports_compare_and_set() {
    let mut log = Log::default();
    let lease = log.lease(ONE, "a");
    let token = log.claim(ONE, lease, "x").unwrap();
    let first = log.held("x").unwrap().claim.revision;

    let second = log.set_metadata("x", token, Some(first), "3").unwrap();
    let refused = log.set_metadata("x", token, Some(first), "7");
    let same = log.set_metadata("x", token, None, "3").unwrap();

    assert!(second > first);
    assert_eq!(refused, Err(NameLeaseError::Conflict { revision: second }));
    assert_eq!(same, second);
}

/// A revision from an earlier lease of the name does not match a revision of this one.
#[test]
fn revisions_are_never_reused() {
    let mut log = Log::default();
    let lease = log.lease(ONE, "a");
    let token = log.claim(ONE, lease, "x").unwrap();
    let first = log.set_metadata("x", token, None, "3").unwrap();
    log.release(ONE, "x", token);

    log.claim(ONE, lease, "x").unwrap();

    assert!(log.held("x").unwrap().claim.revision > first);
}

#[test]
fn each_name_of_a_batch_is_granted_or_refused_separately() {
    let mut log = Log::default();
    let one = log.lease(ONE, "a");
    let other = log.lease(OTHER, "a");
    log.claim(ONE, one, "y").unwrap();

    let names = ["x", "y", "z"].map(wanted).to_vec();
    let done = log.execute(OTHER, NameLeaseCommand::Claim { lease: other, names });

    let index = log.cluster_state.revision();
    let refused = vec![(1, NameLeaseError::Taken { by: ONE })];
    assert_eq!(done, Ok(NameLeaseResponse::Claimed { index, refused }));
    assert_eq!(["x", "y", "z"].map(|name| log.holder(name)), [Some(OTHER), Some(ONE), Some(OTHER)]);
}

#[test]
fn name_that_is_held_for_another_agent_is_refused() {
    let mut log = Log::default();
    let lease = log.lease(ONE, "a");
    log.claim(ONE, lease, "x").unwrap();

    let request = NameClaim { holder: Some(name("printer")), ..wanted("x") };
    let done = log.execute(ONE, NameLeaseCommand::Claim { lease, names: vec![request] });

    let refused = vec![(0, NameLeaseError::HeldFor { holder: None })];
    assert_eq!(
        done,
        Ok(NameLeaseResponse::Claimed {
            index: log.cluster_state.name_leases().changed(),
            refused
        })
    );
}

#[test]
fn batch_that_is_too_large_is_refused_whole() {
    let mut log = Log::default();
    let lease = log.lease(ONE, "a");

    let names =
        (0..=NameLeaseCommand::MAX_NAMES).map(|number| wanted(&format!("n{number}"))).collect();
    let refused = log.execute(ONE, NameLeaseCommand::Claim { lease, names });

    let count = NameLeaseCommand::MAX_NAMES + 1;
    let most = NameLeaseCommand::MAX_NAMES;
    assert_eq!(refused, Err(NameLeaseError::TooMany { count, most }));
    assert_eq!(log.cluster_state.name_leases().iter().count(), 0);
}

#[test]
fn number_of_held_names_is_bounded() {
    let mut log = Log::default();
    let lease = log.lease(ONE, "a");
    let names: Vec<NameClaim> =
        (0..NameLeases::CAPACITY).map(|number| wanted(&format!("n{number}"))).collect();
    for names in names.chunks(NameLeaseCommand::MAX_NAMES) {
        log.execute(ONE, NameLeaseCommand::Claim { lease, names: names.to_vec() }).unwrap();
    }
    let token = log.held("n0").unwrap().token;

    let refused = log.claim(ONE, lease, "another");
    log.release(ONE, "n0", token);

    assert_eq!(refused, Err(NameLeaseError::Full { capacity: NameLeases::CAPACITY }));
    assert!(log.claim(ONE, lease, "another").is_ok());
}

#[test]
fn followers_get_the_changes_or_a_gap() {
    let mut log = Log::default();
    let lease = log.lease(ONE, "a");
    let token = log.claim(ONE, lease, "x").unwrap();
    let known = log.cluster_state.revision();
    log.release(ONE, "x", token);
    log.claim(ONE, lease, "y").unwrap();
    let changed = |log: &Log, known| {
        let names = log.cluster_state.name_leases().changed_after(known);
        names.map(|names| names.map(Name::to_string).collect::<Vec<_>>())
    };

    assert_eq!(changed(&log, known), Some(vec!["y".to_owned(), "x".to_owned()]));
    assert_eq!(changed(&log, log.cluster_state.revision()), Some(Vec::new()));
    let bytes = wire::to_bytes(&log.cluster_state).unwrap();
    let copy: ClusterState = wire::from_bytes(&bytes).unwrap();
    assert_eq!(copy, log.cluster_state);

    for _ in 0..NameLeases::MAX_RECENT_CHANGES {
        let token = log.claim(ONE, lease, "x").unwrap();
        log.release(ONE, "x", token);
    }
    assert_eq!(changed(&log, known), None);
}

/// The release of a name may arrive after the next claim.
#[test]
fn late_release_of_a_name_spares_the_next_claim() {
    let mut log = Log::default();
    let lease = log.lease(ONE, "a");
    let old = log.claim(ONE, lease, "x").unwrap();

    let names = vec![NameClaim { over: Some(old), ..wanted("x") }];
    log.execute(ONE, NameLeaseCommand::Claim { lease, names }).unwrap();
    log.release(ONE, "x", old);

    assert_eq!(log.held("x").map(|held| held.token), Some(old + 1));
}

/// Cluster state after a log.
#[derive(Default)]
struct Log {
    cluster_state: ClusterState,
}

impl Log {
    fn entry(
        &mut self,
        actor: NodeId,
        proposal: crate::cluster_state::Proposal,
    ) -> Result<ApplyResponse, ApplyError> {
        let entry = ProposalEntry::new(actor, Wall(7), proposal);
        self.cluster_state.apply_checked(entry)
    }

    fn lease_command(&mut self, actor: NodeId, command: LeaseCommand) -> u64 {
        match self.entry(actor, command.into()) {
            Ok(ApplyResponse::Coordination(LeaseResponse::Held { token })) => token,
            Ok(_) => 0,
            Err(denied) => panic!("{denied}"),
        }
    }

    fn lease(&mut self, node: NodeId, incarnation: &str) -> u64 {
        let holder = LeaseHolder::session(node, name(incarnation));
        let lock = LockKey::names(node);
        let permits = 1;
        let lease = LEASE;
        let wait = false;
        self.lease_command(node, LeaseCommand::Acquire { lock, holder, permits, lease, wait })
    }

    fn expire(&mut self, node: NodeId, token: u64, renewed: u64) {
        self.lease_command(
            OTHER,
            LeaseCommand::Expire { lock: LockKey::names(node), token, renewed },
        );
    }

    fn execute(
        &mut self,
        node: NodeId,
        command: NameLeaseCommand,
    ) -> Result<NameLeaseResponse, NameLeaseError> {
        match self.entry(node, command.into()) {
            Ok(ApplyResponse::Names(done)) => Ok(done),
            Err(ApplyError::Names(refused)) => Err(refused),
            other => panic!("{other:?}"),
        }
    }

    /// The token of a name, if it is granted.
    fn claim(&mut self, node: NodeId, lease: u64, text: &str) -> Result<u64, NameLeaseError> {
        let done =
            self.execute(node, NameLeaseCommand::Claim { lease, names: vec![wanted(text)] })?;
        let NameLeaseResponse::Claimed { index, refused } = done else { panic!("{done:?}") };
        refused.into_iter().next().map_or(Ok(index), |(_, refused)| Err(refused))
    }

    fn release(&mut self, node: NodeId, text: &str, token: u64) {
        self.execute(node, NameLeaseCommand::Release { names: vec![(name(text), token)] }).unwrap();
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
        let done = self.execute(
            ONE,
            NameLeaseCommand::SetMetadata { name, token, expected, revision: 0, metadata },
        )?;
        let NameLeaseResponse::MetadataSet { revision, .. } = done else { panic!("{done:?}") };
        Ok(revision)
    }

    fn held(&self, text: &str) -> Option<&NameLease> {
        self.cluster_state.name_leases().get(&name(text))
    }

    fn holder(&self, text: &str) -> Option<NodeId> {
        self.held(text).map(|held| held.node)
    }
}

fn wanted(text: &str) -> NameClaim {
    NameClaim {
        name: name(text),
        holder: None,
        over: None,
        since: (Wall(7), 0),
        revision: 0,
        metadata: Metadata::new(),
    }
}

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}
