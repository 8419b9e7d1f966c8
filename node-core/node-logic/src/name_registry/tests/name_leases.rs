//! Names granted by consensus: the registry with the real state machine, over one log.

use std::time::Duration;

use covey_cluster_logic::{
    cluster_state::{
        ApplyError, ApplyResponse, ClusterState, LeaseUpdate, NameCommandError, ProposalEntry,
        Voters,
    },
    coordination,
    name_leases::{NameClaim, NameLeaseCommand, NameLeaseResponse},
};
use covey_types::{
    event::EventKind,
    ids::{Epoch, Name, NodeId},
    lease::{LeaseHolder, LockKey},
    metadata::Metadata,
    name_claim::{NameBackend, Precedence},
    time::{Now, Wall},
};

use super::world::{ME, SMALL, World, key, metadata, name, named};
use crate::{
    name_registry::grants::NameGrants,
    node::Input,
    outbox::{CommandError, Effect, InternalEvent, NameOwner},
    records::{NodeRecordKey, SharedKey, SharedValue},
};

#[test]
fn holder_and_others_see_the_fencing_token() {
    let mut world = consensus_world();

    world.register().unwrap();

    let token = world.group.state.name_leases().get(&name()).map(|grant| grant.token);
    assert!(token.is_some());
    assert_eq!(world.owner(), Some(NameOwner { node: ME, epoch: Epoch(0), token }));
}

#[test]
fn taken_name_is_refused_and_granted_once_it_is_free() {
    let mut world = consensus_world();
    let token = world.claim_from_other_node(&name());

    let result = world.register();
    world.apply_from_other_node(NameLeaseCommand::Release { names: vec![(name(), token)] });
    world.register().unwrap();

    assert_eq!(result, Err(CommandError::NameTaken { name: name(), owner: SMALL }));
    assert!(world.owner().unwrap().token > Some(token));
}

/// Another node may have released the name without this node knowing yet.
#[test]
fn raft_group_decides_instead_of_the_local_view() {
    let mut world = consensus_world();
    let token = world.claim_from_other_node(&name());
    world.group.silent = true;
    world.apply_from_other_node(NameLeaseCommand::Release { names: vec![(name(), token)] });
    assert_eq!(world.owner().map(|owner| owner.node), Some(SMALL));

    world.group.silent = false;
    world.register().unwrap();

    assert_eq!(world.owner().map(|owner| owner.node), Some(ME));
}

#[test]
fn node_releases_a_name_before_its_lease_can_expire() {
    let mut world = consensus_world();
    let requested_at = world.now.at;
    world.register().unwrap();

    world.advance_time(NameGrants::LEASE - NameGrants::MARGIN - Duration::from_millis(1));
    let owner_before_expiry = world.owner().map(|owner| owner.node);
    world.advance_time(Duration::from_millis(1));

    assert_eq!(owner_before_expiry, Some(ME));
    assert_eq!(world.owner(), None);
    assert!(world.now.at + NameGrants::MARGIN <= requested_at + NameGrants::LEASE);
    assert_eq!(
        world.group.holder(&name()),
        Some(ME),
        "the Raft group has not expired the lease yet"
    );
}

#[test]
fn renewal_keeps_the_names() {
    let mut world = consensus_world();
    world.register().unwrap();
    for _ in 0..10 {
        world.advance_time(Duration::from_secs(3));
        world.renew();
    }

    assert_eq!(world.owner().map(|owner| owner.node), Some(ME));
}

/// After an expiry the node requests a new lease, which inherits no names from the first.
#[test]
fn second_lease_holds_no_names_of_the_first() {
    let mut world = consensus_world();
    world.register().unwrap();
    world.group.silent = true;
    world.group.end_lease(ME);

    world.deliver_expiry();
    world.register_name(None, &named("other"), metadata(&[])).unwrap_err();
    world.group.silent = false;

    assert_eq!(world.group.holder(&name()), None);
    assert_eq!(world.owner(), None, "the node holds no name, even before it learns of the release");
}

#[test]
fn resumed_node_holds_no_names_until_its_lease_is_renewed() {
    let mut world = consensus_world();
    world.register().unwrap();

    world.out.internal_event(InternalEvent::Resumed);
    world.settle();
    let owner_before_renewal = world.owner();
    world.renew();

    assert_eq!(owner_before_renewal, None);
    assert_eq!(world.owner().map(|owner| owner.node), Some(ME));
}

