//! Placement and the restart rule; whole clusters are tested in the simulator.

use std::{collections::BTreeMap, sync::LazyLock, time::Duration};

use covey_types::{
    agent::{
        AgentExit, AgentSpec, Builtin, Confinement, DataFolder, ExitConsequence, ExitReason,
        Intent, PartitionClass, Placement, Program, ProgramPolicy, Project, ProjectService,
        RestartPolicy, RestartRule, Runtime, replica::base_of,
    },
    certificate::{Certificate, Role},
    ids::{Name, NodeId},
    node_summary::NodeSummary,
    time::Wall,
};
use ed25519_dalek::SigningKey;

use crate::{
    gossip::shared::SharedValues,
    membership::Roster,
    supervision::placement::{
        Exclusion, MemberReachability, PlacementCandidate, SecretRights, SystemLimit, best_node,
        exclusions,
    },
};

/// State of a cluster without secrets.
static NO_SECRETS: LazyLock<(SharedValues, Roster)> = LazyLock::new(|| {
    let key = SigningKey::from_bytes(&[1; 32]);
    let founder = Certificate::for_founder(&key, NodeId([1; 32]), Wall(0));
    let shared = SharedValues::default();
    let roster = Roster::new(&founder, &shared, Wall(0));
    (shared, roster)
});

/// The same members yield the same placement a thousand times, in any order of the member list.
#[test]
fn placement_is_the_same_on_every_node_in_any_order() {
    let summaries = summaries(5);
    let mut nodes = candidates(&summaries);
    let first_choice = choose(&spec("a"), &nodes);

    for round in 0..1_000 {
        nodes.rotate_left(1);
        if round % 7 == 0 {
            nodes.reverse();
        }
        assert_eq!(choose(&spec("a"), &nodes), first_choice);
    }
}

/// A fifth member takes a fifth of the agents, and no other agent moves.
#[test]
fn node_that_joins_takes_its_share_and_no_other_agent_moves() {
    let four = summaries(4);
    let five = summaries(5);
    let before = candidates(&four);
    let after = candidates(&five);
    let newcomer = after[4].node;
    let mut moved_count = 0;

    for n in 0..1_000 {
        let spec = spec(&format!("agent-{n}"));
        let old = choose(&spec, &before);
        let new = choose(&spec, &after);
        if old != new {
            assert_eq!(new, Some(newcomer));
            moved_count += 1;
        }
    }

    assert!(
        (150..250).contains(&moved_count),
        "{moved_count} of 1,000 moved; a fifth was expected"
    );
}

#[test]
fn shares_follow_the_weights() {
    let mut summaries = summaries(3);
    for ((_, summary), weight) in summaries.iter_mut().zip([5, 10, 20]) {
        summary.weight = weight;
    }
    let nodes = candidates(&summaries);
    let mut counts = [0_u32; 3];

    for n in 0..10_000 {
        let target = choose(&spec(&format!("agent-{n}")), &nodes).unwrap();
        counts[nodes.iter().position(|candidate| candidate.node == target).unwrap()] += 1;
    }

    for (count, share) in counts.into_iter().zip([10_000 / 7, 20_000 / 7, 40_000 / 7]) {
        assert!(count.abs_diff(share) * 10 < share, "{counts:?}; {share} was expected");
    }
}

#[test]
fn greater_weight_moves_agents_only_to_its_node() {
    let before = summaries(4);
    let mut after = before.clone();
    after[2].1.weight = 30;
    let before = candidates(&before);
    let after = candidates(&after);

    for n in 0..1_000 {
        let spec = spec(&format!("agent-{n}"));
        let old = choose(&spec, &before);
        let new = choose(&spec, &after);
        assert!(old == new || new == Some(after[2].node));
    }
}

#[test]
fn ten_thousand_agents_are_spread_within_five_percent() {
    let summaries = summaries(3);
    let nodes = candidates(&summaries);
    let mut counts = BTreeMap::new();

    for n in 0..10_000 {
        *counts
            .entry(choose(&spec(&format!("agent-{n}")), &nodes))
            .or_insert(0_u32) += 1;
    }

    assert!(counts.values().all(|count| (3_167..=3_500).contains(count)), "{counts:?}");
}

#[test]
fn no_node_is_chosen_when_all_are_down() {
    let summaries = summaries(3);
    let mut nodes = candidates(&summaries);
    nodes
        .iter_mut()
        .for_each(|candidate| candidate.reachability = MemberReachability::Away);

    assert_eq!(choose(&spec("a"), &nodes), None);
}

#[test]
fn replica_name_needs_a_canonical_number() {
    assert_eq!(base_of(&Name::new("lab/a.12").unwrap()), Some(Name::new("lab/a").unwrap()));
    for text in ["a", "a.", "a.0", "a.01", "a.x"] {
        assert_eq!(base_of(&Name::new(text).unwrap()), None, "{text}");
    }
}

