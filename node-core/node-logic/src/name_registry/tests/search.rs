//! Search results, compared with a full scan.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{agent::RuntimeKind, ids::Name, name_claim::NameClaimRecord, time::Wall};
use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng as _, SeedableRng as _},
};

use super::world::{LARGE, ME, SMALL, World, metadata, named, spec};
use crate::{
    name_registry::{
        NameIndex, NameQuery, NameState, NameTerm, NameView, index::NameIndex as Fresh,
    },
    outbox::{Liveness, QueryError},
    records::NodeRecordKey,
};

/// After any sequence of changes, every query returns the same as a full scan.
#[test]
fn search_equals_the_model_under_random_changes() {
    for seed in 0..100 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut world = World::new();
        for step in 0..150 {
            apply_random_change(&mut world, &mut rng);
            if step % 10 == 9 {
                let terms: Vec<NameTerm> =
                    (0..below(&mut rng, 4)).map(|_| random_term(&mut rng, true)).collect();
                let limit = 1 + u32::try_from(below(&mut rng, 7)).unwrap();
                assert_search_equals_model(
                    &world,
                    &NameQuery { limit: Some(limit), ..NameQuery::all(terms) },
                );
            }
        }
        assert_equals_rebuilt_index(world.registry.index());
    }
}

/// Searches by capabilities, type, state, node, namespace and list items.
#[test]
fn agent_is_found_by_all_its_metadata() {
    let mut world = World::new();
    let mut agent = spec(&named("shop/till"));
    agent.capabilities = vec!["sell".to_owned(), "refund".to_owned()];
    agent.metadata = metadata(&[("currency", "eur"), ("currency", "chf"), ("floor", "2")]);
    world.start_agent_with(agent, 7);
    let text = str::to_owned;
    let matching_terms = [
        NameTerm::Capabilities { all: vec![text("refund"), text("sell")] },
        NameTerm::Kind { kind: RuntimeKind::Builtin },
        NameTerm::State { state: NameState::Running },
        NameTerm::Node { node: ME },
        NameTerm::Namespace { namespace: text("shop") },
        NameTerm::Prefix { prefix: text("shop/t") },
        NameTerm::Equals { field: text("currency"), value: text("chf") },
        NameTerm::BeginsWith { field: text("currency"), prefix: text("eu") },
        NameTerm::Exists { field: text("floor") },
        NameTerm::Between { field: text("floor"), min: Some(2), max: None },
    ];
    let other_terms = [
        NameTerm::Capabilities { all: vec![text("sell"), text("fly")] },
        NameTerm::Kind { kind: RuntimeKind::Program },
        NameTerm::Between { field: text("floor"), min: None, max: Some(1) },
        NameTerm::Between { field: text("currency"), min: Some(0), max: None },
    ];

    for term in matching_terms {
        assert_eq!(search(&world, &NameQuery::all(vec![term.clone()])).len(), 1, "{term:?}");
        let not = NameTerm::Not { not: Box::new(term) };
        assert_eq!(search(&world, &NameQuery::all(vec![not.clone()])).len(), 0, "{not:?}");
    }
    for term in other_terms {
        assert_eq!(search(&world, &NameQuery::all(vec![term.clone()])).len(), 0, "{term:?}");
    }
}

/// Invalid queries return typed errors.
#[test]
fn invalid_query_is_refused() {
    let index = NameIndex::default();
    let between = |min, max| NameTerm::Between { field: "n".to_owned(), min, max };
    let error_of = |term| index.search(&NameQuery::all(vec![term])).unwrap_err();
    let not = NameTerm::Not { not: Box::new(NameTerm::Node { node: ME }) };

    assert_eq!(error_of(between(None, None)), QueryError::Bounds { field: "n".to_owned() });
    assert_eq!(error_of(between(Some(3), Some(2))), QueryError::Bounds { field: "n".to_owned() });
    assert_eq!(error_of(NameTerm::Not { not: Box::new(not) }), QueryError::Nested);
    assert_eq!(
        error_of(NameTerm::Exists { field: String::new() }),
        QueryError::Text { what: "field", value: String::new() }
    );
    let too_many_terms = NameQuery::all(vec![NameTerm::Node { node: ME }; 17]);
    assert_eq!(index.search(&too_many_terms), Err(QueryError::TooManyTerms { count: 17, max: 16 }));
    let zero_limit = NameQuery { limit: Some(0), ..NameQuery::default() };
    assert_eq!(index.search(&zero_limit), Err(QueryError::Limit { limit: 0, max: 1_000 }));
}

