//! Bootstrap: forms a cluster from machines that are off.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_node_logic::{
    Command, Node,
    gossip::signature::sign,
    outbox::StoreRecord,
    records::{InviteKey, Profile, SharedKey, SharedValue, SharedWrite},
};
use covey_types::{
    Wall,
    agent::ProgramPolicy,
    certificate::{Certificate, Role},
    hlc::Stamp,
    node_summary::RequestProgress,
};
use ed25519_dalek::SigningKey;

use crate::world::{Setup, World};

impl World {
    /// Timeout of pairing in a network without faults.
    const PAIRING_TIMEOUT: Duration = Duration::from_secs(30);

    /// Returns a cluster of `machines` nodes, paired in sequence; half of them are admins.
    ///
    /// # Panics
    ///
    /// If the nodes do not form one cluster within half a minute.
    #[must_use]
    pub fn cluster(setup: Setup) -> Self {
        let calm_setup = Setup { link_quality: crate::network::LinkQuality::CALM, ..setup.clone() };
        let mut world = Self::new(calm_setup);
        world.boot_all();
        world.pair_all();
        world.network.link_quality = setup.link_quality;
        world.setup = setup;
        world
    }

    /// Returns a cluster whose machines are all off, with disks that already list all members. This
    /// skips pairing, which is too slow for large clusters.
    #[must_use]
    pub fn preformed(setup: Setup) -> Self {
        let mut world = Self::new(setup);
        let issued_at = Wall(Self::EPOCH_MS);
        let key = world.machine(0).key.clone();
        let founder = Certificate::for_founder(
            &SigningKey::from_bytes(&world.rng.bytes()),
            world.id(0),
            issued_at,
        );
        let mut writes = Vec::new();
        let mut certificates = Vec::new();
        for (serial, machine) in (1..).zip(&world.machines) {
            let certificate = match machine.index {
                0 => founder.clone(),
                _ => founder.issue(&key, machine.id, Role::Admin, serial, issued_at, None),
            };
            let stamp = Stamp { wall: issued_at, counter: 0, node: world.id(0) };
            let value = SharedValue::Member(Arc::new(certificate.clone()));
            writes.push(SharedWrite::new(SharedKey::Member(machine.id), stamp, value));
            certificates.push(certificate);
        }
        sign(&key, founder.cluster, &mut writes);
        for (machine, certificate) in world.machines.iter_mut().zip(certificates) {
            for write in &writes {
                machine.disk.write(StoreRecord::Shared(write.clone()));
            }
            machine.disk.profile = Some(Profile {
                name: format!("machine {}", machine.index),
                labels: BTreeMap::new(),
                programs: Some(ProgramPolicy::Own),
                certificate,
                cluster_name: "grown".to_owned(),
                founded: issued_at,
                whereabouts: covey_node_logic::records::Whereabouts::default(),
                managed: false,
                log_received: 0,
            });
        }
        world
    }

    /// Starts all machines.
    pub fn boot_all(&mut self) {
        (0..self.setup.machines).for_each(|index| self.boot(index));
    }

    /// Configures a join key for all nodes that start from now on.
    pub const fn set_join_key(&mut self, key: InviteKey) {
        self.setup.pairing.join_key = Some(key);
    }

    /// Pairs every node with the first, which accepts each.
    ///
    /// # Panics
    ///
    /// If the nodes do not form one cluster within half a minute.
    pub fn pair_all(&mut self) {
        let machines = self.setup.machines;
        for index in 1..machines {
            if self.node(index).map(Node::cluster) == self.node(0).map(Node::cluster) {
                continue;
            }
            self.pair(index, 0, Role::Admin);
        }
        assert!(
            self.run_until(Self::PAIRING_TIMEOUT, Self::one_cluster),
            "{machines} nodes do not become one cluster: {:?}",
            self.live()
                .map(|(_, process)| process.node.status())
                .collect::<Vec<_>>()
        );
        self.run_for(Duration::from_secs(2));
    }

    /// Lets `joiner` ask to join the cluster of `admin`, which accepts it.
    ///
    /// # Panics
    ///
    /// If a step takes more than half a minute.
    pub fn pair(&mut self, joiner: usize, admin: usize, role: Role) {
        self.wait_for_discovery(joiner, admin);
        self.command(joiner, Command::Ask { peer: self.id(admin) });
        self.confirm_code(joiner, admin);
        self.command(admin, Command::Accept { node: self.id(joiner), role });
    }

    /// Confirms the code of the join request of `joiner`, and runs until `admin` shows the
    /// confirmation.
    ///
    /// # Panics
    ///
    /// If a step takes more than half a minute.
    pub fn confirm_code(&mut self, joiner: usize, admin: usize) {
        let has_code = self.run_until(Self::PAIRING_TIMEOUT, |world| {
            let own_request = world.node(joiner).and_then(|node| node.pairing().own_request);
            own_request.is_some_and(|request| request.digits.is_some())
        });
        assert!(has_code, "n{joiner} shows no code");
        self.command(joiner, Command::Confirm);
        let node = self.id(joiner);
        let is_confirmed = self.run_until(Self::PAIRING_TIMEOUT, |world| {
            let requests = world.node(admin).map(|n| n.pairing().requests).unwrap_or_default();
            let request = requests.iter().find(|request| request.node == node);
            request.is_some_and(|request| request.progress == RequestProgress::Confirmed)
        });
        assert!(is_confirmed, "n{admin} does not show the confirmed request of n{joiner}");
    }

    /// Returns `true` if every node reports every node as alive.
    #[must_use]
    pub fn one_cluster(&self) -> bool {
        let machines = u32::try_from(self.setup.machines).unwrap_or(u32::MAX);
        let mut live = self.live();
        live.all(|(_, process)| process.node.status().nodes_alive == machines)
    }

    /// Runs until the node of machine `index` has discovered that of `other`.
    fn wait_for_discovery(&mut self, index: usize, other: usize) {
        let node = self.id(other);
        let is_discovered = self.run_until(Self::PAIRING_TIMEOUT, |world| {
            let nearby = world.node(index).map(|n| n.pairing().nearby).unwrap_or_default();
            nearby.iter().any(|candidate| candidate.node == node)
        });
        assert!(is_discovered, "n{index} does not find n{other}");
    }
}