#[test]
fn program_of_another_user_stays_off_a_node_that_allows_none() {
    let summaries = summaries(2);
    let nodes = candidates(&summaries);
    let intent = Intent { owner: nodes[0].node, ..intent() };
    let program = Runtime::Program(Program::default());
    for runtime in [program, Runtime::Project(Project::default())] {
        let spec = AgentSpec { runtime, ..spec("a") };

        assert_eq!(exclusions(&spec, &intent, &nodes[0]), []);
        assert_eq!(exclusions(&spec, &intent, &nodes[1]), [Exclusion::Programs]);
    }
}

#[test]
fn node_that_demands_confinement_opens_no_path_to_others() {
    let mut summaries = summaries(2);
    for (_, summary) in &mut summaries {
        summary.programs = ProgramPolicy::Confined;
        summary.can_confine = true;
    }
    let mut nodes = candidates(&summaries);
    // A named volume is data, which a worker may not keep.
    for node in &mut nodes {
        node.role = Role::Admin;
    }
    let intent = Intent { owner: nodes[0].node, ..intent() };
    let program = |confinement: Option<Confinement>, folder: Option<String>| {
        let command = vec!["/bin/serve".to_owned()];
        Runtime::Program(Program { command, folder, confinement, ..Program::default() })
    };
    let container = |volume: &str| {
        let (image, volumes) = ("notes:1".to_owned(), vec![volume.to_owned()]);
        Runtime::standalone(ProjectService { image, volumes, ..ProjectService::default() })
    };
    let reads_home = Confinement { read: vec!["/home".to_owned()], write: Vec::new() };

    for (runtime, is_accepted) in [
        (program(Some(Confinement::default()), None), true),
        (container("notes:/notes"), true),
        (program(None, None), false),
        (program(Some(reads_home), None), false),
        (program(Some(Confinement::default()), Some("/home".to_owned())), false),
        (container("/:/host"), false),
        (container("../..:/host"), false),
        (Runtime::Endpoint { port: 22, url: None }, false),
    ] {
        let data = runtime.standalone_service().map(|_| DataFolder::default());
        let spec = AgentSpec { runtime, data, ..spec("a") };

        let expected = if is_accepted {
            Vec::new()
        } else {
            vec![Exclusion::Unconfined]
        };
        assert_eq!(exclusions(&spec, &intent, &nodes[1]), expected, "{:?}", spec.runtime);
        assert_eq!(exclusions(&spec, &intent, &nodes[0]), []);
    }
}

#[test]
fn windows_is_excluded_for_each_feature_that_it_lacks() {
    let mut summaries = summaries(1);
    summaries[0].1.os = "windows".to_owned();
    let nodes = [PlacementCandidate { role: Role::Admin, ..candidates(&summaries)[0] }];
    let program = |command: &str| {
        let program = Program { command: vec![command.to_owned()], ..Program::default() };
        AgentSpec { runtime: Runtime::Program(program), ..spec("a") }
    };
    let container = AgentSpec { runtime: Runtime::Project(Project::default()), ..spec("a") };
    let exclusive = AgentSpec { class: PartitionClass::Exclusive, ..program("node") };
    let with_data = AgentSpec { data: Some(DataFolder::default()), ..program("node") };
    let mut consenting = with_data.clone();
    consenting.placement.os = vec!["windows".to_owned()];

    for (spec, limit) in [
        (program("python3"), None),
        (program("C:/tools/serve.exe"), None),
        (program("/bin/serve"), Some(SystemLimit::Executable)),
        (container, Some(SystemLimit::Containers)),
        (exclusive, Some(SystemLimit::Exclusive)),
        (with_data, Some(SystemLimit::Snapshots)),
        (consenting, None),
    ] {
        let expected = Vec::from_iter(limit.map(Exclusion::System));
        assert_eq!(exclusions(&spec, &intent(), &nodes[0]), expected, "{spec:?}");
    }
}

#[test]
fn violated_constraints_are_named() {
    let summaries = summaries(1);
    let nodes = candidates(&summaries);
    let placement = Placement {
        os: vec!["macos".to_owned()],
        arch: vec!["aarch64".to_owned()],
        labels: BTreeMap::from([("gpu".to_owned(), "yes".to_owned())]),
        capabilities: vec!["camera".to_owned()],
        free_memory_mib: 64,
        free_cpu_percent: 50,
        ..Placement::default()
    };
    let spec = AgentSpec { placement, ..spec("a") };
    let candidate =
        PlacementCandidate { cordoned: true, agents: NodeSummary::MAX_AGENTS, ..nodes[0] };

    assert_eq!(
        exclusions(&spec, &intent(), &candidate),
        [
            Exclusion::Cordoned,
            Exclusion::Full(NodeSummary::MAX_AGENTS),
            Exclusion::Os("linux".to_owned()),
            Exclusion::Arch("x86_64".to_owned()),
            Exclusion::Label("gpu".to_owned(), "yes".to_owned()),
            Exclusion::Capability("camera".to_owned()),
            Exclusion::Memory { free: 0, needed: 64 },
            Exclusion::Cpu { idle: 0, needed: 50 },
        ]
    );
}

