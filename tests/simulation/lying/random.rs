//! A former admin of any later standing forges, replays and alters shared values at random.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use covey_node_logic::{
    Command,
    gossip::signature::sign,
    message::GossipDelta,
    records::{CounterEntry, SharedKey, SharedValue, SharedWrite, WriterId},
};
use covey_simulator::{World, invariant::Violation, rng::SimRng};
use covey_types::{
    NodeId, Wall,
    certificate::{Certificate, Departure, Revocation, Role},
    hlc::Stamp,
    ids::ClusterId,
};

use super::{
    TIMEOUT, agree, fresh_stamp, node, pinned_program, refuse_foreign_programs, run, send, signed,
    starts_on,
};
use crate::harness::{each_seed, name, run_agent, setup};

const LIAR: usize = 2;
const HONEST: [usize; 3] = [0, 1, 3];
/// Machine that refuses foreign programs.
const VICTIM: usize = 1;
/// Machine in whose name the lies of a former member are forwarded.
const FORWARDER: usize = 3;
const STRANGER: NodeId = NodeId([9; 32]);
const LIE_COUNT: u32 = 80;

/// Key, value, and the least role that may write them; `None` if no role may.
type Attempt = (SharedKey, SharedValue, Option<Role>);

struct Liar {
    /// Present role; `None` after a removal or a departure.
    role: Option<Role>,
    /// Certificate from the time as an admin.
    certificate: Certificate,
    /// Signed writes of the other members, some of them outdated.
    overheard: Vec<SharedWrite>,
    rng: SimRng,
}

#[test]
fn lying_member_changes_nothing_beyond_its_role_for_every_seed() {
    each_seed("lying::random", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        let mut liar = prepare(&mut world, seed);
        let attempts = liar.attempts(&world);
        let roles = roles_at(&world, 0);
        let from = if liar.role.is_some() { LIAR } else { FORWARDER };
        let mut forbidden = Vec::new();

        for number in 1..=LIE_COUNT {
            let (write, is_forbidden) = liar.lie(&world, &attempts, number);
            forbidden.extend(is_forbidden.then(|| write.clone()));
            let to = liar.rng.index(2);
            send(&mut world, from, to, GossipDelta::Shared(vec![write]));
            check(&world, &liar, &forbidden, roles)?;
            world.run_for(Duration::from_millis(liar.rng.below(50)));
        }

        if !world.run_until(TIMEOUT, |world| agree(world, HONEST)) {
            return Err(Violation::new("lying member", "the honest members differ".to_owned()));
        }
        world.run_for(Duration::from_secs(1));
        check(&world, &liar, &forbidden, roles)
    });
}

/// Lets the liar overhear an agent that is removed afterwards, and gives it its standing.
fn prepare(world: &mut World, seed: u64) -> Liar {
    refuse_foreign_programs(world, VICTIM);
    run_agent(world, 0, &name("steady"));
    run_agent(world, 0, &name("removed"));
    let shared = node(world, LIAR).shared();
    let writes = shared.entries().filter_map(|(key, ..)| shared.write_of(key));
    let overheard = writes.filter(|write| write.signature.is_some()).collect();
    let certificate = world.machine(LIAR).disk.profile.clone().unwrap().certificate;
    run(world, 0, Command::RemoveAgent { name: name("removed") });
    let liar = world.id(LIAR);
    let roles = [Role::Observer, Role::Worker, Role::Admin];
    let standing = usize::try_from(seed % 5).unwrap();
    let role = roles.get(standing).copied();
    match role {
        Some(role) => run(world, 0, Command::SetRole { node: liar, role }),
        None if standing == roles.len() => run(world, 0, Command::Revoke { node: liar }),
        None => run(world, LIAR, Command::LeaveCluster),
    }
    assert!(world.run_until(TIMEOUT, |world| {
        agree(world, HONEST) && node(world, 0).role_of(liar) == role
    }));
    Liar { role, certificate, overheard, rng: SimRng::new(seed, 8) }
}

