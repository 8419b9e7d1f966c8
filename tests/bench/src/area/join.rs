//! Time until a new node is discovered, and until it is a member.

use std::time::Instant;

use covey_cluster::Lan;
use serde_json::{Value, json};

use super::RUNS;
use crate::{
    error::BenchError,
    figure::Report,
    machine,
    node::{Node, NodeNetwork},
    site::{Discovery, Site},
    wait::{STEP_TIMEOUT, until},
};

pub(super) async fn measure(report: &mut Report, private: bool) -> Result<(), BenchError> {
    let lan = if private { Lan::new(2) } else { None };
    if let Some(lan) = lan {
        let mut discovery_times = Vec::new();
        for run in 0..=RUNS {
            let time_ms = discovery_time_ms(&lan).await?;
            discovery_times.extend((run > 0).then_some(time_ms));
        }
        report.median("discovered", "ms", &discovery_times);
    } else {
        report.absent("discovered", "multicast requires network namespaces");
    }
    let mut join_times = Vec::new();
    for run in 0..=RUNS {
        let time_ms = join_time_ms().await?;
        join_times.extend((run > 0).then_some(time_ms));
    }
    report.median("member", "ms", &join_times);
    Ok(())
}

/// Time from the start of a second node until the first discovers it.
async fn discovery_time_ms(lan: &std::sync::Arc<Lan>) -> Result<f64, BenchError> {
    let site = Site::new()?;
    let node = |name, host| {
        Node::new(
            &site,
            name,
            Discovery::Multicast,
            NodeNetwork::Host(std::sync::Arc::clone(lan), host),
        )
    };
    let mut first = node("first", 1)?;
    let mut second = node("second", 2)?;
    first.start().await?;
    let started_at = second.launch()?;
    let discovery = until("the first sees the second", STEP_TIMEOUT, async || {
        let pairing = pairing(&first).await?;
        rows(&pairing, "nearby")
            .first()
            .map(drop)
            .ok_or_else(|| pairing.to_string())
    });
    discovery.await?;
    Ok(machine::ms(started_at.elapsed()))
}

/// Time from the acceptance until both nodes report both as alive.
async fn join_time_ms() -> Result<f64, BenchError> {
    let site = Site::new()?;
    let node = |name| Node::new(&site, name, Discovery::ManualAdmission, NodeNetwork::Here);
    let mut host = node("host")?;
    let mut joiner = node("joiner")?;
    host.start().await?;
    joiner.start().await?;
    let discovery = until("the joiner sees the host", STEP_TIMEOUT, async || {
        let pairing = pairing(&joiner).await?;
        let is_nearby = rows(&pairing, "nearby")
            .iter()
            .any(|row| is_row_of_node(row, host.id()));
        if is_nearby { Ok(()) } else { Err(pairing.to_string()) }
    });
    discovery.await?;
    joiner.ask("pairing.request", &json!({ "node": host.id() })).await?;
    let code_shown = until("both show the code", STEP_TIMEOUT, async || {
        let host_pairing = pairing(&host).await?;
        let joiner_pairing = pairing(&joiner).await?;
        let is_requested = rows(&host_pairing, "requests")
            .iter()
            .any(|row| is_row_of_node(row, joiner.id()));
        let is_waiting = joiner_pairing
            .pointer("/own_request/phase/kind")
            .is_some_and(|phase| phase == "waiting");
        if is_requested && is_waiting {
            Ok(())
        } else {
            Err(format!("{host_pairing}; {joiner_pairing}"))
        }
    });
    code_shown.await?;
    joiner.ask("pairing.confirm", &json!({})).await?;
    let confirmation = until("the host has the confirmation", STEP_TIMEOUT, async || {
        let pairing = pairing(&host).await?;
        let progress = pairing.pointer("/requests/0/progress").and_then(Value::as_str);
        if progress == Some("confirmed") {
            Ok(())
        } else {
            Err(pairing.to_string())
        }
    });
    confirmation.await?;
    let started_at = Instant::now();
    host.ask("pairing.accept", &json!({ "node": joiner.id() })).await?;
    let members = until("both are members", STEP_TIMEOUT, async || {
        let alive_counts = (host.member_counts().await?.0, joiner.member_counts().await?.0);
        if alive_counts == (2, 2) {
            Ok(())
        } else {
            Err(format!("{alive_counts:?}"))
        }
    });
    members.await?;
    Ok(machine::ms(started_at.elapsed()))
}

async fn pairing(node: &Node) -> Result<Value, String> {
    node.ask("pairing.get", &json!({}))
        .await
        .map_err(|error| error.to_string())
}

fn rows<'a>(pairing: &'a Value, list: &str) -> &'a [Value] {
    pairing
        .get(list)
        .and_then(Value::as_array)
        .map(Vec::as_slice)
        .unwrap_or_default()
}

fn is_row_of_node(row: &Value, id: &str) -> bool {
    row.get("node").and_then(Value::as_str) == Some(id)
}
