//! Names under faults: owners, groups, watches and cleanup.

use std::{collections::BTreeSet, time::Duration};

use covey_node_logic::{
    Command, CommandError, CommandOutcome,
    name_registry::{ChangeKind, NameCommand, NameQuery, NameTerm},
    outbox::{NameError, NameOutcome},
};
use covey_simulator::{
    World,
    invariant::{self, Violation},
    workload,
};
use covey_types::{
    Name, certificate::Role, event::EventKind, metadata::Metadata, name_claim::NameBackend,
};

use crate::{
    harness::{each_seed, name, register, run_agent, settle, settle_to, setup},
    pairing::world_with_join_request,
};

/// The error names the owner.
#[test]
fn taken_name_is_refused_on_every_node_for_every_seed() {
    each_seed("names::taken_name", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let name = name("printer");
        let owner_machine = usize::try_from(seed % 3).unwrap();
        claim(&mut world, owner_machine, &name)?;
        let is_seen = world.run_until(Duration::from_secs(1), |world| {
            (0..3).all(|index| world.route(index, &name).is_some())
        });
        expect("every node sees the name", is_seen)?;

        for index in (0..3).filter(|index| *index != owner_machine) {
            let refusal =
                CommandError::NameTaken { name: name.clone(), owner: world.id(owner_machine) };
            let outcome = world.ask(index, register(&name));
            expect(
                "the owner is notified",
                outcome == Some(Ok(CommandOutcome::Names(vec![Err(refusal)]))),
            )?;
        }
        Ok(())
    });
}

/// Within a second.
#[test]
fn names_of_a_crashed_agent_are_released_everywhere_for_every_seed() {
    each_seed("names::names_of_a_crashed_agent", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agent = name("printer");
        let machine = run_agent(&mut world, 0, &agent);
        let names = (0..20)
            .map(|n| (name(&format!("queue-{n}")), Metadata::new()))
            .collect();
        let command = NameCommand::RegisterFor { holder: agent.clone(), names };
        let outcome = world.ask(machine, Command::Name(command));
        let are_held = matches!(&outcome, Some(Ok(CommandOutcome::Names(results))) if results.iter().all(Result::is_ok));
        expect("all are held", are_held)?;
        let are_seen = world.run_until(Duration::from_secs(1), |world| {
            all_nodes(world, |w, i| held_for(w, i, &agent) == 20)
        });
        expect("all are seen", are_seen)?;

        world.crash_agent(machine, &agent);

        let are_gone = world.run_until(Duration::from_secs(1), |world| {
            all_nodes(world, |w, i| held_for(w, i, &agent) == 0)
        });
        expect("all are gone", are_gone)?;
        let has_no_route = (0..3).all(|index| world.route(index, &name("queue-7")).is_none());
        expect("no route is left", has_no_route)
    });
}

/// The loser reports the winner, the reason and both values, as an event and as a change of the
/// name.
#[test]
fn joined_clusters_have_one_winner_for_every_seed() {
    each_seed("names::joined_clusters", 0..1_000, |seed| {
        let (mut world, request) = world_with_join_request(seed);
        let name = name("printer");
        for index in [0, 1] {
            let value = Metadata::from([("of".to_owned(), index.to_string().into())]);
            let command = Command::Register { names: vec![(name.clone(), value)] };
            let outcome = world.ask(index, command);
            expect(
                "both nodes claim the name",
                outcome == Some(Ok(CommandOutcome::Names(vec![Ok(())]))),
            )?;
        }

        world.command(0, Command::Accept { node: request.node, role: Role::Admin });

        settle(&mut world, Duration::from_secs(15))?;
        let winner = world.route(0, &name).and_then(|route| world.index(route.node));
        let Some(winner) = winner else {
            return Err(Violation::new("arrangement", "nobody".into()));
        };
        let loser = 1 - winner;
        let is_loss_reported = world.node(loser).unwrap().recent_events().any(|event| {
            matches!(&event.payload, EventKind::ClaimLost { name: lost_name, winner: winner_id, lost: lost_metadata, won, .. }
                if *lost_name == name && *winner_id == world.id(winner)
                    && lost_metadata.get("of") == Some(&loser.to_string().into())
                    && won.get("of") == Some(&winner.to_string().into()))
        });
        expect("the loser is notified", is_loss_reported)?;
        let (changes, _) = world.node(loser).unwrap().registry().changes().after(0, "printer");
        let conflicts = changes.iter().filter(|change| {
            matches!(&change.change, ChangeKind::Conflict { winner: winning_claim, .. }
                if winning_claim.node == world.id(winner))
        });
        expect("the conflict is reported once", conflicts.count() == 1)
    });
}

