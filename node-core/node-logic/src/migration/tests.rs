//! Rights to the state of an agent.

use std::sync::Arc;

use covey_types::{
    agent::{AgentPhase, AgentSpec, AgentStatus, DataSetId, Intent, Program, Runtime},
    audience::Audience,
    certificate::{Certificate, Role},
    hlc::{Clock, Stamp},
    ids::{Epoch, Incarnation, Name, NodeId},
    time::{Instant, Now, Wall},
};
use ed25519_dalek::SigningKey;

use super::senders::is_authorised;
use crate::{
    gossip::{GossipState, shared::SharedValues},
    membership::{Membership, Roster},
    message::{GossipDelta, MigrationMessage, ShardDelta, TransferId},
    outbox::Outbox,
    records::{NodeRecord, NodeRecordKey, SharedKey, SharedValue, SnapshotVersion},
    supervision::LocalView,
};

const ME: NodeId = NodeId([0; 32]);
/// Nodes that publish the same checkpoint.
const PROVIDERS: [NodeId; 2] = [NodeId([2; 32]), NodeId([1; 32])];
const NOW: Now = Now { at: Instant(1_000_000), wall: Wall(1_000) };

/// Regression: an observer could read the state of any agent, and replace it.
#[test]
fn only_hosts_read_and_write_the_state_of_an_agent() {
    let name = Name::new("counter").unwrap();
    let mut out = Outbox::new(Clock::new(ME, Wall(0)), [1; 32]);
    let gossip = gossip_with_snapshots(&name, &mut out);
    let [worker, observer] = PROVIDERS;
    let cluster_key = SigningKey::from_bytes(&[7; 32]);
    let admin_key = SigningKey::from_bytes(&[8; 32]);
    let admin = NodeId(admin_key.verifying_key().to_bytes());
    let founder = Certificate::for_founder(&cluster_key, admin, Wall(1));
    let mut shared = SharedValues::default();
    for (serial, node, role) in [(2, worker, Role::Worker), (3, observer, Role::Observer)] {
        let certificate = founder.issue(&admin_key, node, role, serial, Wall(2), None);
        let stamp = Stamp { wall: Wall(2), counter: 0, node: admin };
        shared.merge(SharedKey::Member(node), stamp, SharedValue::Member(Arc::new(certificate)));
    }
    let roster = Roster::new(&founder, &shared, NOW.wall);
    let membership = Membership::new(NOW, ME, Incarnation(1));
    let view = LocalView { now: NOW, gossip: &gossip, roster: &roster, membership: &membership };
    let (id, epoch) = (TransferId(1), Epoch(1));

    for message in [
        MigrationMessage::Fetch { id, name: name.clone() },
        MigrationMessage::Offer { id, name, epoch, serial: 1, cause: None },
    ] {
        let senders = [worker, observer, NodeId([9; 32])];
        let verdicts = senders.map(|sender| is_authorised(sender, ME, &message, view));
        assert_eq!(verdicts, [true, false, false], "{message:?}");
    }
}

#[test]
fn only_keepers_read_and_write_the_state_of_an_agent() {
    let name = Name::new("counter").unwrap();
    let mut out = Outbox::new(Clock::new(ME, Wall(0)), [1; 32]);
    let mut gossip = gossip_with_snapshots(&name, &mut out);
    let [keeper, _] = PROVIDERS;
    let mut spec = AgentSpec::new(name.clone(), Runtime::Program(Program::default()));
    spec.placement.keepers = Audience::Only([keeper].into());
    let data_set = DataSetId::default();
    let intent = Intent {
        run: true,
        serial: 1,
        moves: 0,
        pin: None,
        owner: ME,
        data_set,
        has_first_data: false,
        moved_from: None,
    };
    gossip.share(NOW, SharedKey::Spec(name.clone()), SharedValue::Spec(Arc::new(spec)), &mut out);
    let intent = SharedValue::Intent(Arc::new(intent));
    gossip.share(NOW, SharedKey::Intent(name.clone()), intent, &mut out);
    let roster = roster();
    let membership = Membership::new(NOW, ME, Incarnation(1));
    let view = LocalView { now: NOW, gossip: &gossip, roster: &roster, membership: &membership };
    let (id, epoch) = (TransferId(1), Epoch(1));

    for message in [
        MigrationMessage::Fetch { id, name: name.clone() },
        MigrationMessage::Offer { id, name, epoch, serial: 1, cause: None },
    ] {
        let verdicts = PROVIDERS.map(|sender| is_authorised(sender, ME, &message, view));
        assert_eq!(verdicts, [true, false], "{message:?}");
    }
}

/// Returns a state in which `name` starts on this node, and the providers publish its snapshot.
fn gossip_with_snapshots(name: &Name, out: &mut Outbox) -> GossipState {
    let mut gossip = GossipState::new(NOW, ME, Incarnation(1), Vec::new());
    let status = AgentStatus {
        memory_mib: 0,
        epoch: Epoch(2),
        serial: 1,
        phase: AgentPhase::Starting,
        since: NOW.wall,
        restarts: 0,
        exit_times: Vec::new(),
        crash_epoch: Epoch(0),
        service_fault: None,
        wait: None,
        needs_data_folder: false,
        lease: covey_types::agent::StackLease::Unlimited,
        last_exit: None,
        last_exit_at: None,
        probes: Vec::new(),
    };
    let record = NodeRecord::Agent(Arc::new(status));
    gossip.write_record(NOW, NodeRecordKey::Agent(name.clone()), Some(record), out);
    for provider in PROVIDERS {
        let key = NodeRecordKey::Snapshot(name.clone());
        let version = SnapshotVersion { epoch: Epoch(1), seq: 1, data_set: DataSetId::default() };
        let delta = ShardDelta {
            origin: provider,
            incarnation: Incarnation(1),
            kind: key.kind(),
            from: 0,
            to: 1,
            whole: false,
            changes: vec![(1, key, Some(NodeRecord::Snapshot(version)))],
        };
        gossip.on_delta(NOW, provider, GossipDelta::Shard(delta), &|_| true, out);
    }
    gossip
}

fn roster() -> Roster {
    let key = SigningKey::from_bytes(&[7; 32]);
    let mut shared = SharedValues::default();
    for provider in PROVIDERS {
        let value =
            SharedValue::Member(Arc::new(Certificate::for_founder(&key, provider, Wall(1))));
        let stamp = Stamp { wall: Wall(2), counter: 0, node: ME };
        shared.merge(SharedKey::Member(provider), stamp, value);
    }
    Roster::new(&Certificate::for_founder(&key, ME, Wall(1)), &shared, NOW.wall)
}
