//! Change events of primitives, as every node reports them.

use covey_state::coordination::CoordinationCommand;
use covey_types::event::{EventKind, EventRecord};

use super::{Site, holder, id, name};

/// Each change has the same number on every node under every leader, and is published exactly once.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_nodes_report_the_same_changes_across_failover_and_restart() {
    let mut site = Site::new();
    site.three().await;
    let leader = site.leader().unwrap();
    let other = (leader + 1) % 3;
    for number in 0..5 {
        site.execute(leader, write(number)).await.unwrap();
    }

    site.isolate(leader);
    site.until("the others lead themselves", |site| {
        site.view(other).is_some_and(|view| view.leader.is_some_and(|led| led != id(leader)))
    })
    .await;
    for number in 5..10 {
        site.execute(other, write(number)).await.unwrap();
    }
    site.join(leader);
    site.execute(other, CoordinationCommand::Discard { counter: name("none") }).await.unwrap();
    site.until("all have it", |site| (0..3).all(|node| change_events(site, node).len() == 10))
        .await;
    site.stop(other).await;
    site.start(other, 3).await;
    site.until("it has it again", |site| change_events(site, other).len() == 10).await;

    let by_all: Vec<_> = (0..3).map(|node| change_events(&site, node)).collect();
    assert!(by_all.iter().all(|events| *events == by_all[0]));
    let versions = by_all[0].iter().map(|event| {
        let EventKind::VariableChanged { old_version, version, .. } = event.fact else {
            panic!("{event:?}")
        };
        (old_version, version)
    });
    let versions: Vec<_> = versions.collect();
    assert!(versions.windows(2).all(|pair| pair[0].1 == pair[1].0), "{versions:?}");
    let actors: Vec<_> = by_all[0].iter().map(|event| event.actor).collect();
    assert_eq!(actors[..5], [Some(holder(leader).node); 5]);
    assert_eq!(actors[5..], [Some(holder(other).node); 5]);
}

fn write(number: u32) -> CoordinationCommand {
    CoordinationCommand::Write { variable: name("mode"), value: number.to_string(), expected: None }
}

fn change_events(site: &Site, node: usize) -> Vec<EventRecord> {
    site.group(node).changes_after(0)
}