#[test]
fn without_a_majority_requests_fail_at_once_and_change_nothing() {
    let mut world = consensus_world();
    world.register().unwrap();
    let have = 1;
    let need = 2;

    world.deliver(Input::Voters(Voters { have, need }));
    let no_quorum = Err(CommandError::NoQuorum { have, need });

    assert_eq!(world.register_name(None, &named("other"), metadata(&[])), no_quorum);
    assert_eq!(world.deregister(), no_quorum);
    assert_eq!(world.set_metadata(None, &[("room", "3")]).map(|_| ()), no_quorum);
    assert_eq!(world.owner().map(|owner| owner.node), Some(ME), "the lease is still valid");
}

#[test]
fn many_names_are_claimed_by_few_proposals() {
    let mut world = consensus_world();
    let names = (0..300).map(|n| (named(&format!("n-{n}")), metadata(&[]))).collect();
    let old_revision = world.group.state.revision();

    let outcomes = world.register_all(None, names);

    assert!(outcomes.iter().all(Result::is_ok) && outcomes.len() == 300);
    let proposals = world.group.state.revision() - old_revision;
    assert_eq!(proposals, 4, "a lease, and three of 128 names at most");
}

/// The first claim in the log wins, regardless of the claims' own stamps.
#[test]
fn first_claim_in_the_log_wins_a_switch_to_consensus() {
    let mut world = World::new();
    world.claim(SMALL, 1, (0, 2_000));
    world.register_name(None, &named("mine"), metadata(&[])).unwrap();
    let own_name = named("mine");
    let foreign_name = name();

    world.share(
        SharedKey::Namespace("default".to_owned()),
        SharedValue::Namespace(NameBackend::Consensus),
    );
    world.send_background_requests();
    let own_name_owner = world.registry.owner(&own_name);
    let foreign_name_owner = world.registry.owner(&foreign_name);

    assert!(own_name_owner.is_some_and(|owner| owner.node == ME && owner.token.is_some()));
    assert!(
        world.gossip.record_of(ME, &NodeRecordKey::Claim(own_name)).is_none(),
        "moved, not copied"
    );
    assert_eq!(foreign_name_owner, Some(NameOwner { node: SMALL, epoch: Epoch(0), token: None }));
}

#[test]
fn loser_of_a_backend_switch_is_notified_and_withdraws() {
    let mut world = World::new();
    world.register_with(&[("room", "3")]).unwrap();
    world.claim_from_other_node(&name());
    assert_eq!(
        world.owner().map(|owner| owner.node),
        Some(ME),
        "nothing was proposed to the Raft group"
    );

    world.share(
        SharedKey::Namespace("default".to_owned()),
        SharedValue::Namespace(NameBackend::Consensus),
    );

    assert_eq!(world.owner().map(|owner| owner.node), Some(SMALL));
    assert!(world.gossip.record_of(ME, &key()).is_none());
    let lost = world.events.iter().any(|kind| {
        matches!(kind, EventKind::ClaimLost { winner: SMALL, reason: Precedence::Earlier, .. })
    });
    assert!(lost, "{:?}", world.events);
}

/// Without a majority the names stay with their owners, but are not exclusive.
#[test]
fn backend_switch_waits_for_the_majority() {
    let mut world = World::new();
    world.register().unwrap();
    world.deliver(Input::Voters(Voters { have: 1, need: 2 }));

    world.share(
        SharedKey::Namespace("default".to_owned()),
        SharedValue::Namespace(NameBackend::Consensus),
    );
    let owner_without_majority = world.owner();
    world.deliver(Input::Voters(Voters { have: 2, need: 2 }));
    world.settle();

    assert_eq!(owner_without_majority, Some(NameOwner { node: ME, epoch: Epoch(0), token: None }));
    assert!(
        world
            .owner()
            .is_some_and(|owner| owner.node == ME && owner.token.is_some())
    );
}

#[test]
fn names_that_leave_consensus_are_gossiped_and_released_in_the_log() {
    let mut world = consensus_world();
    world.register().unwrap();

    let replicated = SharedValue::Namespace(NameBackend::Replicated);
    world.share(SharedKey::Namespace("default".to_owned()), replicated);
    world.send_background_requests();

    assert_eq!(world.owner(), Some(NameOwner { node: ME, epoch: Epoch(0), token: None }));
    assert!(world.gossip.record_of(ME, &key()).is_some());
    assert_eq!(world.group.holder(&name()), None);
}

