//! Checks of other nodes: clusters, join keys, versions, clocks and duplicate identities.

use std::{collections::BTreeMap, time::Duration};

use covey_core::{pairing::KeyMatch, problems::ProblemKind};
use covey_net::CheckFailure;
use covey_types::hlc::Clock;

use super::{CheckKind, CheckView, DoctorFacts, Verdict};

/// Checks for nearby nodes of other clusters or with another join key.
pub(super) fn other_clusters(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::OtherCluster;
    let nearby = &facts.views.pairing.nearby;
    if nearby.is_empty() {
        return CheckView::new(kind, Verdict::Ok, "No node of another cluster is nearby");
    }
    let belongs = nearby.iter().map(|near| {
        let name = facts.name(near.node);
        let cluster = &near.cluster_name;
        let with =
            if near.members == 1 { "1 member" } else { &format!("{} members", near.members) };
        let key = match near.join_key {
            KeyMatch::Other => " Its join key differs from that of this node.",
            KeyMatch::Same => " It has the join key of this node.",
            KeyMatch::None => "",
        };
        format!("{name} belongs to the cluster “{cluster}” with {with}.{key}")
    });
    let evidence: Vec<_> = belongs.collect();
    let alone = facts.views.nodes.len() < 2;
    if let Some(near) = nearby.iter().find(|near| near.join_key == KeyMatch::Other) {
        return CheckView::new(kind, Verdict::Warn, "A node nearby has another join key")
            .with_evidence(evidence)
            .with_fix(with_another_key((alone, near.members < 2)));
    }
    if !alone {
        let title = "Nodes of other clusters are nearby, and are not connected";
        return CheckView::new(kind, Verdict::Ok, title).with_evidence(evidence);
    }
    CheckView::new(kind, Verdict::Warn, "Nodes nearby belong to other clusters")
        .with_evidence(evidence)
        .with_fix("Request to join one of them: `covey node ask NAME`, or the page Computers.")
}

/// Returns the fix for a node with another join key, by whether this node and the other one are the
/// only members of their clusters: no other node can join a cluster.
fn with_another_key(alone: (bool, bool)) -> &'static str {
    match alone {
        (true, _) => {
            "Give both the same join key and start them again, or let this node in by hand: \
             `covey node ask NAME` here, and accept there."
        }
        (false, true) => {
            "Give both the same join key and start them again, or let the other one in by hand: \
             `covey node ask NAME` there, and accept here."
        }
        (false, false) => {
            "Both have other members, and clusters do not merge. To move a single node, on that node \
             `covey node leave` and `covey node ask NAME`, and accept in the other cluster."
        }
    }
}

/// Checks for nodes with another version.
pub(super) fn versions(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Version;
    let ours = &facts.views.status.version;
    let mut apart: Vec<_> = facts.evidence.other_versions.clone();
    let speaks = |failure| move |peer: &&covey_net::PeerCheck| peer.result == Err(failure);
    let unread = facts.evidence.peers.iter().filter(speaks(CheckFailure::Version));
    apart.extend(unread.map(|peer| peer.node));
    apart.sort_unstable();
    apart.dedup();
    let mut reported = BTreeMap::new();
    for peer in &facts.evidence.peers {
        if let Ok(answer) = &peer.result {
            reported.insert(peer.node, &answer.version);
        }
    }
    reported.extend(facts.views.pairing.nearby.iter().map(|near| (near.node, &near.version)));
    reported
        .extend(facts.views.nodes.iter().filter(|row| !row.this).map(|row| (row.id, &row.version)));
    let differs = reported.iter().filter(|(_, version)| !version.is_empty() && *version != &ours);
    let differing: Vec<_> = differs
        .map(|(node, version)| format!("{} has version {version}.", facts.name(*node)))
        .collect();
    let own = format!("This node has version {ours}.");
    if !apart.is_empty() {
        let unread =
            apart.iter().map(|node| format!("{} has an incompatible version.", facts.name(*node)));
        return CheckView::new(kind, Verdict::Fail, "A node has an incompatible version")
            .with_evidence(unread.chain(differing).chain([own]))
            .with_fix("Update Covey on the older of the two machines.");
    }
    if !differing.is_empty() {
        return CheckView::new(kind, Verdict::Warn, "Versions differ")
            .with_evidence(differing.into_iter().chain([own]))
            .with_fix("The versions are compatible; update the older nodes when convenient.");
    }
    if reported.is_empty() {
        return CheckView::new(kind, Verdict::Unknown, "No other version to compare")
            .with_evidence([own]);
    }
    CheckView::new(kind, Verdict::Ok, "All nodes have the same version").with_evidence([own])
}