impl Liar {
    /// Returns the writes that the liar tries. Those with which an admin would rightly change the
    /// members are left out for an admin.
    fn attempts(&self, world: &World) -> Vec<Attempt> {
        let [me, admin, victim] = [LIAR, 0, VICTIM].map(|index| world.id(index));
        let issued = fresh_stamp(world, LIAR).wall;
        let issue = |subject: NodeId, role: Role| {
            self.certificate
                .issue(world.machine(LIAR).key(), subject, role, 7, issued, None)
        };
        let member = |certificate: Certificate| SharedValue::Member(Arc::new(certificate));
        let limit =
            |role| SharedValue::Revoked(Arc::new(Revocation { role, ..Revocation::default() }));
        let departure = SharedValue::Left(Arc::new(Departure {
            certificate: self.certificate.clone(),
            valid_links: issue(STRANGER, Role::Admin).signed_by(me).collect(),
            valid_writes: BTreeSet::new(),
            is_retirement: false,
        }));
        let [(spec_key, spec), (intent_key, intent)] = pinned_program(&name("intruder"), victim);
        let tally_key = SharedKey::Tally(name("hits"), WriterId::starting_at(Stamp::oldest(admin)));
        let mut attempts = vec![
            (spec_key, spec.clone(), Some(Role::Admin)),
            (intent_key, intent, Some(Role::Admin)),
            (SharedKey::Assignment(name("intruder")), spec, None),
            (SharedKey::Spec(name("steady")), SharedValue::Deleted, Some(Role::Admin)),
            (SharedKey::Intent(name("steady")), SharedValue::Deleted, Some(Role::Admin)),
            (SharedKey::NodeName(admin), SharedValue::NodeName("liar".to_owned()), None),
            (tally_key, SharedValue::Tally(CounterEntry::default()), None),
            (SharedKey::Generation, SharedValue::Generation(7), Some(Role::Admin)),
            (SharedKey::Member(admin), SharedValue::Deleted, None),
            (SharedKey::Member(admin), member(self.certificate.clone()), None),
            (SharedKey::Member(admin), member(issue(admin, Role::Observer)), Some(Role::Admin)),
            (SharedKey::Member(STRANGER), member(issue(STRANGER, Role::Admin)), Some(Role::Admin)),
            (SharedKey::Revoked(admin), limit(None), Some(Role::Admin)),
            (SharedKey::Revoked(me), limit(Some(Role::Admin)), None),
            (SharedKey::Left(admin, 0), departure.clone(), None),
        ];
        if self.role.is_none() {
            attempts
                .extend([0, 1].map(|count| (SharedKey::Left(me, count), departure.clone(), None)));
        }
        attempts.retain(|(.., role)| *role != Some(Role::Admin) || self.role != Some(Role::Admin));
        attempts
    }

    /// Returns a write, and `true` if no honest member may ever hold it.
    fn lie(&mut self, world: &World, attempts: &[Attempt], number: u32) -> (SharedWrite, bool) {
        let (key, value, least_role) = self.rng.pick(attempts).unwrap().clone();
        let is_beyond_role = least_role.is_none() || self.role < least_role;
        let genuine = self.rng.pick(&self.overheard).unwrap().clone();
        // No clock reaches such a counter, so each lie differs from all other writes.
        let stamp = Stamp { counter: number << 20, ..fresh_stamp(world, LIAR) };
        let mut write = SharedWrite::new(key, stamp, value);
        let admin_stamp = Stamp { node: world.id(0), ..stamp };
        let later_stamp = Stamp { node: genuine.stamp.node, ..stamp };
        match self.rng.below(10) {
            0..=1 => (signed(world, LIAR, write), is_beyond_role),
            2 => {
                let stamp = Stamp::oldest(stamp.node);
                (signed(world, LIAR, SharedWrite { stamp, ..write }), is_beyond_role)
            }
            3 => {
                let stamp = Stamp { wall: Wall(World::EPOCH_MS), ..stamp };
                (signed(world, LIAR, SharedWrite { stamp, ..write }), is_beyond_role)
            }
            4 => (signed(world, LIAR, SharedWrite { stamp: admin_stamp, ..write }), true),
            5 => (SharedWrite { stamp: admin_stamp, ..write }, true),
            6 => {
                let key = world.machine(LIAR).key();
                sign(key, ClusterId([7; 32]), std::slice::from_mut(&mut write));
                (write, true)
            }
            7 => (SharedWrite { key: write.key, value: write.value, ..genuine }, true),
            8 => (SharedWrite { stamp: later_stamp, ..genuine }, true),
            _ => (genuine, false),
        }
    }
}

/// Returns the roles of all machines and of the stranger, in the view of machine `index`.
fn roles_at(world: &World, index: usize) -> [Option<Role>; 5] {
    let nodes = [world.id(0), world.id(1), world.id(2), world.id(3), STRANGER];
    nodes.map(|member| node(world, index).role_of(member))
}

fn check(
    world: &World,
    liar: &Liar,
    forbidden: &[SharedWrite],
    roles: [Option<Role>; 5],
) -> Result<(), Violation> {
    for index in HONEST {
        let shared = node(world, index).shared();
        let is_held =
            |write: &&SharedWrite| shared.entry(&write.key) == Some((write.stamp, &write.value));
        let may_run = index != VICTIM && liar.role == Some(Role::Admin);
        let found = if let Some(write) = forbidden.iter().find(is_held) {
            format!("holds {write:?}")
        } else if roles_at(world, index) != roles {
            format!("sees the roles {:?}", roles_at(world, index))
        } else if node(world, index).spec(&name("removed")).is_some() {
            "has a removed agent again".to_owned()
        } else if !may_run && starts_on(world, &name("intruder"), index) > 0 {
            "started the program of the liar".to_owned()
        } else {
            continue;
        };
        return Err(Violation::new("lying member", format!("{:?}: n{index} {found}", liar.role)));
    }
    Ok(())
}
