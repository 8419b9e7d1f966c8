//! Index of all held names, with a set of names for each facet.
//!
//! A *facet* is an attribute by which names can be searched, such as a namespace, a node or a
//! metadata value. The registry updates the index whenever the entry of a name changes, and `query`
//! uses the sets to avoid scanning all names.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use covey_types::{
    agent::RuntimeKind,
    ids::{Epoch, Name, NodeId},
    name_claim::NameClaimRecord,
};

use crate::{
    name_registry::{NameState, NameView, NodeNames},
    outbox::NameOwner,
};

/// Index entry of one name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct IndexEntry {
    pub(super) node: NodeId,
    pub(super) state: NameState,
    /// Winning claim; for an agent that does not run, a claim built from its status.
    pub(super) claim: Arc<NameClaimRecord>,
    /// Fencing token, if consensus granted the name.
    pub(super) token: Option<u64>,
}

/// Attribute shared by names; the index keeps one set for each.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Facet {
    Namespace(String),
    Node(NodeId),
    State(NameState),
    Kind(RuntimeKind),
    Capability(String),
    Holder(Name),
    /// The field exists, with any value.
    Field(String),
    /// The field has this value among its values.
    Value(String, String),
}

/// Every name that a live node holds, with a set of names for each facet. The sets must always
/// match the entries, so that a search finds exactly what a full scan would find.
///
/// An update costs one tree operation for each facet that changed.
#[derive(Debug, Default)]
pub struct NameIndex {
    rows: BTreeMap<Name, IndexEntry>,
    sets: BTreeMap<Facet, BTreeSet<Name>>,
    /// Numbers of live names per namespace and node.
    counts: BTreeMap<String, BTreeMap<NodeId, LiveCounts>>,
    /// Totals of `counts` per node.
    nodes: BTreeMap<NodeId, LiveCounts>,
}

/// Numbers of live names that a node owns. A name is *live* unless its agent is not running.
#[derive(Debug, Default)]
struct LiveCounts {
    /// Names without an agent.
    names: u32,
    /// Names of running agents.
    agents: u32,
}

impl IndexEntry {
    /// Returns the owner of the name; `None` for an agent that does not run.
    pub(super) fn owner(&self) -> Option<NameOwner> {
        if !self.state.is_live() {
            return None;
        }
        Some(NameOwner { node: self.node, epoch: self.claim.epoch, token: self.token })
    }

    pub(super) fn view(&self, name: &Name) -> NameView {
        let NameClaimRecord { epoch, since, revision, metadata, holder, offer } = &*self.claim;
        NameView {
            id: name.clone(),
            node: self.node,
            state: self.state,
            epoch: *epoch,
            holder: holder.clone(),
            kind: offer.as_ref().map(|offer| offer.kind),
            capabilities: offer
                .as_ref()
                .map(|offer| offer.capabilities.clone())
                .unwrap_or_default(),
            metadata: metadata.clone(),
            revision: *revision,
            since: since.0,
            token: self.token,
        }
    }

    /// Returns the facets of the name, sorted and without duplicates.
    fn facets(&self, name: &Name) -> Vec<Facet> {
        let NameClaimRecord { metadata, holder, offer, .. } = &*self.claim;
        let mut facets = vec![
            Facet::Namespace(name.namespace().to_owned()),
            Facet::Node(self.node),
            Facet::State(self.state),
        ];

        if let Some(holder) = holder {
            facets.push(Facet::Holder(holder.clone()));
        }
        if let Some(offer) = offer {
            facets.push(Facet::Kind(offer.kind));
            facets.extend(offer.capabilities.iter().cloned().map(Facet::Capability));
        }
        for (field, values) in metadata {
            facets.push(Facet::Field(field.clone()));
            for value in &values.0 {
                facets.push(Facet::Value(field.clone(), value.clone()));
            }
        }

        facets.sort_unstable();
        facets.dedup();
        facets
    }
}

impl NameIndex {
    pub(super) fn row(&self, name: &Name) -> Option<&IndexEntry> {
        self.rows.get(name)
    }

    pub(super) fn rows(&self) -> &BTreeMap<Name, IndexEntry> {
        &self.rows
    }