/// New owners keep the names of a dead node during the cleanup and after the node's return.
#[test]
fn names_taken_over_from_a_dead_node_are_not_lost() {
    each_seed("names::names_taken_over", 0..20, |seed| take_over(seed, 3_000));
}

/// Registers the names of a dead node on two others, and restarts the dead node.
pub(crate) fn take_over(seed: u64, count: usize) -> Result<(), Violation> {
    let mut world = World::cluster(setup(seed, 3));
    let names: Vec<Name> = (0..count).map(|n| name(&format!("name-{n}"))).collect();
    claim_all(&mut world, 2, &names)?;
    world.run_for(Duration::from_secs(1));

    world.kill(2);
    let is_gone =
        world.run_until(Duration::from_secs(3), |world| world.route(0, &names[0]).is_none());
    expect("the node is known to be down", is_gone)?;
    let (first_half, second_half) = names.split_at(count / 2);
    claim_all(&mut world, 0, first_half)?;
    claim_all(&mut world, 1, second_half)?;
    world.boot(2);

    settle(&mut world, Duration::from_secs(10))?;
    let owners = [world.id(0), world.id(1)];
    for (half, owner) in [first_half, second_half].into_iter().zip(owners) {
        for index in 0..3 {
            let held_names = half
                .iter()
                .filter(|name| world.route(index, name).is_some_and(|route| route.node == owner));
            expect("every name is held", held_names.count() == half.len())?;
        }
    }
    Ok(())
}

/// The node was partitioned, not restarted.
#[test]
fn names_of_a_node_that_was_away_come_back_for_every_seed() {
    each_seed("names::names_of_a_node", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let names: Vec<Name> = (0..5).map(|n| name(&format!("name-{n}"))).collect();
        claim_all(&mut world, 2, &names)?;
        world.run_for(Duration::from_secs(1));
        let cut = world.isolate(&[2]);
        let are_gone =
            world.run_until(Duration::from_secs(10), |world| world.route(0, &names[0]).is_none());
        expect("the node is considered down", are_gone)?;

        world.restore_link(cut);

        let id = world.id(2);
        let are_back = world.run_until(Duration::from_secs(5), |world| {
            all_nodes(world, |world, index| {
                names
                    .iter()
                    .all(|name| world.route(index, name).is_some_and(|route| route.node == id))
            })
        });
        expect("the names are back", are_back)
    });
}

/// Also after a partition and the death of a node.
#[test]
fn group_has_equal_members_everywhere_for_every_seed() {
    each_seed("names::group_has", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let group = name("printers");
        let agent = name("till");
        let machine = run_agent(&mut world, 0, &agent);
        for (index, agent) in [(0, None), (1, None), (2, None), (machine, Some(agent.clone()))] {
            join(&mut world, index, &group, agent)?;
        }
        world.run_for(Duration::from_secs(1));
        expect(
            "the group has four members",
            all_nodes(&world, |world, index| members(world, index, &group) == 4),
        )?;
        let cut = world.isolate(&[1]);
        let quit = NameCommand::Quit { group: group.clone(), agent: None };
        world.ask(1, Command::Name(quit));
        world.crash_agent(machine, &agent);
        world.run_for(Duration::from_millis(seed % 9_000));
        world.restore_link(cut);
        world.kill(2);

        settle_to(&mut world, Duration::from_secs(15), |world| {
            invariant::converged::check(world).and_then(|()| invariant::watched::check(world))
        })?;
        let has_one_member = all_nodes(&world, |world, index| members(world, index, &group) == 1);
        expect("one is left", has_one_member)
    });
}

