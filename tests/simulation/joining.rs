//! A node with agents joins another cluster.

use std::time::Duration;

use covey_node_logic::Command;
use covey_simulator::{
    World,
    invariant::{Violation, converged, events, one_instance, one_winner},
    workload,
};
use covey_types::{Name, agent::AgentSpec, certificate::Role, event::EventKind};

use crate::{
    harness::{each_seed, name, runs_everywhere, settle_to, setup, start_agent},
    pairing::ask,
};

/// An agent whose name is taken in the cluster stays behind as a conflict; removed names do not
/// count as taken.
#[test]
fn joiner_imports_its_agents_except_for_existing_names_for_every_seed() {
    each_seed("joining", 0..100, |seed| {
        let mut world = World::new(setup(seed, 2));
        world.boot_all();
        world.run_for(Duration::from_secs(1));
        let [in_both, joiner_only, removed_on_host] = ["both", "lone", "gone"].map(name);
        start_agent(&mut world, 0, spec_from("host", &in_both));
        start_agent(&mut world, 0, spec_from("host", &removed_on_host));
        let reply = world.ask(0, Command::RemoveAgent { name: removed_on_host.clone() });
        assert!(matches!(reply, Some(Ok(_))), "seed {seed}: {reply:?}");
        for name in [&in_both, &joiner_only, &removed_on_host] {
            start_agent(&mut world, 1, spec_from("joiner", name));
        }
        let request = ask(&mut world);

        world.command(0, Command::Accept { node: request.node, role: Role::Admin });

        assert!(world.run_until(Duration::from_secs(10), World::one_cluster), "seed {seed}");
        settle_to(&mut world, Duration::from_secs(30), check_invariants)?;
        for (name, origin) in
            [(&in_both, "host"), (&joiner_only, "joiner"), (&removed_on_host, "joiner")]
        {
            if !runs_everywhere(&world, name) {
                return Err(Violation::new("K95", format!("{name} does not run")));
            }
            for index in 0..2 {
                let capabilities = world.agent(index, name).map(|agent| agent.capabilities);
                assert_eq!(
                    capabilities,
                    Some(vec![origin.to_owned()]),
                    "seed {seed}: {name} at {index}"
                );
            }
        }
        assert_eq!(conflicts(&world), [in_both], "seed {seed}");
        Ok(())
    });
}

/// Checks all invariants except durability, because acknowledgements of the abandoned cluster no
/// longer count.
fn check_invariants(world: &World) -> Result<(), Violation> {
    converged::check(world)?;
    one_winner::check(world)?;
    one_instance::check(world)?;
    events::check(world)
}

/// Returns the specification of an agent that has `origin` as a capability, to tell equally named
/// agents apart.
fn spec_from(origin: &str, name: &Name) -> AgentSpec {
    AgentSpec { capabilities: vec![origin.to_owned()], ..workload::spec(name.clone()) }
}

/// Agents that the second node reports as conflicts.
fn conflicts(world: &World) -> Vec<Name> {
    let me = world.id(1);
    let node = world.node(1).unwrap();
    let own_events = node.recent_events().filter(|event| event.origin == me);
    let conflict = |kind: &EventKind| {
        if let EventKind::AgentConflicted { name } = kind {
            Some(name.clone())
        } else {
            None
        }
    };
    own_events.filter_map(|event| conflict(&event.payload)).collect()
}
