//! Index of the failover groups, and of the ties between their stacks.
//!
//! Placement asks for the ties of each stack every second, so they are derived once for each change
//! of a specification.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::{
        AgentSpec, MountClass, NamedHosts, PortBinding, Project, ProjectService, Requirement,
        ServiceNetwork, SharedFolder, path_within,
    },
    ids::{Name, NodeId},
};

use crate::{gossip::GossipState, supervision::intent_of};

/// Stacks by their home computer, with their ties.
#[derive(Clone, Debug, Default)]
pub struct FailoverGroups {
    members: BTreeMap<Name, Member>,
    /// For each stack, its tie to each of its neighbours.
    ties: BTreeMap<Name, BTreeMap<Name, Tie>>,
}

/// Parts of a specification that decide about the ties of a stack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Member {
    pub(super) home: NodeId,
    pub(super) is_pinned: bool,
    pub(super) requirements: Vec<Requirement>,
    pub(super) importance: Importance,
    /// `true` if the stack must not run on both sides of a partition, and another node may run it.
    pub(super) runs_once: bool,
    /// Hosts of the stack, if a service has the image of a database.
    database_hosts: Option<NamedHosts>,
    /// Hosts that its settings name, apart from those in secrets.
    named_hosts: NamedHosts,
    has_secret_address: bool,
    entry: Entry,
    /// Names of the networks that the services are in.
    networks: BTreeSet<String>,
    /// Names of the stack's own containers.
    containers: BTreeSet<String>,
    /// Names of those containers that run only at home.
    home_containers: BTreeSet<String>,
    /// Names of the containers of other stacks that the services join.
    joined: BTreeSet<String>,
    /// Data that the stack writes: its path or volume at home, and its path in the data folder.
    owned: Vec<(String, String)>,
    /// Mounts that are neither the stack's own data nor part of the system.
    foreign: Vec<ForeignMount>,
}

/// Rank of a stack in a takeover. The first ones are needed by the rest, so they start first, and get
/// the memory of a standby that is too small for all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Importance {
    Dns,
    Proxy,
    Database,
    Application,
}

/// Way in which clients reach a stack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Entry {
    /// The stack is a reverse proxy.
    Proxy,
    /// The stack has ports that other devices can reach.
    Ports,
    /// Only other containers reach the stack.
    Internal,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct ForeignMount {
    /// Path without links, or name of the volume, on the home computer.
    location: String,
    /// Owner that the plan has found, for a mount of the class `Shared`.
    owner: Option<SharedFolder>,
}

/// Connection from one stack to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Tie {
    pub(super) kind: TieKind,
    /// The shared thing as a phrase, such as "the network proxy".
    pub(super) part: String,
    /// `true` if the data of the two stacks must fit together: one uses a folder or the database of
    /// the other.
    shares_data: bool,
}

/// Kind of a tie, as seen from its first stack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TieKind {
    /// Both stacks are in one network. Either can start without the other.
    Network,
    /// The stack joins a container of the other one.
    JoinsContainer,
    /// The stack mounts data of the other one.
    UsesFolder,
    /// The other stack joins a container of this one, or mounts its data.
    Provides,
    /// The stack mounts a folder around data of the other one, as a file manager does. This keeps
    /// neither of them from moving.
    Encloses,
}

impl FailoverGroups {
    /// Records a specification, or its removal.
    pub(in crate::supervision) fn record_spec(&mut self, name: &Name, spec: Option<&AgentSpec>) {
        let member = spec.and_then(Member::of);
        if self.members.get(name) == member.as_ref() {
            return;
        }

        self.members.remove(name);
        self.ties.remove(name);
        self.ties.retain(|_, ties| {
            ties.remove(name);
            !ties.is_empty()
        });
        let Some(member) = member else { return };

        for (other_name, other) in &self.members {
            if let Some(tie) = member.tie_to(other) {
                self.ties
                    .entry(name.clone())
                    .or_default()
                    .insert(other_name.clone(), tie);
            }
            if let Some(tie) = other.tie_to(&member) {
                self.ties
                    .entry(other_name.clone())
                    .or_default()
                    .insert(name.clone(), tie);
            }
        }
        self.members.insert(name.clone(), member);
    }

    /// Returns `true` if any two stacks have a tie.
    #[must_use]
    pub fn has_ties(&self) -> bool {
        !self.ties.is_empty()
    }

    /// Returns the home computer of a stack; `None` for other agents.
    #[must_use]
    pub fn home_of(&self, name: &Name) -> Option<NodeId> {
        self.members.get(name).map(|member| member.home)
    }