#[test]
fn backoff_doubles_until_the_intensity_is_used_up() {
    let rule = RestartRule { max_restarts: 3, backoff_ms: 100, ..RestartRule::default() };
    let mut ends = Vec::new();
    let crash = exit(ExitReason::Exited { code: 1 });

    let consequences: Vec<ExitConsequence> = (0..4)
        .map(|n| ExitConsequence::from_exit(&mut ends, Wall(n), &rule, &crash))
        .collect();

    let wait = |ms| ExitConsequence::Restart(Duration::from_millis(ms));
    assert_eq!(consequences, [wait(100), wait(200), wait(400), ExitConsequence::Park]);
}

#[test]
fn exits_caused_by_messages_consume_no_restarts() {
    let rule = RestartRule { max_restarts: 1, backoff_ms: 100, ..RestartRule::default() };
    let mut ends = Vec::new();
    let mut consequence_of = |exit| ExitConsequence::from_exit(&mut ends, Wall(0), &rule, &exit);
    let caused_by_message = AgentExit { handling: true, ..exit(ExitReason::Exited { code: 1 }) };

    for _ in 0..100 {
        assert_eq!(
            consequence_of(caused_by_message.clone()),
            ExitConsequence::Restart(Duration::from_millis(100))
        );
    }

    let spontaneous_exit = exit(ExitReason::Exited { code: 1 });
    assert!(matches!(consequence_of(spontaneous_exit.clone()), ExitConsequence::Restart(_)));
    assert_eq!(consequence_of(spontaneous_exit), ExitConsequence::Park);
}

#[test]
fn exit_before_the_window_is_forgotten() {
    let rule = RestartRule { max_restarts: 1, window_ms: 1_000, ..RestartRule::default() };
    let crash = exit(ExitReason::Exited { code: 1 });
    let after = |ms: u64| {
        ExitConsequence::from_exit(&mut vec![Wall(5_000)], Wall(5_000 + ms), &rule, &crash)
    };

    let inside = after(999);
    let outside = after(1_000);

    assert_eq!(inside, ExitConsequence::Park);
    assert!(matches!(outside, ExitConsequence::Restart(_)));
}

#[test]
fn transient_agent_finishes_after_a_clean_exit_only() {
    let rule = RestartRule { policy: RestartPolicy::Transient, ..RestartRule::default() };
    let consequence_of =
        |reason| ExitConsequence::from_exit(&mut Vec::new(), Wall(0), &rule, &exit(reason));

    let clean = consequence_of(ExitReason::Exited { code: 0 });
    let crashed = consequence_of(ExitReason::Killed { signal: 9 });

    assert_eq!(clean, ExitConsequence::Finish);
    assert!(matches!(crashed, ExitConsequence::Restart(_)));
}

fn exit(reason: ExitReason) -> AgentExit {
    AgentExit { reason, tail: Vec::new(), handling: false }
}

fn summaries(count: u8) -> Vec<(NodeId, NodeSummary)> {
    (1..=count)
        .map(|n| {
            let node = NodeId([n; 32]);
            let os = "linux".to_owned();
            let arch = "x86_64".to_owned();
            (
                node,
                NodeSummary {
                    os,
                    arch,
                    programs: ProgramPolicy::Own,
                    ..NodeSummary::placeholder(node)
                },
            )
        })
        .collect()
}

fn candidates(summaries: &[(NodeId, NodeSummary)]) -> Vec<PlacementCandidate<'_>> {
    summaries
        .iter()
        .map(|(node, summary)| PlacementCandidate {
            node: *node,
            role: Role::Worker,
            reachability: MemberReachability::Present,
            cordoned: false,
            agents: 0,
            summary: Some(summary),
            name: Some(&summary.name),
            secrets: SecretRights { shared: &NO_SECRETS.0, roster: &NO_SECRETS.1 },
            unmet: None,
            is_retried: false,
        })
        .collect()
}

fn choose(spec: &AgentSpec, nodes: &[PlacementCandidate<'_>]) -> Option<NodeId> {
    best_node(&spec.name, spec, &intent(), nodes)
}

fn spec(name: &str) -> AgentSpec {
    AgentSpec::new(Name::new(name).unwrap(), Runtime::Builtin { agent: Builtin::Echo })
}

fn intent() -> Intent {
    Intent {
        run: true,
        serial: 0,
        moves: 0,
        pin: None,
        owner: NodeId([1; 32]),
        data_set: covey_types::agent::DataSetId::default(),
        has_first_data: false,
        moved_from: None,
    }
}