/// Without a registration, the wait times out.
#[test]
fn wait_ends_on_a_registration_anywhere_for_every_seed() {
    each_seed("names::wait_ends", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let wait = |name: Name, seconds| {
            let timeout = Duration::from_secs(seconds);
            Command::Name(NameCommand::WaitFor { name, timeout })
        };
        let printer_ticket = world.command(0, wait(name("printer"), 5));
        let unanswered_ticket = world.command(0, wait(name("nobody"), 2));
        let start = world.now();
        world.run_for(Duration::from_secs(1));

        claim(&mut world, 2, &name("printer"))?;

        world.run_for(Duration::from_millis(200));
        let owner = match world.reply(printer_ticket) {
            Some(Ok(CommandOutcome::Name(NameOutcome::Owner(owner)))) => Some(owner.node),
            _ => None,
        };
        expect("the wait ends with the owner", owner == Some(world.id(2)))?;
        world.run_for(start + Duration::from_millis(1_999) - world.now());
        expect("the other waits", world.reply(unanswered_ticket).is_none())?;
        world.run_for(Duration::from_millis(5));
        let timed_out = NameError::TimedOut { name: name("nobody") };
        expect(
            "the other ends in time",
            world.reply(unanswered_ticket) == Some(Err(timed_out.into())),
        )
    });
}

/// Includes a partitioned node; other namespaces are unaffected.
#[test]
fn namespace_is_cleaned_up_everywhere_for_every_seed() {
    each_seed("names::namespace_is_cleaned_up", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        for index in 0..3 {
            for namespace in ["test", "shop"] {
                claim(&mut world, index, &name(&format!("{namespace}/printer-{index}")))?;
                world
                    .ask(index, workload::start(name(&format!("{namespace}/till-{index}")), false));
            }
            join(&mut world, index, &name("test/group"), None)?;
        }
        world.run_for(Duration::from_secs(3));
        let cut = world.isolate(&[2]);
        world.run_for(Duration::from_secs(1));

        let clean = NameCommand::CleanUp { namespace: "test".to_owned() };
        world.ask(0, Command::Name(clean));
        world.run_for(Duration::from_secs(1));
        world.restore_link(cut);

        settle(&mut world, Duration::from_secs(15))?;
        for index in 0..3 {
            let node = world.node(index).unwrap();
            let remaining_names: BTreeSet<String> =
                node.registry().owners().map(|(name, _)| name.to_string()).collect();
            let expected_names =
                (0..3).flat_map(|n| [format!("shop/printer-{n}"), format!("shop/till-{n}")]);
            if remaining_names != expected_names.collect() {
                return Err(Violation::new(
                    "cleaned up",
                    format!("n{index} has {remaining_names:?}"),
                ));
            }
            expect("the group is empty", members(&world, index, &name("test/group")) == 0)?;
            expect("no agent is known", node.agents().len() == 3)?;
        }
        Ok(())
    });
}