/// Only matching names of this node are released.
#[test]
fn release_by_pattern_affects_only_local_names() {
    let mut world = World::new();
    for text in ["queue-1", "queue-2", "other"] {
        world.register_name(None, &named(text), metadata(&[])).unwrap();
    }
    let key = NodeRecordKey::Claim(named("queue-3"));
    world.receive_record(SMALL, 1, key, Some(NameClaimRecord::without_metadata((Wall(5), 0))));
    world.start_agent(&named("queue-4"), 7);
    let query = NameQuery::all(vec![NameTerm::Prefix { prefix: "queue-".to_owned() }]);

    let outcome = world.deregister_matching(&query);

    assert_eq!(outcome, Ok(2));
    let remaining_names: Vec<_> =
        world.registry.owners().map(|(name, _)| name.to_string()).collect();
    assert_eq!(remaining_names, ["other", "queue-3", "queue-4"]);
}

#[test]
fn search_without_an_index_stops_at_its_bound() {
    let mut world = World::new();
    let name_count = usize::try_from(NameQuery::MAX_SCANNED).unwrap() + 5;
    let names = (0..name_count)
        .map(|n| (named(&format!("name-{n:06}")), metadata(&[])))
        .collect();
    drop(world.register_all(None, names));
    let term = NameTerm::Not { not: Box::new(NameTerm::Prefix { prefix: "name-0".to_owned() }) };

    let page = world.registry.index().search(&NameQuery::all(vec![term])).unwrap();

    assert_eq!((page.names.len(), page.indexed), (0, false));
    assert_eq!(page.scanned, NameQuery::MAX_SCANNED);
    assert_eq!(page.next, Some(named("name-009999")));
}

fn apply_random_change(world: &mut World, rng: &mut ChaCha8Rng) {
    let name = named(["a", "b", "c", "x/a", "x/b", "y/a"][below(rng, 6)]);
    let fields: Vec<(&str, &str)> = (0..below(rng, 4))
        .map(|_| (["gpu", "room"][below(rng, 2)], ["1", "2", "10", "a", ""][below(rng, 5)]))
        .collect();
    let new_metadata = metadata(&fields);
    let peer = [SMALL, LARGE][below(rng, 2)];
    match below(rng, 9) {
        0..=2 => drop(world.register_name(None, &name, new_metadata)),
        3 => drop(world.deregister_name(&name)),
        4 => {
            let since = (Wall(900 + u64::try_from(below(rng, 200)).unwrap()), 0);
            let claim = NameClaimRecord {
                metadata: new_metadata,
                ..NameClaimRecord::without_metadata(since)
            };
            world.receive_record(peer, 1, NodeRecordKey::Claim(name), Some(claim));
        }
        5 => world.receive_record(peer, 1, NodeRecordKey::Claim(name), None),
        6 => {
            let liveness = [Liveness::Present, Liveness::Absent][below(rng, 2)];
            world.set_liveness(peer, liveness);
        }
        7 => {
            let mut spec = spec(&name);
            spec.metadata = new_metadata;
            spec.capabilities = vec![["add", "mul"][below(rng, 2)].to_owned()];
            if world.registry.owner(&name).is_none() {
                world.start_agent_with(spec, 7);
            }
        }
        _ => world.end_agent(&name, 7),
    }
    world.settle();
}

