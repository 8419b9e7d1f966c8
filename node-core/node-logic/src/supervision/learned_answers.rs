//! Kinds of answer that the probes of an agent got when it worked.
//!
//! The host publishes them as a shared value. An instance that is broken from its start, as after
//! an update or a takeover, thus counts as down rather than as not checked.
//!
//! The value also lists the routes of reverse proxies that have worked, with their URL as the name
//! of the target. If a concurrent write drops an entry, its writer adds it again.

use std::sync::Arc;

use covey_types::{
    agent::{
        AgentPhase, AgentSpec,
        probe::{AnswerKind, LearnedAnswer, ProbeTarget},
    },
    ids::Name,
};

use crate::{
    gossip::GossipState,
    outbox::Outbox,
    records::{ProxyRoute, SharedKey, SharedValue},
    supervision::{HostedAgent, desired_state},
};

/// Returns the learned answers of an agent or a replica.
pub(crate) fn learned_answers<'a>(gossip: &'a GossipState, name: &Name) -> &'a [LearnedAnswer] {
    match gossip.shared().get(&SharedKey::LearnedAnswers(name.clone())) {
        Some(SharedValue::LearnedAnswers(answers)) => answers.as_slice(),
        _ => &[],
    }
}

/// Returns `true` if `route` has led to the agent before, on any computer.
pub(crate) fn has_route_worked(gossip: &GossipState, spec: &AgentSpec, route: &ProxyRoute) -> bool {
    spec.instances()
        .any(|name| learned_answers(gossip, &name).contains(&route_answer(route)))
}

/// Publishes that `route` has led to the agent.
pub(crate) fn learn_route(
    gossip: &GossipState,
    spec: &AgentSpec,
    route: &ProxyRoute,
    out: &mut Outbox,
) {
    let Some(name) = spec.instances().next() else { return };

    let mut answers = learned_answers(gossip, &name).to_vec();
    answers.push(route_answer(route));
    answers.sort();
    answers.dedup();
    out.write_shared(
        SharedKey::LearnedAnswers(name),
        SharedValue::LearnedAnswers(Arc::new(answers)),
    );
}

fn route_answer(route: &ProxyRoute) -> LearnedAnswer {
    let target = ProbeTarget { name: route.url(), port: None };
    LearnedAnswer { target, path: None, kind: AnswerKind::Page }
}

/// Publishes the answers that a running instance has learned, if they have changed.
pub(super) fn record(hosted: &HostedAgent, gossip: &GossipState, out: &mut Outbox) {
    let (name, probes) = (&hosted.spec.name, &hosted.status.probes);
    let known = learned_answers(gossip, name);
    if hosted.status.phase != AgentPhase::Running || (probes.is_empty() && known.is_empty()) {
        return;
    }
    let Some(desired) = desired_state(gossip, name) else {
        return;
    };

    // A stopped service has no probes, and keeps its answers. Switching a probe off forgets them.
    let mut answers = known.to_vec();
    answers.retain(|answer| {
        let target = &answer.target.name;
        if probes.iter().any(|probe| probe.target.name == *target) {
            return false;
        }

        let plans = desired.spec.probe_plans(&desired.spec.probes);
        let is_route = target.contains("://");
        plans.contains_key(target) || (is_route && !plans.is_empty())
    });
    answers.extend(probes.iter().filter_map(|probe| {
        Some(LearnedAnswer {
            target: probe.target.clone(),
            path: probe.path.clone(),
            kind: probe.expected?,
        })
    }));
    answers.sort();

    if answers != known {
        out.write_shared(
            SharedKey::LearnedAnswers(name.clone()),
            SharedValue::LearnedAnswers(Arc::new(answers)),
        );
    }
}