/// Once the release is in the log, the name may be granted to another node before this node learns
/// of the commit.
#[test]
fn name_is_not_held_once_its_release_is_proposed() {
    let mut world = consensus_world();
    world.register().unwrap();
    let token = world.owner().unwrap().token;
    world.group.slow = true;

    world
        .registry
        .deregister(world.now, covey_types::Ticket(1), vec![name()], &mut world.out)
        .unwrap();
    world.settle();
    let owner_while_pending = world.owner();
    let Some(Effect::ProposeNameLease { ticket, .. }) = world.group.held_back.pop() else {
        panic!("asked")
    };
    world.deliver(Input::NameLeaseResponse { ticket, result: Err(NameCommandError::NoLeader) });

    assert_eq!(owner_while_pending, None);
    assert_eq!(
        world.owner().and_then(|owner| owner.token),
        token,
        "the failed request changed nothing"
    );
}

/// The agent exited while its proposal was pending.
#[test]
fn name_granted_to_an_exited_agent_is_released() {
    let mut world = consensus_world();
    let agent = named("printer");
    world.start_agent(&agent, 7);
    world.group.slow = true;
    let names = vec![(name(), Metadata::new())];
    world
        .registry
        .register(world.now, covey_types::Ticket(1), Some(&agent), names, &mut world.out)
        .unwrap();
    world.settle();

    world.end_agent(&agent, 7);
    world.group.slow = false;
    world.execute_held_back();
    world.send_background_requests();

    assert_eq!(world.owner(), None);
    assert_eq!(world.group.holder(&name()), None);
}

#[test]
fn empty_lease_is_released() {
    let mut world = consensus_world();
    world.register().unwrap();
    world.deregister().unwrap();

    world.renew();
    world.renew();

    assert!(
        world
            .group
            .state
            .coordination()
            .lock_state(&LockKey::names(ME))
            .is_none()
    );
    world.register().unwrap();
    assert_eq!(world.owner().map(|owner| owner.node), Some(ME));
}

/// Returns a world whose default namespace uses the consensus backend.
fn consensus_world() -> World {
    let mut world = World::new();
    world.share(
        SharedKey::Namespace("default".to_owned()),
        SharedValue::Namespace(NameBackend::Consensus),
    );
    world
}

/// Stand-in for the Raft group: a single log.
#[derive(Default)]
pub(super) struct Group {
    state: ClusterState,
    /// The node's claim on its lease, and the lease's duration.
    claim: Option<(Epoch, Duration)>,
    /// Last revision delivered to the node.
    delivered: u64,
    /// `true` if the node gets no updates, and its requests fail.
    silent: bool,
    /// `true` if the requests of the node are queued in `held_back` instead of being executed.
    slow: bool,
    held_back: Vec<Effect>,
}

impl Group {
    /// Executes an effect, and returns the resulting inputs.
    pub(super) fn execute(&mut self, now: Now, effect: Effect) -> Vec<Input> {
        let is_request = matches!(
            effect,
            Effect::Claim { .. } | Effect::Release { .. } | Effect::ProposeNameLease { .. }
        );
        if self.slow && is_request {
            self.held_back.push(effect);
            return Vec::new();
        }
        if self.silent {
            return self.fail_request(effect);
        }
        let response = match effect {
            Effect::Claim { lock, claim, lease } => {
                self.claim = Some((claim, lease));
                self.end_lease(ME);
                let token = self.take_lease(ME, lease);
                let lease_update = LeaseUpdate::Granted { token, until: now.at + lease };
                Some(Input::Lease { lock, claim, lease_update })
            }
            Effect::Release { .. } => {
                self.end_lease(ME);
                None
            }
            Effect::ProposeNameLease { ticket, command } => {
                let result = self
                    .apply_name_command(ME, command)
                    .map_err(NameCommandError::Refused);
                Some(Input::NameLeaseResponse { ticket, result })
            }
            _ => None,
        };
        // The response and the update may arrive in either order; here the response is first.
        response.into_iter().chain(self.updates()).collect()
    }

    /// Returns the input with which a request fails when the Raft group does not respond.
    fn fail_request(&self, effect: Effect) -> Vec<Input> {
        let input = match effect {
            Effect::Claim { lock, claim, .. } => {
                Some(Input::Lease { lock, claim, lease_update: LeaseUpdate::Lost { holder: None } })
            }
            Effect::ProposeNameLease { ticket, .. } => {
                Some(Input::NameLeaseResponse { ticket, result: Err(NameCommandError::Unknown) })
            }
            _ => None,
        };
        input.into_iter().collect()
    }

