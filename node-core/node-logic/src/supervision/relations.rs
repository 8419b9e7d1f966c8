//! Relations between agents: a change of an agent causes the evaluation of related agents.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::{AgentSpec, PartitionClass, replica::base_of},
    ids::Name,
};

use crate::{gossip::GossipState, supervision::spec_of};

/// Index of the relations between specifications; without relations it is empty and costs nothing.
#[derive(Clone, Debug, Default)]
pub struct Relations {
    /// Relations by the agent that states them.
    published: BTreeMap<Name, PublishedRelations>,
    /// Agents that depend on an agent, or must run on its node.
    followers: BTreeMap<Name, BTreeSet<Name>>,
    /// Agents that must not share the node of an agent.
    anti_affine: BTreeMap<Name, BTreeSet<Name>>,
    groups: BTreeMap<Name, BTreeSet<Name>>,
    /// Agents that run only in a partition with a majority.
    majority: BTreeSet<Name>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct PublishedRelations {
    follows: BTreeSet<Name>,
    anti_affine: BTreeSet<Name>,
    group: Option<Name>,
}

impl Relations {
    /// Records a specification, or its removal.
    pub fn record_spec(&mut self, name: &Name, spec: Option<&AgentSpec>) {
        if spec.is_some_and(|spec| spec.class == PartitionClass::MajorityOnly) {
            self.majority.insert(name.clone());
        } else {
            self.majority.remove(name);
        }
        let published =
            spec.map(PublishedRelations::from_spec).filter(|published| !published.is_empty());
        if self.published.get(name) == published.as_ref() {
            return;
        }
        if let Some(old) = self.published.remove(name) {
            old.follows.iter().for_each(|leader| remove(&mut self.followers, leader, name));
            old.anti_affine
                .iter()
                .for_each(|avoided_agent| remove(&mut self.anti_affine, avoided_agent, name));
            old.group.iter().for_each(|group| remove(&mut self.groups, group, name));
        }
        if let Some(new) = published {
            new.follows.iter().for_each(|leader| insert(&mut self.followers, leader, name));
            new.anti_affine
                .iter()
                .for_each(|avoided_agent| insert(&mut self.anti_affine, avoided_agent, name));
            new.group.iter().for_each(|group| insert(&mut self.groups, group, name));
            self.published.insert(name.clone(), new);
        }
    }

    /// Returns the specifications affected by a change of `name`.
    #[must_use]
    pub fn affected_by(&self, name: &Name) -> BTreeSet<Name> {
        let followers = self.followers.get(name).into_iter().flatten();
        let group = self.published.get(name).and_then(|published| published.group.as_ref());
        let siblings = group.map(|group| self.members(group));
        followers.chain(siblings.into_iter().flatten()).cloned().collect()
    }

    /// Returns `true` if no specification states a relation.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.published.is_empty()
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

impl PublishedRelations {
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

/// Returns the cycle through which `spec` would wait for itself, if any: along dependencies, agents
/// that must share a node, and siblings with a lower start order.
#[must_use]
pub(super) fn cycle(
    spec: &AgentSpec,
    relations: &Relations,
    gossip: &GossipState,
) -> Option<Vec<Name>> {
    let mut seen = BTreeSet::new();
    let mut paths = vec![vec![spec.name.clone()]];
    while let Some(path) = paths.pop() {
        let Some(last) = path.last() else { continue };
        let last_spec =
            if *last == spec.name { Some(spec) } else { spec_of(gossip, last).map(|s| &**s) };
        let Some(dependent) = last_spec else { continue };
        for next in prerequisites(dependent, spec, relations, gossip) {
            let path: Vec<Name> = path.iter().cloned().chain([next.clone()]).collect();
            if next == spec.name {
                return Some(path);
            }
            if seen.insert(next) {
                paths.push(path);
            }
        }
    }
    None
}

/// Returns the agents that `dependent` waits for. `new_spec` is the submitted specification, which takes
/// the place of the stored one of that name.
fn prerequisites(
    dependent: &AgentSpec,
    new_spec: &AgentSpec,
    relations: &Relations,
    gossip: &GossipState,
) -> BTreeSet<Name> {
    let dependencies = dependent.depends_on.iter().map(|dependency| &dependency.on);
    let required_names = dependencies.chain(&dependent.placement.near);
    // A reference to a replica counts as a reference to its replicated agent.
    let mut names: BTreeSet<Name> = required_names
        .map(|name| match base_of(name) {
            Some(base) if spec_of(gossip, name).is_none() => base,
            Some(_) | None => name.clone(),
        })
        .collect();
    let Some(group) = &dependent.group else { return names };
    let order = |spec: &AgentSpec| {
        let same_group = spec.group.as_ref().filter(|other| other.name == group.name);
        same_group.map(|other| other.order)
    };
    let siblings = relations.members(&group.name).filter(|name| **name != new_spec.name);
    let siblings = siblings.filter_map(|name| spec_of(gossip, name).map(|spec| &**spec));
    let earlier_siblings = siblings
        .chain([new_spec])
        .filter(|other| order(other).is_some_and(|order| order < group.order));
    names.extend(earlier_siblings.map(|spec| spec.name.clone()));
    names
}
