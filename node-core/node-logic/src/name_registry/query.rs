//! Queries on names, and their evaluation with the index.
//!
//! A query is a list of terms, which must all match. The index keeps a set of names for each
//! *facet*, such as "in namespace `web`" or "held by node A". A search takes the smallest set that
//! the terms require, and checks each name in it against all terms. If no term has a facet, all
//! names must be scanned, and [`NamePage::indexed`] is `false`. To bound the cost, one page scans
//! at most [`NameQuery::MAX_SCANNED`] names.

use std::{
    collections::BTreeSet,
    ops::Bound::{Excluded, Included, Unbounded},
};

use covey_types::{
    agent::RuntimeKind,
    ids::{Name, NodeId},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    name_registry::{
        NameCount, NameIndex, NamePage, NameState,
        index::{Facet, IndexEntry},
    },
    outbox::QueryError,
};

/// Filter and page of a search. Names of agents that do not run are left out unless a term filters
/// by state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct NameQuery {
    /// Terms that must all match; at most 16.
    #[serde(default)]
    #[ts(optional, as = "Option<Vec<NameTerm>>")]
    pub terms: Vec<NameTerm>,
    /// Cursor: return only names that sort after this one.
    #[serde(default)]
    pub after: Option<Name>,
    /// Page size; 20 by default, at most 1,000.
    #[serde(default)]
    pub limit: Option<u32>,
}

/// Condition on a name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "term")]
pub enum NameTerm {
    /// The name is in this namespace.
    Namespace { namespace: String },
    /// The name begins with this text, namespace included.
    Prefix { prefix: String },
    /// The name is held by this node.
    Node { node: NodeId },
    /// The name is held for this agent.
    Holder { agent: Name },
    /// The agent of the name has this runtime.
    Kind { kind: RuntimeKind },
    /// The name is in this state.
    State { state: NameState },
    /// The agent of the name has all these capabilities.
    Capabilities { all: Vec<String> },
    /// The field has this value among its values.
    Equals { field: String, value: String },
    /// A value of the field begins with this text.
    BeginsWith { field: String, prefix: String },
    /// The field exists, with any value.
    Exists { field: String },
    /// A value of the field is an integer within the bounds, both included.
    Between {
        field: String,
        #[serde(default)]
        #[ts(optional)]
        min: Option<i64>,
        #[serde(default)]
        #[ts(optional)]
        max: Option<i64>,
    },
    /// The term does not match.
    Not { not: Box<Self> },
}

/// Names that a search scans.
enum ScanSource<'a> {
    /// No name has one of the required facets, so nothing can match.
    Empty,
    /// The names that have the rarest of the required facets.
    Set(&'a BTreeSet<Name>),
    /// The query requires no facet.
    All,
}

impl NameQuery {
    /// Maximum number of terms of one query.
    pub const MAX_TERMS: usize = 16;
    /// Default page size.
    pub const DEFAULT_LIMIT: u32 = 20;
    /// Maximum page size: a megabyte at worst.
    pub const MAX_LIMIT: u32 = 1_000;
    /// Maximum number of names scanned for one page: about 2 ms.
    pub const MAX_SCANNED: u32 = 10_000;
    /// Maximum number of names scanned for a count: the capacity of one node.
    pub const MAX_COUNTED: u32 = 200_000;
    /// Maximum length of a text in a term, in bytes: the maximum size of the metadata of one name.
    const MAX_TEXT: usize = 4_096;

    /// Returns a query for the names that match all `terms`.
    #[must_use]
    pub fn all(terms: Vec<NameTerm>) -> Self {
        Self { terms, after: None, limit: None }
    }

    /// Validates the query.
    ///
    /// # Errors
    ///
    /// The first limit that the query exceeds.
    pub fn check(&self) -> Result<(), QueryError> {
        let limit = self.limit.unwrap_or(Self::DEFAULT_LIMIT);
        if !(1..=Self::MAX_LIMIT).contains(&limit) {
            return Err(QueryError::Limit { limit, max: Self::MAX_LIMIT });
        }

        let count = self.terms.len();
        if count > Self::MAX_TERMS {
            return Err(QueryError::TooManyTerms { count, max: Self::MAX_TERMS });
        }

        self.terms.iter().try_for_each(NameTerm::check)
    }