    /// Returns the changes since the last update of the node.
    fn updates(&mut self) -> Option<Input> {
        let name_leases = self.state.name_leases();
        let index = name_leases.last_change();
        let names = name_leases.changed_after(self.delivered)?;
        let names = names
            .map(|name| (name.clone(), name_leases.get(name).cloned()))
            .collect();
        let has_updates = index > self.delivered;
        self.delivered = index;
        has_updates.then_some(Input::NamesHeld { index, whole: false, names })
    }

    fn holder(&self, name: &Name) -> Option<NodeId> {
        self.state.name_leases().get(name).map(|grant| grant.node)
    }

    fn apply(
        &mut self,
        actor: NodeId,
        request: covey_cluster_logic::cluster_state::Proposal,
    ) -> Result<ApplyResponse, ApplyError> {
        self.state.apply(ProposalEntry::new(actor, Wall(7), request))
    }

    fn apply_name_command(
        &mut self,
        node: NodeId,
        command: NameLeaseCommand,
    ) -> Result<NameLeaseResponse, covey_cluster_logic::name_leases::NameLeaseError> {
        match self.apply(node, command.into()) {
            Ok(ApplyResponse::Names(response)) => Ok(response),
            Err(ApplyError::Names(error)) => Err(error),
            other => panic!("{other:?}"),
        }
    }

    fn take_lease(&mut self, node: NodeId, lease: Duration) -> u64 {
        let holder = LeaseHolder::session(node, named("life"));
        let lock = LockKey::names(node);
        let permits = 1;
        let wait = false;
        let command =
            coordination::CoordinationCommand::Acquire { lock, holder, permits, lease, wait };
        match self.apply(node, command.into()) {
            Ok(ApplyResponse::Coordination(coordination::CoordinationResponse::Held { token })) => {
                token
            }
            other => panic!("{other:?}"),
        }
    }

    fn end_lease(&mut self, node: NodeId) {
        let lock = LockKey::names(node);
        if let Some(token) = self.lease_of(node) {
            let command = coordination::CoordinationCommand::Release { lock, token };
            self.apply(node, command.into()).unwrap();
        }
    }

    fn lease_of(&self, node: NodeId) -> Option<u64> {
        let lock_state = self.state.coordination().lock_state(&LockKey::names(node))?;
        lock_state.leases.first().map(|lease| lease.token)
    }
}

impl World {
    /// Applies a command of the node `SMALL`, and delivers the resulting update unless the group is
    /// silent.
    fn apply_from_other_node(&mut self, command: NameLeaseCommand) {
        self.group.apply_name_command(SMALL, command).unwrap();
        if !self.group.silent
            && let Some(update) = self.group.updates()
        {
            self.deliver(update);
        }
    }

    /// Lets another node claim a name, and returns its token.
    fn claim_from_other_node(&mut self, name: &Name) -> u64 {
        let lease = self.group.take_lease(SMALL, NameGrants::LEASE);
        let claim = NameClaim {
            name: name.clone(),
            holder: None,
            replaces_token: None,
            since: (Wall(5_000), 0),
            revision: 0,
            metadata: Metadata::new(),
        };
        self.apply_from_other_node(NameLeaseCommand::Claim { lease, names: vec![claim] });
        self.group.state.revision()
    }

    fn renew(&mut self) {
        let (claim, lease) = self.group.claim.unwrap();
        if let Some(token) = self.group.lease_of(ME) {
            let lease_update = LeaseUpdate::Granted { token, until: self.now.at + lease };
            self.deliver(Input::Lease { lock: LockKey::names(ME), claim, lease_update });
            self.settle();
        }
    }

    fn deliver_expiry(&mut self) {
        let (claim, _) = self.group.claim.unwrap();
        let lease_update = LeaseUpdate::Lost { holder: None };
        self.deliver(Input::Lease { lock: LockKey::names(ME), claim, lease_update });
        self.settle();
    }

    fn advance_time(&mut self, duration: Duration) {
        self.now.at = self.now.at + duration;
        self.registry.check_lease(self.now, &self.gossip, &mut self.out);
        self.settle();
    }

    /// Sends the requests that no caller awaits.
    fn send_background_requests(&mut self) {
        for _ in 0..3 {
            self.now.at = self.now.at + Duration::from_millis(1_001);
            self.renew_if_requested();
            self.registry.on_timeout(self.now, &mut self.out);
            self.settle();
        }
    }

    fn renew_if_requested(&mut self) {
        if self.group.claim.is_some() {
            self.renew();
        }
    }

    fn execute_held_back(&mut self) {
        for effect in std::mem::take(&mut self.group.held_back) {
            for input in self.group.execute(self.now, effect) {
                self.deliver(input);
            }
        }
        self.settle();
    }
}