fn random_term(rng: &mut ChaCha8Rng, may_negate: bool) -> NameTerm {
    let field = ["gpu", "room", "none"][below(rng, 3)].to_owned();
    match below(rng, if may_negate { 10 } else { 9 }) {
        0 => NameTerm::Namespace { namespace: ["default", "x", "z"][below(rng, 3)].to_owned() },
        1 => NameTerm::Prefix { prefix: ["a", "x/", "y"][below(rng, 3)].to_owned() },
        2 => NameTerm::Node { node: [ME, SMALL, LARGE][below(rng, 3)] },
        3 => NameTerm::Kind { kind: RuntimeKind::Builtin },
        4 => NameTerm::State { state: NameState::Registered },
        5 => NameTerm::Capabilities { all: vec!["add".to_owned()] },
        6 => NameTerm::Equals { field, value: ["1", "10", ""][below(rng, 3)].to_owned() },
        7 => NameTerm::BeginsWith { field, prefix: "1".to_owned() },
        8 if may_negate => NameTerm::Between { field, min: Some(2), max: None },
        8 => NameTerm::Exists { field },
        _ => NameTerm::Not { not: Box::new(random_term(rng, false)) },
    }
}

/// Checks that all pages together equal the model's result, in order and in count.
fn assert_search_equals_model(world: &World, query: &NameQuery) {
    let index = world.registry.index();
    let model: Vec<NameView> = index
        .rows()
        .iter()
        .filter(|(name, row)| query.terms.iter().all(|term| matches_in_model(term, name, row)))
        .map(|(name, row)| row.view(name))
        .collect();
    let mut page_query = NameQuery { after: None, ..query.clone() };
    let mut results = Vec::new();
    loop {
        let page = index.search(&page_query).unwrap();
        results.extend(page.names);
        match page.next {
            Some(next) => page_query.after = Some(next),
            None => break,
        }
    }

    assert_eq!(results, model, "{query:?}");
    let count = index.count(query).unwrap();
    assert_eq!(usize::try_from(count.count), Ok(model.len()), "{query:?}");
}

/// Evaluates a search term on the public view, independently of the index.
fn matches_in_model(
    term: &NameTerm,
    name: &Name,
    row: &crate::name_registry::index::IndexEntry,
) -> bool {
    let view = row.view(name);
    let values = |field: &str| view.metadata.get(field).map_or(Vec::new(), |v| v.0.clone());
    match term {
        NameTerm::Namespace { namespace } => {
            let (own_namespace, _) = view.id.as_str().split_once('/').unwrap_or(("default", ""));
            own_namespace == namespace
        }
        NameTerm::Prefix { prefix } => view.id.as_str().starts_with(prefix),
        NameTerm::Node { node } => view.node == *node,
        NameTerm::Holder { agent } => view.holder.as_ref() == Some(agent),
        NameTerm::Kind { kind } => view.kind == Some(*kind),
        NameTerm::State { state } => view.state == *state,
        NameTerm::Capabilities { all } => {
            all.iter().all(|capability| view.capabilities.contains(capability))
        }
        NameTerm::Equals { field, value } => values(field).contains(value),
        NameTerm::BeginsWith { field, prefix } => {
            values(field).iter().any(|v| v.starts_with(prefix))
        }
        NameTerm::Exists { field } => view.metadata.contains_key(field),
        NameTerm::Between { field, min, max } => values(field).iter().any(|v| {
            let number = v.parse::<i64>();
            number.is_ok_and(|n| n >= min.unwrap_or(i64::MIN) && n <= max.unwrap_or(i64::MAX))
        }),
        NameTerm::Not { not } => !matches_in_model(not, name, row),
    }
}

/// Asserts that an index rebuilt from the rows equals the index that the changes produced.
fn assert_equals_rebuilt_index(index: &NameIndex) {
    let mut rebuilt_index = Fresh::default();
    for (name, row) in index.rows() {
        rebuilt_index.put(name, Some(row.clone()));
    }
    assert_eq!(format!("{rebuilt_index:?}"), format!("{index:?}"));
    let names: BTreeSet<&Name> = index.rows().keys().collect();
    assert_eq!(names.len(), index.len());
}

fn search(world: &World, query: &NameQuery) -> BTreeMap<Name, NameView> {
    let page = world.registry.index().search(query).unwrap();
    page.names.into_iter().map(|view| (view.id.clone(), view)).collect()
}

/// Returns a random number below `bound`.
fn below(rng: &mut ChaCha8Rng, bound: u64) -> usize {
    usize::try_from(rng.next_u64() % bound).unwrap()
}