    fn filters_by_state(&self) -> bool {
        self.terms.iter().any(|term| match term {
            NameTerm::State { .. } => true,
            NameTerm::Not { not } => matches!(**not, NameTerm::State { .. }),
            _ => false,
        })
    }

    /// Returns the longest prefix that the query requires of a name; empty if there is none.
    fn prefix(&self) -> &str {
        let mut longest = "";
        for term in &self.terms {
            if let NameTerm::Prefix { prefix } = term
                && prefix.len() >= longest.len()
            {
                longest = prefix.as_str();
            }
        }
        longest
    }
}

impl NameTerm {
    fn check(&self) -> Result<(), QueryError> {
        match self {
            Self::Namespace { namespace } => check_text("namespace", namespace),
            Self::Prefix { prefix } => check_text("prefix", prefix),
            Self::Capabilities { all } if all.is_empty() || all.len() > NameQuery::MAX_TERMS => {
                Err(QueryError::TooManyTerms { count: all.len(), max: NameQuery::MAX_TERMS })
            }
            Self::Capabilities { all } => all
                .iter()
                .try_for_each(|capability| check_text("capability", capability)),
            Self::Equals { field, .. } | Self::Exists { field } => check_text("field", field),
            Self::BeginsWith { field, prefix } => {
                check_text("field", field)?;
                check_text("prefix", prefix)
            }
            Self::Between { field, min, max } => {
                check_text("field", field)?;

                match (min, max) {
                    (None, None) => Err(QueryError::Bounds { field: field.clone() }),
                    (Some(min), Some(max)) if min > max => {
                        Err(QueryError::Bounds { field: field.clone() })
                    }
                    _ => Ok(()),
                }
            }
            Self::Not { not } if matches!(**not, Self::Not { .. }) => Err(QueryError::Nested),
            Self::Not { not } => not.check(),
            Self::Node { .. } | Self::Holder { .. } | Self::Kind { .. } | Self::State { .. } => {
                Ok(())
            }
        }
    }

    /// Returns facets that every matching name has; empty if the index has none for this term.
    fn facets(&self) -> Vec<Facet> {
        match self {
            Self::Namespace { namespace } => vec![Facet::Namespace(namespace.clone())],
            Self::Node { node } => vec![Facet::Node(*node)],
            Self::Holder { agent } => vec![Facet::Holder(agent.clone())],
            Self::Kind { kind } => vec![Facet::Kind(*kind)],
            Self::State { state } => vec![Facet::State(*state)],
            Self::Capabilities { all } => all.iter().cloned().map(Facet::Capability).collect(),
            Self::Equals { field, value } => vec![Facet::Value(field.clone(), value.clone())],
            Self::BeginsWith { field, .. }
            | Self::Exists { field }
            | Self::Between { field, .. } => {
                vec![Facet::Field(field.clone())]
            }
            Self::Prefix { .. } | Self::Not { .. } => Vec::new(),
        }
    }

    /// Returns `true` if the term matches `name`.
    pub(super) fn is_match(&self, name: &Name, row: &IndexEntry) -> bool {
        let offer = row.claim.offer.as_deref();

        match self {
            Self::Namespace { namespace } => name.namespace() == namespace,
            Self::Prefix { prefix } => name.as_str().starts_with(prefix.as_str()),
            Self::Node { node } => row.node == *node,
            Self::Holder { agent } => row.claim.holder.as_ref() == Some(agent),
            Self::Kind { kind } => offer.is_some_and(|offer| offer.kind == *kind),
            Self::State { state } => row.state == *state,
            Self::Capabilities { all } => all.iter().all(|capability| {
                offer.is_some_and(|offer| offer.capabilities.contains(capability))
            }),
            Self::Equals { field, value } => values_of(row, field).contains(value),
            Self::BeginsWith { field, prefix } => values_of(row, field)
                .iter()
                .any(|item| item.starts_with(prefix.as_str())),
            Self::Exists { field } => row.claim.metadata.contains_key(field),
            Self::Between { field, min, max } => values_of(row, field)
                .iter()
                .filter_map(|item| item.parse::<i64>().ok())
                .any(|item| min.is_none_or(|min| min <= item) && max.is_none_or(|max| item <= max)),
            Self::Not { not } => !not.is_match(name, row),
        }
    }
}

