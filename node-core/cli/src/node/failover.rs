//! Implements `covey node what-if`, which shows the verdict, and `covey node drill`, which tests it.

use std::time::Duration;

use chrono::DateTime;
use covey_node::control::{ListNodes, StartDrill, WhatIfLost};
use covey_node_logic::node::{DrillState, DrillView, FailoverTargetView, NodeView};
use covey_os::clock;
use covey_types::NodeId;
use tokio::time::sleep;

use crate::{
    CliError, CliResult,
    client::{Client, MAX_TIMEOUT},
    find_node,
    out::{Out, clean, table},
    text::{self, NodeNameTable},
};

/// Interval at which the progress of a drill is polled.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Prints where each agent of a node would run if that node were lost.
pub(super) async fn what_if(client: &Client, out: &Out, member: &str) -> CliResult<()> {
    let nodes = client.request(&ListNodes {}).await?;
    let node = find_node::node(member, &find_node::named(&nodes))?;
    let targets = client.request(&WhatIfLost { node }).await?;
    let view = nodes.iter().find(|view| view.id == node).cloned();
    let names = NodeNameTable::new(nodes);

    out.result(&targets, || {
        if targets.is_empty() {
            return format!("{member} runs no agents");
        }

        let rows: Vec<_> = targets.iter().map(|target| target_row(target, &names)).collect();
        let mut lines =
            vec![table(&["AGENT", "NEW COMPUTER", "FLOATING IP?", "CAN LOSE", "REASON?"], &rows)];
        lines.extend(view.iter().flat_map(remarks));
        lines.join("\n")
    });
    Ok(())
}

fn target_row(target: &FailoverTargetView, names: &NodeNameTable) -> Vec<String> {
    let to = text::or_dash(target.to.map(|node| names.of(node)));
    let address = text::or_dash(target.address);
    let loss = text::or_dash(target.max_loss_s.map(|seconds| format!("{seconds} s")));
    let reason = if target.without_services.is_empty() {
        target.waiting.join("; ")
    } else {
        format!("continues without {}", target.without_services.join(", "))
    };

    vec![target.agent.to_string(), to, address, loss, reason]
}

/// Returns the lines below the table: what else stops, and the latest drill.
fn remarks(node: &NodeView) -> Vec<String> {
    let mut lines = Vec::new();
    for sentence in node.verdict.iter().flat_map(|verdict| &verdict.also_stops) {
        lines.push(clean(sentence));
    }
    lines.extend(node.drill.as_ref().map(headline));
    lines
}

/// Runs a drill after consent, and prints its report. The command joins a drill that is in progress.
pub(super) async fn drill(client: &Client, out: &Out, member: &str, yes: bool) -> CliResult<()> {
    let node = find_node::member(client, member).await?;
    let before = view_of(client, node).await?;

    let mut former_start = before.drill.as_ref().map(|drill| drill.started);
    if before.drill.is_some_and(|drill| drill.state == DrillState::Running) {
        former_start = None;
    } else {
        // Without a warning no drill is possible, and the request says why.
        let warning = before.verdict.and_then(|verdict| verdict.drill_warning);
        let question = format!("{} Start the drill?", warning.as_deref().unwrap_or_default());
        if let Some(warning) = warning.filter(|_| yes) {
            out.note(&warning);
        }
        out.require_consent(yes, question.trim_start())?;
        client.request_within(&StartDrill { node }, MAX_TIMEOUT).await?;
    }
    out.note("Covey finishes the drill even if you press Ctrl-C");

    let mut progress = String::new();
    let report = loop {
        let drill = view_of(client, node).await?.drill;
        if let Some(drill) = drill.filter(|drill| Some(drill.started) != former_start) {
            if drill.state != DrillState::Running {
                break drill;
            }
            if drill.text != progress {
                out.note(&drill.text);
                progress = drill.text;
            }
        }
        sleep(POLL_INTERVAL).await;
    };

    out.result(&report, || {
        let rows: Vec<_> = report
            .stacks
            .iter()
            .map(|(name, result)| vec![name.to_string(), result.clone()])
            .collect();
        format!("{}\n{}", table(&["STACK", "RESULT"], &rows), headline(&report))
    });
    if report.state == DrillState::Failed {
        return Err(CliError::Failed("the drill has failed".to_owned()));
    }
    Ok(())
}

async fn view_of(client: &Client, node: NodeId) -> CliResult<NodeView> {
    let nodes = client.request(&ListNodes {}).await?;
    let view = nodes.into_iter().find(|view| view.id == node);
    view.ok_or_else(|| CliError::Failed("the computer is no longer in the cluster".to_owned()))
}

fn headline(drill: &DrillView) -> String {
    let time = i64::try_from(drill.started.0)
        .ok()
        .and_then(DateTime::from_timestamp_millis);
    let date = time.unwrap_or_default().date_naive();
    let age = text::ago(clock::wall(), drill.started);
    clean(&format!("Drill of {date}, {age} ago: {}", drill.text))
}
