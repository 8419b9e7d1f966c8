//! Loss of the node of a service while clients send a hundred requests a second.

use std::time::{Duration, Instant};

use rustix::process::Signal;
use serde_json::{Value, json};
use tokio::{
    io,
    task::JoinSet,
    time::{interval, timeout},
};

use super::{
    super::{RUNS, supervision::await_convergence},
    client::{Client, Target},
    new_node, start_service,
};
use crate::{
    error::BenchError,
    figure::Report,
    machine::{float, ms},
    node::Node,
    site::Site,
    wait::{STEP_TIMEOUT, until},
};

/// Requests around a loss, and the time between two of them.
const REQUESTS: usize = 300;
const INTERVAL: Duration = Duration::from_millis(10);
/// Time from the first request to the loss.
const TIME_BEFORE_LOSS: Duration = Duration::from_millis(500);
/// Time for the nodes to learn where the replicas run.
const SETTLE_TIME: Duration = Duration::from_secs(1);

/// Signal that a node gets, and the figure names for failed requests and longest wait. A stopped
/// node closes no connection, like one whose plug was pulled.
type SignalledLoss = (Signal, &'static str, &'static str);

/// Services: name, agent names of the replicas, and losses.
const SERVICES: [(&str, &[&str], [SignalledLoss; 2]); 2] = [
    (
        "single",
        &["single"],
        [(Signal::KILL, "kill_failed", "kill_wait"), (Signal::STOP, "plug_failed", "plug_wait")],
    ),
    (
        "double",
        &["double.1", "double.2"],
        [
            (Signal::KILL, "kill_failed_two", "kill_wait_two"),
            (Signal::STOP, "plug_failed_two", "plug_wait_two"),
        ],
    ),
];

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let mut nodes = [new_node(&site, "gate")?, new_node(&site, "lost")?, new_node(&site, "stays")?];
    for node in &mut nodes {
        node.start().await?;
    }
    await_convergence(&nodes).await?;
    for (name, replicas, losses) in SERVICES {
        let [gateway, victim, _] = &nodes;
        let replica_count = u32::try_from(replicas.len()).unwrap_or_default();
        let target = start_service(gateway, victim, name, replica_count, None).await?;
        for (signal, failures_figure, wait_figure) in losses {
            let mut failure_counts = Vec::new();
            let mut waits = Vec::new();
            for run in 0..=RUNS {
                place_replicas(&nodes, replicas).await?;
                let (count, longest_wait) = lose_node(&mut nodes, &target, signal).await?;
                if run > 0 {
                    failure_counts.push(float(count));
                    waits.push(ms(longest_wait));
                }
            }
            report.median(failures_figure, "count", &failure_counts);
            report.median(wait_figure, "ms", &waits);
        }
    }
    Ok(())
}

/// Sends `signal` to the second node during the requests, and then starts that node again. Returns
/// the result of [`send_requests`].
async fn lose_node(
    nodes: &mut [Node; 3],
    target: &Target,
    signal: Signal,
) -> Result<(usize, Duration), BenchError> {
    let requests = tokio::spawn(send_requests(target.clone()));
    tokio::time::sleep(TIME_BEFORE_LOSS).await;
    let [_, victim, _] = &mut *nodes;
    victim.signal(signal)?;
    let result = requests
        .await
        .map_err(|_| BenchError::Ended { node: "a client".to_owned() })?;
    victim.kill()?;
    victim.start().await?;
    await_convergence(&*nodes).await?;
    Ok(result)
}

/// Moves the first replica to the node that will be killed, and the second to the node that
/// survives.
async fn place_replicas(
    [gateway, victim, survivor]: &[Node; 3],
    replicas: &[&str],
) -> Result<(), BenchError> {
    for (replica, host_node) in replicas.iter().zip([victim, survivor]) {
        if check_runs_on(gateway, replica, host_node).await.is_ok() {
            continue;
        }
        gateway
            .ask("agent.move", &json!({ "name": replica, "to": host_node.id() }))
            .await?;
        let check_moved = async || check_runs_on(gateway, replica, host_node).await;
        until(format!("{replica} runs where it should"), STEP_TIMEOUT, check_moved).await?;
    }
    tokio::time::sleep(SETTLE_TIME).await;
    Ok(())
}

async fn check_runs_on(gateway: &Node, replica: &str, host_node: &Node) -> Result<(), String> {
    let agents = gateway
        .ask("agent.list", &json!({}))
        .await
        .map_err(|error| error.to_string())?;
    let runs_there = |agent: &Value| {
        let has_field =
            |field: &str, value: &str| agent.get(field).and_then(Value::as_str) == Some(value);
        has_field("id", replica)
            && has_field("node", host_node.id())
            && has_field("phase", "running")
    };
    let rows = agents.as_array().map(Vec::as_slice).unwrap_or_default();
    if rows.iter().any(runs_there) {
        Ok(())
    } else {
        Err(agents.to_string())
    }
}

/// Sends requests at a fixed interval, each over a new connection. Returns the number of failed
/// requests, and the longest time to a response.
pub(super) async fn send_requests(target: Target) -> (usize, Duration) {
    let mut requests = JoinSet::new();
    let mut ticker = interval(INTERVAL);
    for _ in 0..REQUESTS {
        ticker.tick().await;
        let target = target.clone();
        requests.spawn(async move {
            let sent_at = Instant::now();
            let request = async { Client::connect(&target).await?.get("/").await };
            timeout(STEP_TIMEOUT, request).await??;
            Ok::<_, io::Error>(sent_at.elapsed())
        });
    }
    let results = requests.join_all().await;
    let times = results.iter().filter_map(|result| result.as_ref().ok());
    let longest = times.max().copied().unwrap_or_default();
    (results.iter().filter(|result| result.is_err()).count(), longest)
}