/// Removed metadata disappears everywhere, too.
#[test]
fn metadata_is_replicated_everywhere() {
    let mut world = World::cluster(setup(1, 3));
    let printer = name("printer");
    claim(&mut world, 0, &printer).unwrap();
    let set_room = |room: Option<&str>| {
        let room = room.map(|room| ("room".to_owned(), room.into()));
        let metadata = room.into_iter().collect();
        let name = printer.clone();
        let expected = None;
        Command::Name(NameCommand::SetMetadata { name, expected, metadata })
    };
    let rooms = |world: &World| -> BTreeSet<Option<String>> {
        let room = |index: usize| {
            let page = world
                .node(index)
                .unwrap()
                .registry()
                .index()
                .search(&NameQuery::default());
            let values = page.unwrap().names[0].metadata.get("room").cloned();
            values.map(|values| values.0.concat())
        };
        (0..3).map(room).collect()
    };

    world.ask(0, set_room(Some("")));
    world.run_for(Duration::from_secs(1));
    assert_eq!(rooms(&world), BTreeSet::from([Some(String::new())]));

    world.ask(0, set_room(None));
    world.run_for(Duration::from_secs(1));
    assert_eq!(rooms(&world), BTreeSet::from([None]));
}

/// In a local namespace, each node has separate names.
#[test]
fn local_names_stay_on_their_node() {
    let mut world = World::cluster(setup(1, 3));
    let printer = name("desk/printer");
    let set_backend = |backend| {
        let namespace = "desk".to_owned();
        Command::Name(NameCommand::SetBackend { namespace, backend })
    };
    world.ask(0, set_backend(NameBackend::Local));
    world.run_for(Duration::from_secs(1));
    claim(&mut world, 0, &printer).unwrap();
    claim(&mut world, 1, &printer).unwrap();
    world.run_for(Duration::from_secs(1));

    let routes: Vec<_> = (0..3)
        .map(|index| world.route(index, &printer).map(|route| route.node))
        .collect();
    assert_eq!(routes, [Some(world.id(0)), Some(world.id(1)), None]);

    // Once replicated, the two claims conflict, and one wins.
    world.ask(2, set_backend(NameBackend::Replicated));
    settle(&mut world, Duration::from_secs(5)).unwrap();
    assert_eq!(world.route(2, &printer).map(|route| route.node), Some(world.id(0)));
}

#[test]
fn leaving_node_takes_no_names() {
    let mut world = World::cluster(setup(1, 3));
    world.ask(1, Command::Leave);

    let reply = world.ask(1, register(&name("printer")));

    assert_eq!(reply, Some(Err(NameError::Draining.into())));
}

fn all_nodes(world: &World, holds: impl Fn(&World, usize) -> bool) -> bool {
    world.live().all(|(index, _)| holds(world, index))
}

/// Number of names that a node reports for an agent.
fn held_for(world: &World, index: usize, agent: &Name) -> u32 {
    let query = NameQuery::all(vec![NameTerm::Holder { agent: agent.clone() }]);
    world
        .node(index)
        .unwrap()
        .registry()
        .index()
        .count(&query)
        .unwrap()
        .count
}

fn members(world: &World, index: usize, group: &Name) -> usize {
    world.node(index).unwrap().registry().members(group).len()
}

fn join(
    world: &mut World,
    index: usize,
    group: &Name,
    agent: Option<Name>,
) -> Result<(), Violation> {
    let group = group.clone();
    let metadata = Metadata::new();
    let outcome = world.ask(index, Command::Name(NameCommand::Join { group, agent, metadata }));
    expect("it joins", outcome == Some(Ok(CommandOutcome::Done)))
}

fn claim(world: &mut World, index: usize, name: &Name) -> Result<(), Violation> {
    claim_all(world, index, std::slice::from_ref(name))
}

fn claim_all(world: &mut World, index: usize, names: &[Name]) -> Result<(), Violation> {
    let names = names.iter().map(|name| (name.clone(), Metadata::new())).collect();
    let outcome = world.ask(index, Command::Register { names });
    let are_registered = matches!(&outcome, Some(Ok(CommandOutcome::Names(results))) if results.iter().all(Result::is_ok));
    expect("all are registered", are_registered)
}

fn expect(what: &'static str, holds: bool) -> Result<(), Violation> {
    if holds {
        Ok(())
    } else {
        Err(Violation::new("arrangement", format!("expectation failed: {what}")))
    }
}
