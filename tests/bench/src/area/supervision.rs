//! Fail-over after the loss of one of three nodes: of a builtin agent and a Python program, and of
//! thousands of agents.

mod crowd;
mod pause;

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use covey_cluster::{Lan, api::Builtin, builtin, test_program};
use futures::future::try_join_all;
use rustix::process::Signal;
use serde_json::json;

use super::RUNS;
use crate::{
    error::BenchError,
    figure::Report,
    machine::ms,
    node::{Node, NodeNetwork},
    site::{Discovery, Site},
    wait::{STEP_TIMEOUT, until},
};

/// Agents, with the method that is called.
const AGENTS: [(&str, &str); 2] = [("echo", "echo"), ("pupil", "where")];
/// Measured kills.
const KILL_ROUNDS: usize = 10;
/// Pause between moving the agents and the loss of their node.
const SETTLE_TIME: Duration = Duration::from_secs(1);

/// Kind of loss of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Loss {
    Kill,
    Freeze,
    /// The cable is unplugged; the process runs on.
    Cable,
}

pub(super) async fn measure(report: &mut Report, private: bool) -> Result<(), BenchError> {
    measure_on_loopback(report).await?;
    if let Some(lan) = if private { Lan::new(3) } else { None } {
        measure_on_lan(report, &lan).await?;
    } else {
        report.absent("cable_failover", "cutting links requires network namespaces");
    }
    crowd::measure(report).await?;
    pause::measure(report).await
}

async fn measure_on_loopback(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let mut nodes = cluster(&site, |_| (Discovery::Keyed, NodeNetwork::Here)).await?;
    let mut slower_agent_times = Vec::new();
    let mut times_by_agent = [Vec::new(), Vec::new()];
    for round in 0..=KILL_ROUNDS {
        let times = fail_node(&mut nodes, round % 3, Loss::Kill).await?;
        if round > 0 {
            slower_agent_times.push(times.iter().copied().fold(0.0, f64::max));
            for (samples, time) in times_by_agent.iter_mut().zip(times) {
                samples.push(time);
            }
        }
    }
    let [builtin_times, program_times] = times_by_agent;
    report.median("kill_one_p50", "ms", &slower_agent_times);
    report.median("kill_one_builtin", "ms", &builtin_times);
    report.median("kill_one_process", "ms", &program_times);
    let mut freeze_times = Vec::new();
    for round in 0..=RUNS {
        let times = fail_node(&mut nodes, round % 3, Loss::Freeze).await?;
        freeze_times.extend((round > 0).then(|| times.iter().copied().fold(0.0, f64::max)));
    }
    report.median("freeze_one", "ms", &freeze_times);
    Ok(())
}

async fn measure_on_lan(report: &mut Report, lan: &Arc<Lan>) -> Result<(), BenchError> {
    let site = Site::new()?;
    let place = |host| (Discovery::KeyedMulticast, NodeNetwork::Host(Arc::clone(lan), host));
    let mut nodes = cluster(&site, place).await?;
    let mut unplug_times = Vec::new();
    for round in 0..=RUNS {
        let times = fail_node(&mut nodes, round % 3, Loss::Cable).await?;
        unplug_times.extend((round > 0).then(|| times.iter().copied().fold(0.0, f64::max)));
    }
    report.median("cable_failover", "ms", &unplug_times);
    Ok(())
}

/// Starts three nodes with the agents; `place` returns discovery and network of each host.
async fn cluster(
    site: &Site,
    place: impl Fn(u8) -> (Discovery, NodeNetwork),
) -> Result<Vec<Node>, BenchError> {
    let mut nodes = Vec::new();
    for (name, host) in ["a", "b", "c"].into_iter().zip(1..) {
        let (discovery, place) = place(host);
        let mut node = Node::new(site, name, discovery, place)?;
        node.start().await?;
        nodes.push(node);
    }
    await_convergence(&nodes).await?;
    for (node, agent) in nodes
        .iter()
        .zip([builtin("echo", Builtin::Echo), test_program("pupil", &[])])
    {
        node.ask("agent.start", &json!(agent.into_request())).await?;
    }
    Ok(nodes)
}

pub(super) async fn await_convergence(nodes: &[Node]) -> Result<(), BenchError> {
    let size = u64::try_from(nodes.len()).unwrap_or_default();
    until("all nodes are members and have converged", STEP_TIMEOUT, async || {
        for node in nodes {
            let (alive, converged) = node.member_counts().await?;
            if (alive, converged) != (size, size) {
                return Err(format!("{} sees {alive} alive, {converged} converged", node.id()));
            }
        }
        Ok(())
    })
    .await
}

/// Moves the agents to the node at `victim_index`, and makes that node fail. Restores the node
/// afterwards.
///
/// Returns for each agent the milliseconds until it has answered every survivor from another node.
async fn fail_node(
    nodes: &mut [Node],
    victim_index: usize,
    loss: Loss,
) -> Result<Vec<f64>, BenchError> {
    nodes.rotate_left(victim_index);
    let Some((victim, survivors)) = nodes.split_first_mut() else {
        return Ok(Vec::new());
    };
    move_agents_to(victim, survivors).await?;
    let started_at = Instant::now();
    match loss {
        Loss::Kill => victim.kill()?,
        Loss::Freeze => victim.signal(Signal::STOP)?,
        Loss::Cable => victim.unplug(),
    }
    let victim_id = victim.id();
    let recoveries = AGENTS.map(|agent| {
        let waits = survivors
            .iter()
            .map(move |node| await_response_from_survivor(node, agent, victim_id));
        async move {
            try_join_all(waits).await?;
            Ok::<_, BenchError>(ms(started_at.elapsed()))
        }
    });
    let times = try_join_all(recoveries).await?;
    match loss {
        Loss::Kill => victim.start().await?,
        Loss::Freeze => victim.signal(Signal::CONT)?,
        Loss::Cable => victim.plug(),
    }
    await_convergence(nodes).await?;
    nodes.rotate_right(victim_index);
    Ok(times)
}

/// Moves every agent to `node`, and then removes the placement preference.
async fn move_agents_to(node: &Node, other_nodes: &[Node]) -> Result<(), BenchError> {
    for (agent, method) in AGENTS {
        node.ask("agent.move", &json!({ "name": agent, "to": node.id() }))
            .await?;
        for caller in other_nodes.iter().chain([node]) {
            until(format!("{agent} answers where it should"), STEP_TIMEOUT, async || {
                let responder = caller.call(agent, method).await;
                let responder = responder.map_err(|error| error.to_string())?;
                if responder == node.id() { Ok(()) } else { Err(responder) }
            })
            .await?;
        }
        node.ask("agent.move", &json!({ "name": agent, "to": null })).await?;
    }
    tokio::time::sleep(SETTLE_TIME).await;
    for (agent, method) in AGENTS {
        let responder = node.call(agent, method).await?;
        if responder != node.id() {
            let what = format!("{agent} stays where it was moved");
            return Err(BenchError::TimedOut { what, within: SETTLE_TIME, state: responder });
        }
    }
    Ok(())
}

async fn await_response_from_survivor(
    node: &Node,
    (agent, method): (&str, &str),
    victim_id: &str,
) -> Result<(), BenchError> {
    until(format!("{agent} answers elsewhere"), STEP_TIMEOUT, async || {
        let responder = node.call(agent, method).await.map_err(|error| error.to_string())?;
        if responder == victim_id {
            Err("the lost node answered".to_owned())
        } else {
            Ok(())
        }
    })
    .await
}
