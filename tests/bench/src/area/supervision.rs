//! Fail-over after the loss of one of three nodes: of a builtin agent and a Python program, and of
//! thousands of agents.

mod crowd;
mod pause;

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use covey_cluster::{Lan, builtin, test_program};
use futures::future::try_join_all;
use rustix::process::Signal;
use serde_json::json;

use super::RUNS;
use crate::{
    error::BenchError,
    figure::Report,
    machine::ms,
    node::{Node, Place},
    site::{Discovery, Site},
    wait::{PATIENCE, until},
};

/// Agents, with the method that is called.
const AGENTS: [(&str, &str); 2] = [("echo", "echo"), ("pupil", "where")];
/// Measured kills.
const ROUNDS: usize = 10;
/// Pause between moving the agents and the loss of their node.
const SETTLE: Duration = Duration::from_secs(1);

/// Kind of loss of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Loss {
    Kill,
    Freeze,
    /// The cable is unplugged; the process runs on.
    Cable,
}

pub(super) async fn measure(report: &mut Report, private: bool) -> Result<(), BenchError> {
    on_loopback(report).await?;
    if let Some(lan) = if private { Lan::new(3) } else { None } {
        on_cables(report, &lan).await?;
    } else {
        report.absent("cable_failover", "cables take a network in namespaces");
    }
    crowd::measure(report).await?;
    pause::measure(report).await
}

async fn on_loopback(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let mut nodes = cluster(&site, |_| (Discovery::Keyed, Place::Here)).await?;
    let mut both = Vec::new();
    let mut each = [Vec::new(), Vec::new()];
    for round in 0..=ROUNDS {
        let times = lose(&mut nodes, round % 3, Loss::Kill).await?;
        if round > 0 {
            both.push(times.iter().copied().fold(0.0, f64::max));
            for (samples, time) in each.iter_mut().zip(times) {
                samples.push(time);
            }
        }
    }
    let [echo, pupil] = each;
    report.median("kill_one_p50", "ms", &both);
    report.median("kill_one_builtin", "ms", &echo);
    report.median("kill_one_process", "ms", &pupil);
    let mut frozen = Vec::new();
    for round in 0..=RUNS {
        let times = lose(&mut nodes, round % 3, Loss::Freeze).await?;
        frozen.extend((round > 0).then(|| times.iter().copied().fold(0.0, f64::max)));
    }
    report.median("freeze_one", "ms", &frozen);
    Ok(())
}

async fn on_cables(report: &mut Report, lan: &Arc<Lan>) -> Result<(), BenchError> {
    let site = Site::new()?;
    let place = |host| (Discovery::KeyedMulticast, Place::Host(Arc::clone(lan), host));
    let mut nodes = cluster(&site, place).await?;
    let mut cut = Vec::new();
    for round in 0..=RUNS {
        let times = lose(&mut nodes, round % 3, Loss::Cable).await?;
        cut.extend((round > 0).then(|| times.iter().copied().fold(0.0, f64::max)));
    }
    report.median("cable_failover", "ms", &cut);
    Ok(())
}

/// Starts three nodes with the agents; `place` returns discovery and network of each host.
async fn cluster(
    site: &Site,
    place: impl Fn(u8) -> (Discovery, Place),
) -> Result<Vec<Node>, BenchError> {
    let mut nodes = Vec::new();
    for (name, host) in ["a", "b", "c"].into_iter().zip(1..) {
        let (discovery, place) = place(host);
        let mut node = Node::new(site, name, discovery, place)?;
        node.start().await?;
        nodes.push(node);
    }
    together(&nodes).await?;
    for (node, spec) in nodes.iter().zip([builtin("echo", "echo"), test_program("pupil", &[])]) {
        node.ask("agent.start", &json!({ "spec": spec, "pin": null })).await?;
    }
    Ok(nodes)
}

pub(super) async fn together(nodes: &[Node]) -> Result<(), BenchError> {
    let size = u64::try_from(nodes.len()).unwrap_or_default();
    until("all are members and agree", PATIENCE, async || {
        for node in nodes {
            let (alive, converged) = node.alive().await?;
            if (alive, converged) != (size, size) {
                return Err(format!("{} sees {alive} alive, {converged} agree", node.id()));
            }
        }
        Ok(())
    })
    .await
}

/// Makes the node at `place` fail with the agents on it. Returns the time until each agent has
/// answered every survivor from another node, in milliseconds. Restores the node afterwards.
async fn lose(nodes: &mut [Node], place: usize, loss: Loss) -> Result<Vec<f64>, BenchError> {
    nodes.rotate_left(place);
    let Some((victim, survivors)) = nodes.split_first_mut() else { return Ok(Vec::new()) };
    gather(victim, survivors).await?;
    let begun = Instant::now();
    match loss {
        Loss::Kill => victim.kill()?,
        Loss::Freeze => victim.signal(Signal::STOP)?,
        Loss::Cable => victim.unplug(),
    }
    let lost = victim.id();
    let answers = AGENTS.map(|agent| {
        let heard = survivors.iter().map(move |node| answered_elsewhere(node, agent, lost));
        async move {
            try_join_all(heard).await?;
            Ok::<_, BenchError>(ms(begun.elapsed()))
        }
    });
    let times = try_join_all(answers).await?;
    match loss {
        Loss::Kill => victim.start().await?,
        Loss::Freeze => victim.signal(Signal::CONT)?,
        Loss::Cable => victim.plug(),
    }
    together(nodes).await?;
    nodes.rotate_right(place);
    Ok(times)
}

/// Moves every agent to `node`, and then removes the placement preference.
async fn gather(node: &Node, others: &[Node]) -> Result<(), BenchError> {
    for (agent, method) in AGENTS {
        node.ask("agent.move", &json!({ "name": agent, "to": node.id() })).await?;
        for node_that_calls in others.iter().chain([node]) {
            until(format!("{agent} answers where it should"), PATIENCE, async || {
                let from = node_that_calls.call(agent, method).await;
                let from = from.map_err(|error| error.to_string())?;
                if from == node.id() { Ok(()) } else { Err(from) }
            })
            .await?;
        }
        node.ask("agent.move", &json!({ "name": agent, "to": null })).await?;
    }
    tokio::time::sleep(SETTLE).await;
    for (agent, method) in AGENTS {
        let from = node.call(agent, method).await?;
        if from != node.id() {
            let what = format!("{agent} stays where it was moved");
            return Err(BenchError::Late { what, within: SETTLE, state: from });
        }
    }
    Ok(())
}

async fn answered_elsewhere(
    node: &Node,
    (agent, method): (&str, &str),
    lost: &str,
) -> Result<(), BenchError> {
    until(format!("{agent} answers elsewhere"), PATIENCE, async || {
        let from = node.call(agent, method).await.map_err(|error| error.to_string())?;
        if from == lost { Err("the lost node answered".to_owned()) } else { Ok(()) }
    })
    .await
}