    /// Iterates over the stacks of one home computer, in the order of their names.
    pub fn group_of(&self, home: NodeId) -> impl Iterator<Item = &Name> {
        self.members
            .iter()
            .filter(move |(_, member)| member.home == home)
            .map(|(name, _)| name)
    }

    /// Returns the home computer of a stack, unless the stack is the only one of that computer.
    #[must_use]
    pub fn shared_home(&self, name: &Name) -> Option<NodeId> {
        self.home_of(name)
            .filter(|home| self.group_of(*home).nth(1).is_some())
    }

    /// Returns the rank of a stack; other agents rank like applications.
    pub(crate) fn importance(&self, name: &Name) -> Importance {
        self.members
            .get(name)
            .map_or(Importance::Application, |member| member.importance)
    }

    /// Returns `true` if a stack must not run on both sides of a partition.
    pub(crate) fn runs_once(&self, name: &Name) -> bool {
        self.members.get(name).is_some_and(|member| member.runs_once)
    }

    pub(super) fn member(&self, name: &Name) -> Option<&Member> {
        self.members.get(name)
    }

    pub(super) fn members(&self) -> impl Iterator<Item = (&Name, &Member)> {
        self.members.iter()
    }

    pub(super) fn ties_of(&self, name: &Name) -> impl Iterator<Item = (&Name, &Tie)> {
        self.ties.get(name).into_iter().flatten()
    }

    /// Iterates over the stacks whose containers or folders `name` needs.
    pub(super) fn providers_of(&self, name: &Name) -> impl Iterator<Item = (&Name, &Tie)> {
        self.ties_of(name).filter(|(_, tie)| tie.kind.is_need())
    }

    /// Like [`Self::providers_of`], without the ties.
    pub(crate) fn providers(&self, name: &Name) -> impl Iterator<Item = &Name> {
        self.providers_of(name).map(|(provider, _)| provider)
    }

    /// Iterates over the stacks that may need a container or a folder of `name`.
    pub(in crate::supervision) fn dependents_of(&self, name: &Name) -> impl Iterator<Item = &Name> {
        self.ties_of(name)
            .filter(|(_, tie)| !matches!(tie.kind, TieKind::Network | TieKind::Encloses))
            .map(|(other, _)| other)
    }

    /// Returns the running stacks that a move of `name` alone would be parted from, each with the
    /// thing that they share.
    #[must_use]
    pub fn neighbours_of(&self, name: &Name, gossip: &GossipState) -> Vec<(&Name, &str)> {
        self.ties_of(name)
            .filter(|(other, tie)| tie.kind != TieKind::Encloses && should_run(gossip, other))
            .map(|(other, tie)| (other, tie.part.as_str()))
            .collect()
    }

    /// Returns the reverse proxies through which alone clients can reach a stack.
    #[must_use]
    pub fn proxies_of(&self, name: &Name) -> Vec<&Name> {
        let entry_of = |stack: &Name| self.members.get(stack).map(|member| member.entry);
        if entry_of(name) != Some(Entry::Internal) {
            return Vec::new();
        }

        self.ties_of(name)
            .filter(|(other, tie)| {
                tie.kind == TieKind::Network && entry_of(other) == Some(Entry::Proxy)
            })
            .map(|(other, _)| other)
            .collect()
    }

    /// Iterates over the stacks with a database that share a network with `name`.
    pub(crate) fn databases_near(&self, name: &Name) -> impl Iterator<Item = &Name> {
        self.ties_of(name)
            .filter(|(_, tie)| tie.kind == TieKind::Network)
            .map(|(other, _)| other)
            .filter(|other| {
                self.members
                    .get(*other)
                    .is_some_and(|member| member.database_hosts.is_some())
            })
    }

    /// Iterates over the stacks with which `name` shares a folder or a database.
    pub(crate) fn data_partners(&self, name: &Name) -> impl Iterator<Item = &Name> {
        self.ties_of(name)
            .filter(|(_, tie)| tie.shares_data)
            .map(|(other, _)| other)
    }

    /// Returns the containers that a stack joins, and that another stack brings along.
    #[must_use]
    pub fn provided_containers(&self, name: &Name) -> BTreeSet<String> {
        self.providers_of(name)
            .filter_map(|(provider, _)| self.members.get(provider))
            .flat_map(|provider| provider.containers.iter().cloned())
            .collect()
    }