    /// Returns the names that have `facet`; `None` if no name has it.
    pub(super) fn set(&self, facet: &Facet) -> Option<&BTreeSet<Name>> {
        self.sets.get(facet)
    }

    /// Returns the number of names, live or not.
    #[must_use]
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Returns `true` if no node holds any name.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Returns the number of facet sets. The memory of the index grows with this number and with
    /// the number of names.
    #[must_use]
    pub fn sets(&self) -> usize {
        self.sets.len()
    }

    /// Returns the number of agents that run on `node`.
    #[must_use]
    pub fn agents_on(&self, node: NodeId) -> u32 {
        self.nodes.get(&node).map_or(0, |counts| counts.agents)
    }

    /// Returns every namespace with a live name, and the counts of each node in it.
    pub(super) fn namespaces(&self) -> impl Iterator<Item = (&String, Vec<NodeNames>)> {
        self.counts.iter().map(|(namespace, nodes)| {
            let mut node_names = Vec::new();
            for (&node, counts) in nodes {
                node_names.push(NodeNames { node, names: counts.names, agents: counts.agents });
            }
            (namespace, node_names)
        })
    }

    /// Replaces the entry of `name`, and returns the old one.
    pub(super) fn put(&mut self, name: &Name, row: Option<IndexEntry>) -> Option<IndexEntry> {
        let mut new_facets = Vec::new();
        let old_row = match row {
            Some(row) => {
                new_facets = row.facets(name);
                self.update_counts(name, &row, CountDirection::Increment);
                self.rows.insert(name.clone(), row)
            }
            None => self.rows.remove(name),
        };

        let mut old_facets = Vec::new();
        if let Some(old_row) = &old_row {
            old_facets = old_row.facets(name);
            self.update_counts(name, old_row, CountDirection::Decrement);
        }

        self.update_sets(name, &old_facets, new_facets);
        old_row
    }

    /// Updates the sets of the facets that `name` has lost or gained. Both lists must be sorted.
    fn update_sets(&mut self, name: &Name, old_facets: &[Facet], new_facets: Vec<Facet>) {
        for facet in old_facets {
            let is_lost = new_facets.binary_search(facet).is_err();
            if is_lost && let Some(set) = self.sets.get_mut(facet) {
                set.remove(name);
                if set.is_empty() {
                    self.sets.remove(facet);
                }
            }
        }

        for facet in new_facets {
            let is_gained = old_facets.binary_search(&facet).is_err();
            if is_gained {
                self.sets.entry(facet).or_default().insert(name.clone());
            }
        }
    }

    /// Adds a live name to the counts of its namespace and its node, or subtracts it.
    fn update_counts(&mut self, name: &Name, row: &IndexEntry, direction: CountDirection) {
        if !row.state.is_live() {
            return;
        }

        // Unlike `entry`, this allocates a key only for a new namespace.
        let namespace = name.namespace();
        if !self.counts.contains_key(namespace) {
            self.counts.insert(namespace.to_owned(), BTreeMap::new());
        }
        if let Some(nodes) = self.counts.get_mut(namespace) {
            adjust_count(nodes, row, direction);
            if nodes.is_empty() {
                self.counts.remove(namespace);
            }
        }

        adjust_count(&mut self.nodes, row, direction);
    }
}

/// Direction in which a count changes.
#[derive(Clone, Copy)]
enum CountDirection {
    Increment,
    Decrement,
}

/// Adds or removes one name in the counts of its node; a node without names is removed.
fn adjust_count(
    nodes: &mut BTreeMap<NodeId, LiveCounts>,
    row: &IndexEntry,
    direction: CountDirection,
) {
    let counts = nodes.entry(row.node).or_default();
    // Only an agent's claim on its own name has a non-zero epoch.
    let is_agent = row.claim.epoch != Epoch(0);
    let count = if is_agent {
        &mut counts.agents
    } else {
        &mut counts.names
    };
    *count = match direction {
        CountDirection::Increment => *count + 1,
        CountDirection::Decrement => count.saturating_sub(1),
    };

    if counts.names == 0 && counts.agents == 0 {
        nodes.remove(&row.node);
    }
}