/// Minimum clock difference for a warning: people compare times of several machines.
const CLOCK_WARN: Duration = Duration::from_secs(5);

/// Checks the clocks of other nodes against this machine's.
pub(super) fn clocks(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Clock;
    let fix = "Let the system set its clock from the network, on Linux by `sudo timedatectl \
               set-ntp true`.";
    let dated = facts.views.status.problems.iter().filter_map(|problem| {
        let node = problem.subject.node().filter(|_| problem.kind == ProblemKind::ClockAhead)?;
        let name = facts.name(node);
        Some(format!("Events of {name} are dated more than a minute ahead."))
    });
    let mut evidence: Vec<_> = dated.collect();
    let mut worst = if evidence.is_empty() { Verdict::Ok } else { Verdict::Fail };
    let mut asked = 0;
    let mut ahead = 0;
    let mut behind = 0;
    for peer in &facts.evidence.peers {
        let Ok(answer) = &peer.result else { continue };
        asked += 1;
        let off = Duration::from_millis(answer.clock_ms.unsigned_abs());
        if off <= CLOCK_WARN {
            continue;
        }
        if answer.clock_ms > 0 {
            ahead += 1;
        } else {
            behind += 1;
        }
        worst = worst.max(if off > Clock::MAX_AHEAD { Verdict::Fail } else { Verdict::Warn });
        let way = if answer.clock_ms > 0 { "ahead of" } else { "behind" };
        let name = facts.name(peer.node);
        evidence.push(format!("The clock of {name} is {} {way} this one.", span(off)));
    }
    if evidence.is_empty() {
        return match asked {
            0 => CheckView::new(kind, Verdict::Unknown, "There is no clock to compare with")
                .with_evidence(["No other node answers.".to_owned()]),
            more => CheckView::new(kind, Verdict::Ok, "The clocks agree").with_evidence([format!(
                "{more} {} within {} of this one.",
                if more == 1 { "clock is" } else { "clocks are" },
                span(CLOCK_WARN)
            )]),
        };
    }
    // If at least two other clocks deviate in the same direction, the local clock is probably
    // wrong.
    let alone = asked > 1 && (ahead == asked || behind == asked);
    let title = if alone { "The clock of this machine is wrong" } else { "Clocks differ" };
    CheckView::new(kind, worst, title).with_evidence(evidence).with_fix(fix)
}

/// Checks for another machine with this node's identity.
pub(super) fn identity(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Identity;
    let Some(duplicate) = &facts.evidence.duplicate else {
        let heard = facts.evidence.multicast.iter().flatten().any(|check| check.received);
        if !heard {
            let title = "A copy of this node's identity would not be noticed";
            return CheckView::new(kind, Verdict::Unknown, title).with_evidence([
                "Copies are noticed by multicast, which does not pass.".to_owned(),
            ]);
        }
        return CheckView::new(kind, Verdict::Ok, "No other machine has this node's identity");
    };
    let up = span(Duration::from_millis(duplicate.up_ms));
    CheckView::new(kind, Verdict::Fail, "Another machine has this node's identity")
        .with_evidence([format!(
            "The machine at {} proved that it holds this node's key; it had been running for {up}.",
            duplicate.address
        )])
        .with_fix(
            "The data folder was copied. Stop Covey there, delete the file `identity` in its data \
             folder, and start it again: it becomes a node of its own.",
        )
}

fn span(time: Duration) -> String {
    let s = time.as_secs();
    match s {
        0..=119 => format!("{s} s"),
        120..=7_199 => format!("{} min", s / 60),
        _ => format!("{} h", s / 3_600),
    }
}