    /// Returns the stacks that a move of the whole group of `name` takes along, and the running ones
    /// that have to stay behind.
    #[must_use]
    pub fn split_for_move(&self, name: &Name, gossip: &GossipState) -> (Vec<Name>, Vec<Name>) {
        let group = self.home_of(name).into_iter().flat_map(|home| self.group_of(home));
        let (moving, mut staying): (Vec<Name>, Vec<Name>) =
            group.cloned().partition(|stack| self.is_movable(stack));

        staying.retain(|stack| should_run(gossip, stack));
        (moving, staying)
    }

    /// Returns `true` if neither a stack nor one of its providers has to stay on its computer.
    #[must_use]
    pub fn is_movable(&self, name: &Name) -> bool {
        self.is_movable_after(name, &mut Vec::new())
    }

    /// `dependents` is the path that has led to `name`. Stacks that need each other in a circle can
    /// start only at home, where a folder is current without its owner.
    fn is_movable_after<'a>(&'a self, name: &'a Name, dependents: &mut Vec<&'a Name>) -> bool {
        let Some(member) = self.members.get(name) else {
            return false;
        };
        if member.is_pinned || dependents.contains(&name) || self.lost_owner(name).is_some() {
            return false;
        }

        dependents.push(name);
        let is_movable = self.providers_of(name).all(|(other, _)| {
            let takes_containers_along = self
                .members
                .get(other)
                .is_some_and(|provider| provider.home_containers.is_disjoint(&member.joined));
            takes_containers_along && self.is_movable_after(other, dependents)
        });
        dependents.pop();
        is_movable
    }

    /// Returns a shared folder of a stack that is no longer where its plan has found it: in the data
    /// of that owner. Only the home computer has the folder then.
    pub(super) fn lost_owner(&self, name: &Name) -> Option<&str> {
        let member = self.members.get(name)?;
        let lost = member.foreign.iter().find(|mount| {
            let Some(SharedFolder { stack, data_path }) = &mount.owner else {
                return false;
            };
            let owner = self.members.get(stack).filter(|owner| owner.home == member.home);
            owner.is_none_or(|owner| !owner.data_paths_of(&mount.location).contains(data_path))
        })?;
        Some(&lost.location)
    }

    /// Returns the movable stacks that should run and that ties connect with `name`, including that
    /// stack. A stack that stays behind connects nothing.
    pub(super) fn tied_set<'a>(&'a self, name: &Name, gossip: &GossipState) -> Vec<&'a Name> {
        let Some((name, _)) = self.ties.get_key_value(name) else {
            return Vec::new();
        };

        let mut seen = BTreeSet::from([name]);
        let mut pending = vec![name];
        let mut stacks = Vec::new();
        while let Some(stack) = pending.pop() {
            if !self.is_movable(stack) || !should_run(gossip, stack) {
                continue;
            }

            stacks.push(stack);
            for (other, tie) in self.ties_of(stack) {
                if tie.kind != TieKind::Encloses && seen.insert(other) {
                    pending.push(other);
                }
            }
        }

        // Every member of the set must get the same list.
        stacks.sort();
        stacks
    }
}

impl TieKind {
    fn is_need(self) -> bool {
        matches!(self, Self::JoinsContainer | Self::UsesFolder)
    }
}

impl Member {
    fn of(spec: &AgentSpec) -> Option<Self> {
        let project = spec.compose_project()?;
        let no_prefix = "";
        let services = || project.services.values();
        let container_of = |service: &String| project.container_name(no_prefix, service);
        let no_secrets = |_: &_| None;

        let mut member = Self {
            home: project.home?,
            is_pinned: spec.is_pinned(),
            requirements: spec.requirements(),
            importance: Importance::of(project),
            runs_once: !spec.is_pinned() && project.single_use_resource().is_some(),
            database_hosts: services()
                .any(ProjectService::is_database)
                .then(|| project.own_hosts()),
            named_hosts: project.named_hosts(no_secrets),
            has_secret_address: spec.redacted || project.has_secret_address(),
            entry: Entry::of(project),
            networks: project
                .used_networks()
                .keys()
                .map(|key| project.network_name(no_prefix, key))
                .collect(),
            containers: project.services.keys().map(container_of).collect(),
            home_containers: project.home_services.iter().map(container_of).collect(),
            joined: services()
                .flat_map(|it| it.joined_containers())
                .map(str::to_owned)
                .collect(),
            owned: Vec::new(),
            foreign: Vec::new(),
        };
        member.requirements.push(Requirement::NoClash(spec.name.clone()));

        for (source, record) in &project.mounts {
            let location = record
                .real_path
                .as_deref()
                .unwrap_or(project.engine_source(source))
                .to_owned();
            match record.class {
                MountClass::Data if project.writes_to(source) => {
                    member
                        .owned
                        .extend(project.data_path(source).map(|path| (location, path)));
                }
                MountClass::Shared | MountClass::StaysHere => {
                    member
                        .foreign
                        .push(ForeignMount { location, owner: record.owner.clone() });
                }
                MountClass::Data | MountClass::NetworkShare | MountClass::System => {}
            }
        }

        // A tool that manages containers mounts the folders of all stacks, and needs none of them.
        if project.own_engine_socket().is_some() {
            member.foreign.retain(|mount| mount.owner.is_some());
        }
        Some(member)
    }