impl NameIndex {
    /// Returns a page of matching names, sorted.
    ///
    /// # Errors
    ///
    /// See [`QueryError`].
    pub fn search(&self, query: &NameQuery) -> Result<NamePage, QueryError> {
        query.check()?;
        let limit = query.limit.unwrap_or(NameQuery::DEFAULT_LIMIT);
        let source = self.scan_source(query);
        let mut page =
            NamePage { indexed: !matches!(source, ScanSource::All), ..NamePage::default() };

        let mut last_name = None;
        for (name, row) in self.candidates(&source, query) {
            let is_full = u32::try_from(page.names.len()).is_ok_and(|count| count >= limit);
            if is_full || page.scanned >= NameQuery::MAX_SCANNED {
                // The next page continues after the last scanned name, whether it matched or not.
                page.next = last_name;
                break;
            }

            page.scanned += 1;
            if is_match(query, name, row) {
                page.names.push(row.view(name));
            }
            last_name = Some(name.clone());
        }

        Ok(page)
    }

    /// Counts matching names.
    ///
    /// # Errors
    ///
    /// See [`QueryError`].
    pub fn count(&self, query: &NameQuery) -> Result<NameCount, QueryError> {
        query.check()?;

        let max_scanned = usize::try_from(NameQuery::MAX_COUNTED).unwrap_or(usize::MAX);
        let mut count = 0;
        for (scanned, (name, row)) in self.candidates(&self.scan_source(query), query).enumerate() {
            if scanned == max_scanned {
                return Ok(NameCount { count, exact: false });
            }
            if is_match(query, name, row) {
                count += 1;
            }
        }

        Ok(NameCount { count, exact: true })
    }

    /// Returns every matching name, for a bulk change.
    pub(super) fn matching(&self, query: &NameQuery) -> Vec<Name> {
        self.candidates(&self.scan_source(query), query)
            .filter(|(name, row)| is_match(query, name, row))
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// Returns the smallest facet set that contains every name matching `query`.
    fn scan_source(&self, query: &NameQuery) -> ScanSource<'_> {
        let mut sets = Vec::new();
        for facet in query.terms.iter().flat_map(NameTerm::facets) {
            let Some(set) = self.set(&facet) else {
                return ScanSource::Empty;
            };
            sets.push(set);
        }

        match sets.into_iter().min_by_key(|set| set.len()) {
            Some(smallest) => ScanSource::Set(smallest),
            None => ScanSource::All,
        }
    }

    /// Returns the names to scan, sorted.
    fn candidates<'a>(
        &'a self,
        source: &ScanSource<'a>,
        query: &'a NameQuery,
    ) -> Box<dyn Iterator<Item = (&'a Name, &'a IndexEntry)> + 'a> {
        // Names are sorted, so those with the prefix form a single range. The scan starts at the
        // beginning of that range or after the cursor, whichever comes later.
        let prefix = query.prefix();
        let start = match &query.after {
            Some(after) if after.as_str() >= prefix => Excluded(after.as_str()),
            _ => Included(prefix),
        };

        let bounds = (start, Unbounded);
        let has_prefix = move |name: &&Name| name.as_str().starts_with(prefix);

        match source {
            ScanSource::Empty => Box::new(std::iter::empty()),
            ScanSource::Set(set) => Box::new(
                set.range::<str, _>(bounds)
                    .take_while(has_prefix)
                    .filter_map(|name| self.rows().get_key_value(name)),
            ),
            ScanSource::All => Box::new(
                self.rows()
                    .range::<str, _>(bounds)
                    .take_while(move |(name, _)| has_prefix(name)),
            ),
        }
    }
}

/// Rejects a text that is empty or too long; `what` names the text in the error.
fn check_text(what: &'static str, value: &str) -> Result<(), QueryError> {
    if value.is_empty() || value.len() > NameQuery::MAX_TEXT {
        return Err(QueryError::Text { what, value: value.to_owned() });
    }
    Ok(())
}

/// Returns the values of a metadata field; empty if the name lacks the field.
fn values_of<'a>(row: &'a IndexEntry, field: &str) -> &'a [String] {
    match row.claim.metadata.get(field) {
        Some(values) => values.0.as_slice(),
        None => &[],
    }
}

fn is_match(query: &NameQuery, name: &Name, row: &IndexEntry) -> bool {
    let is_visible = row.state.is_live() || query.filters_by_state();
    is_visible && query.terms.iter().all(|term| term.is_match(name, row))
}
