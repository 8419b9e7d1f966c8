//! Index of all held names, with a set of names for each facet.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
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

/// Every name that a live node holds, with a set of names for each facet (N4).
///
/// An update costs one tree operation for each facet that changed.
#[derive(Debug, Default)]
pub struct NameIndex {
    rows: BTreeMap<Name, IndexEntry>,
    sets: BTreeMap<Facet, BTreeSet<Name>>,
    /// Numbers of live names per namespace and node, as (names without an agent, names of agents).
    counts: BTreeMap<String, BTreeMap<NodeId, (u32, u32)>>,
    /// Totals of `counts` per node.
    nodes: BTreeMap<NodeId, (u32, u32)>,
}

impl IndexEntry {
    pub(super) fn owner(&self) -> Option<NameOwner> {
        let node = self.node;
        let epoch = self.claim.epoch;
        let token = self.token;
        self.state.is_live().then_some(NameOwner { node, epoch, token })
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
            capabilities: offer.as_ref().map_or_else(Vec::new, |offer| offer.capabilities.clone()),
            metadata: metadata.clone(),
            revision: *revision,
            since: since.0,
            token: self.token,
        }
    }

    /// Returns the facets of the name, sorted and without duplicates.
    fn facets(&self, name: &Name) -> Vec<Facet> {
        let NameClaimRecord { metadata, holder, offer, .. } = &*self.claim;
        let offer_facets = offer.iter().flat_map(|offer| {
            let capability_facets = offer.capabilities.iter().cloned().map(Facet::Capability);
            capability_facets.chain([Facet::Kind(offer.kind)])
        });
        let fields = metadata.iter().flat_map(|(field, values)| {
            let value_facets =
                values.0.iter().map(|value| Facet::Value(field.clone(), value.clone()));
            value_facets.chain([Facet::Field(field.clone())])
        });
        let base_facets = [
            Facet::Namespace(name.namespace().to_owned()),
            Facet::Node(self.node),
            Facet::State(self.state),
        ];
        let holder = holder.iter().cloned().map(Facet::Holder);
        let mut facets: Vec<Facet> =
            base_facets.into_iter().chain(holder).chain(offer_facets).chain(fields).collect();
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
        self.nodes.get(&node).map_or(0, |(_, agents)| *agents)
    }

    /// Returns every namespace with a live name, and the counts of each node in it.
    pub(super) fn namespaces(&self) -> impl Iterator<Item = (&String, Vec<NodeNames>)> {
        self.counts.iter().map(|(namespace, nodes)| {
            let to_node_names = |(node, (names, agents)): (&NodeId, &(u32, u32))| NodeNames {
                node: *node,
                names: *names,
                agents: *agents,
            };
            (namespace, nodes.iter().map(to_node_names).collect())
        })
    }

    /// Replaces the entry of `name`, and returns the old one.
    pub(super) fn put(&mut self, name: &Name, row: Option<IndexEntry>) -> Option<IndexEntry> {
        let new_facets = row.as_ref().map_or_else(Vec::new, |row| row.facets(name));
        self.update_counts(name, row.as_ref(), CountDirection::Increment);
        let old_row = match row {
            Some(row) => self.rows.insert(name.clone(), row),
            None => self.rows.remove(name),
        };
        self.update_counts(name, old_row.as_ref(), CountDirection::Decrement);
        let old_facets = old_row.as_ref().map_or_else(Vec::new, |row| row.facets(name));
        for facet in old_facets.iter().filter(|facet| new_facets.binary_search(facet).is_err()) {
            if let Some(set) = self.sets.get_mut(facet) {
                set.remove(name);
                if set.is_empty() {
                    self.sets.remove(facet);
                }
            }
        }
        for facet in new_facets.into_iter().filter(|facet| old_facets.binary_search(facet).is_err())
        {
            self.sets.entry(facet).or_default().insert(name.clone());
        }
        old_row
    }

    fn update_counts(&mut self, name: &Name, row: Option<&IndexEntry>, direction: CountDirection) {
        let Some(row) = row.filter(|row| row.state.is_live()) else { return };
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
    nodes: &mut BTreeMap<NodeId, (u32, u32)>,
    row: &IndexEntry,
    direction: CountDirection,
) {
    let mut entry = match nodes.entry(row.node) {
        Entry::Occupied(entry) => entry,
        Entry::Vacant(entry) => entry.insert_entry((0, 0)),
    };
    let (names, agents) = entry.get_mut();
    let count = if row.claim.epoch == Epoch(0) { names } else { agents };
    *count = match direction {
        CountDirection::Increment => *count + 1,
        CountDirection::Decrement => count.saturating_sub(1),
    };
    if *entry.get() == (0, 0) {
        entry.remove();
    }
}