    /// Returns the strongest tie from this stack to `other`.
    fn tie_to(&self, other: &Self) -> Option<Tie> {
        if self.home != other.home {
            return None;
        }

        if let Some(tie) = self.need_of(other) {
            return Some(tie);
        }
        if let Some(tie) = other.need_of(self) {
            return Some(Tie { kind: TieKind::Provides, ..tie });
        }
        if let Some(network) = self.networks.intersection(&other.networks).next() {
            let part = format!("the network {network}");
            let shares_data = self.uses_database_of(other) || other.uses_database_of(self);
            return Some(Tie { kind: TieKind::Network, part, shares_data });
        }

        let folder = self.enclosed_data(other)?;
        Some(Tie { kind: TieKind::Encloses, part: folder.to_owned(), shares_data: false })
    }

    /// Returns `true` if this stack probably keeps its rows in `other`, with which it shares a
    /// network. All nodes must agree on that, so an address in a secret is not read.
    pub(super) fn uses_database_of(&self, other: &Self) -> bool {
        let Some(hosts) = &other.database_hosts else {
            return false;
        };
        let serves_only_others = other.importance == Importance::Database;
        self.named_hosts.meets(hosts) || (self.has_secret_address && serves_only_others)
    }

    fn need_of(&self, other: &Self) -> Option<Tie> {
        // A folder comes first, because it is the tie that could split data.
        let mut mounts = self.foreign.iter();
        if let Some(mount) = mounts.find(|it| !other.data_paths_of(&it.location).is_empty()) {
            let part = mount.location.clone();
            return Some(Tie { kind: TieKind::UsesFolder, part, shares_data: true });
        }

        let container = self.joined.intersection(&other.containers).next()?;
        let part = format!("the container {container}");
        Some(Tie { kind: TieKind::JoinsContainer, part, shares_data: false })
    }

    /// Returns data of `other` that lies within a mount of this stack.
    pub(super) fn enclosed_data<'a>(&self, other: &'a Self) -> Option<&'a str> {
        other
            .owned
            .iter()
            .map(|(location, _)| location.as_str())
            .find(|location| {
                let mut mounts = self.foreign.iter();
                mounts.any(|mount| {
                    mount.location != "/" && path_within(location, &mount.location).is_some()
                })
            })
    }

    /// Returns the paths in this stack's data folder that have the files of `location`.
    fn data_paths_of(&self, location: &str) -> Vec<String> {
        self.owned
            .iter()
            .filter_map(|(root, path)| Some(format!("{path}{}", path_within(location, root)?)))
            .collect()
    }
}

impl Importance {
    fn of(project: &Project) -> Self {
        let services = || project.portable_services().map(|(_, service)| service);
        if services().any(ProjectService::is_dns_server) {
            Self::Dns
        } else if Entry::of(project) == Entry::Proxy {
            Self::Proxy
        } else if services().all(ProjectService::is_database) {
            Self::Database
        } else {
            Self::Application
        }
    }
}

impl Entry {
    fn of(project: &Project) -> Self {
        let services = || project.portable_services().map(|(_, service)| service);
        if services().any(ProjectService::is_proxy) {
            return Self::Proxy;
        }

        let is_public = |binding: &PortBinding| binding.address.is_none_or(|ip| !ip.is_loopback());
        let has_ports = services().any(|service| {
            service.bindings.iter().any(is_public) || service.network == ServiceNetwork::Host
        });
        if has_ports { Self::Ports } else { Self::Internal }
    }
}

pub(super) fn should_run(gossip: &GossipState, name: &Name) -> bool {
    intent_of(gossip, name).is_some_and(|intent| intent.run)
}
