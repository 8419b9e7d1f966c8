//! Relations between agents: dependencies, affinity, anti-affinity and supervision groups.
//!
//! A specification names the agents that it needs or avoids. When an agent changes, the supervisor
//! needs the opposite direction, to find the agents that it has to evaluate again. This module
//! keeps that reverse index, and detects specifications that would wait for each other forever.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::{AgentSpec, PartitionClass, replica::base_of},
    ids::Name,
};

use crate::{
    gossip::GossipState,
    supervision::{FailoverGroups, spec_of},
};

/// Index of the relations between specifications; without relations it is empty and costs nothing.
#[derive(Clone, Debug, Default)]
pub struct Relations {
    /// The relations in each agent's specification. The three maps below are the reverse index.
    declared: BTreeMap<Name, DeclaredRelations>,
    /// For each agent, the agents that depend on it or must run on the same node.
    followers: BTreeMap<Name, BTreeSet<Name>>,
    /// For each agent, the agents that must not run on the same node.
    anti_affine: BTreeMap<Name, BTreeSet<Name>>,
    /// Members of each supervision group.
    groups: BTreeMap<Name, BTreeSet<Name>>,
    /// Agents that run only in a partition with a majority.
    majority: BTreeSet<Name>,
    /// Stacks by their home computer, with their ties.
    pub(super) failover_groups: FailoverGroups,
}

/// Relations that one specification declares.
#[derive(Clone, Debug, PartialEq, Eq)]
struct DeclaredRelations {
    /// Agents that this agent depends on, or must share a node with.
    follows: BTreeSet<Name>,
    anti_affine: BTreeSet<Name>,
    group: Option<Name>,
}

impl Relations {
    /// Records a specification, or its removal.
    pub fn record_spec(&mut self, name: &Name, spec: Option<&AgentSpec>) {
        self.failover_groups.record_spec(name, spec);

        if spec.is_some_and(|spec| spec.class == PartitionClass::MajorityOnly) {
            self.majority.insert(name.clone());
        } else {
            self.majority.remove(name);
        }

        let declared = spec
            .map(DeclaredRelations::from_spec)
            .filter(|declared| !declared.is_empty());
        if self.declared.get(name) == declared.as_ref() {
            return;
        }

        if let Some(old) = self.declared.remove(name) {
            for leader in &old.follows {
                remove(&mut self.followers, leader, name);
            }
            for avoided in &old.anti_affine {
                remove(&mut self.anti_affine, avoided, name);
            }
            if let Some(group) = &old.group {
                remove(&mut self.groups, group, name);
            }
        }

        if let Some(new) = declared {
            for leader in &new.follows {
                insert(&mut self.followers, leader, name);
            }
            for avoided in &new.anti_affine {
                insert(&mut self.anti_affine, avoided, name);
            }
            if let Some(group) = &new.group {
                insert(&mut self.groups, group, name);
            }
            self.declared.insert(name.clone(), new);
        }
    }

    /// Returns the specifications affected by a change of `name`.
    #[must_use]
    pub fn affected_by(&self, name: &Name) -> BTreeSet<Name> {
        let mut affected = self.followers.get(name).cloned().unwrap_or_default();
        if let Some(declared) = self.declared.get(name)
            && let Some(group) = &declared.group
        {
            affected.extend(self.members(group).cloned());
        }
        affected.extend(self.failover_groups.dependents_of(name).cloned());

        affected
    }

    /// Returns `true` if no specification declares a relation, and no stacks are tied.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.declared.is_empty() && !self.failover_groups.has_ties()
    }

    /// Returns `true` if any agent requires a majority.
    #[must_use]
    pub fn any_requires_majority(&self) -> bool {
        !self.majority.is_empty()
    }

    /// Returns the specifications in a supervision group.
    pub fn members(&self, group: &Name) -> impl Iterator<Item = &Name> {
        self.groups.get(group).into_iter().flatten()
    }

    /// Returns the specifications that must not share the node of `name`.
    pub fn anti_affinity_of(&self, name: &Name) -> impl Iterator<Item = &Name> {
        self.anti_affine.get(name).into_iter().flatten()
    }
}

impl DeclaredRelations {
    fn from_spec(spec: &AgentSpec) -> Self {
        let dependencies = spec.depends_on.iter().map(|dependency| &dependency.on);
        Self {
            follows: dependencies.chain(&spec.placement.near).cloned().collect(),
            anti_affine: spec.placement.apart.iter().cloned().collect(),
            group: spec.group.as_ref().map(|group| group.name.clone()),
        }
    }

    fn is_empty(&self) -> bool {
        self.follows.is_empty() && self.anti_affine.is_empty() && self.group.is_none()
    }
}

fn insert(table: &mut BTreeMap<Name, BTreeSet<Name>>, key: &Name, name: &Name) {
    table.entry(key.clone()).or_default().insert(name.clone());
}

fn remove(table: &mut BTreeMap<Name, BTreeSet<Name>>, key: &Name, name: &Name) {
    if let Some(names) = table.get_mut(key) {
        names.remove(name);
        if names.is_empty() {
            table.remove(key);
        }
    }
}

/// Returns a cycle through which `spec` would wait for itself, if there is one. An agent waits for
/// its dependencies, for agents that it must share a node with, and for the agents that start
/// before it in its supervision group.
#[must_use]
pub(super) fn cycle(
    spec: &AgentSpec,
    relations: &Relations,
    gossip: &GossipState,
) -> Option<Vec<Name>> {
    // The search is depth-first, and keeps whole paths so that it can report the cycle.
    let mut seen = BTreeSet::new();
    let mut paths = vec![vec![spec.name.clone()]];

    while let Some(path) = paths.pop() {
        let Some(last) = path.last() else { continue };

        // `spec` has not been stored yet, so a lookup would find its old version at best.
        let dependent: &AgentSpec = if *last == spec.name {
            spec
        } else {
            let Some(stored) = spec_of(gossip, last) else { continue };
            stored
        };

        for next in prerequisites(dependent, spec, relations, gossip) {
            let mut longer_path = path.clone();
            longer_path.push(next.clone());
            if next == spec.name {
                return Some(longer_path);
            }
            if seen.insert(next) {
                paths.push(longer_path);
            }
        }
    }

    None
}

/// Returns the agents that `dependent` waits for. `new_spec` is the submitted specification, which
/// replaces the stored specification of the same name.
fn prerequisites(
    dependent: &AgentSpec,
    new_spec: &AgentSpec,
    relations: &Relations,
    gossip: &GossipState,
) -> BTreeSet<Name> {
    let mut names = BTreeSet::new();

    let dependencies = dependent.depends_on.iter().map(|dependency| &dependency.on);
    for name in dependencies.chain(&dependent.placement.near) {
        let agent = match base_of(name) {
            // A reference to a replica counts as a reference to its replicated agent.
            Some(base) if spec_of(gossip, name).is_none() => base,
            _ => name.clone(),
        };
        names.insert(agent);
    }

    let Some(group) = &dependent.group else { return names };
    let stored_siblings = relations
        .members(&group.name)
        .filter(|name| **name != new_spec.name)
        .filter_map(|name| spec_of(gossip, name).map(|spec| &**spec));
    for other in stored_siblings.chain([new_spec]) {
        if let Some(other_group) = &other.group
            && other_group.name == group.name
            && other_group.order < group.order
        {
            names.insert(other.name.clone());
        }
    }

    names
}
