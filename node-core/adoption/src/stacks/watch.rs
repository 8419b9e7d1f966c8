//! Background tasks that clean up after the hand-overs of stacks between Compose and Covey.
//!
//! They finish interrupted operations, and remove *parked* containers: the stopped copies of
//! Compose's containers that an adoption leaves. They also report *foreign* containers, which use
//! the files of a stack without belonging to Covey.

use std::{sync::Arc, time::Duration};

use covey_node::base::{Base, ticks::Ticks};
use covey_node_logic::{
    Node,
    problems::{ProblemKind, ProblemView, Remedy},
};
use covey_runner::{ComposeEngine, WriterScope};
use covey_types::{Name, NodeId, agent::AgentSpec, alert::Subject};
use futures::future::join_all;
use tokio::time::{Instant, sleep};

use super::{StackStep, Stacks};

/// Interval between attempts at an unfinished operation, whose stack may be down meanwhile.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// Interval of the removal of parked containers, which are kept for a week.
const EXPIRY_INTERVAL: Duration = Duration::from_hours(1);
/// Shortest time between two searches for foreign containers.
const SEARCH_INTERVAL: Duration = Duration::from_secs(2);

/// Finishes interrupted operations and removes expired containers, until the node stops.
pub(super) async fn journal(base: Base, stacks: Stacks) {
    let mut ticks = Ticks::new(RETRY_INTERVAL, &base.inputs);
    let mut next_expiry = Instant::now();

    while ticks.next().await {
        // Wait to hear from the other members, because only they know whether a stack was taken
        // over while this computer was off.
        let names = stacks.journal.names().await;
        while !names.is_empty() && matches!(base.requests.read(Node::is_settled).await, Ok(false)) {
            sleep(SEARCH_INTERVAL).await;
        }

        let mut recoveries = Vec::new();
        for name in names {
            // The claim fails if a task is still working on this entry.
            if let Some(operation) = stacks.claim(&name, StackStep::Undoing) {
                // We took no steps ourselves, so there is no error to pass on.
                recoveries.push(operation.finish(Ok(())));
            }
        }

        // The results are ignored, because each failure is already listed as a problem.
        tokio::select! {
            _ = join_all(recoveries) => {}
            () = base.inputs.closed() => return,
        }
        stacks.set_recovered();

        if Instant::now() >= next_expiry {
            next_expiry = Instant::now() + EXPIRY_INTERVAL;
            if let Ok(engine) = ComposeEngine::find().await
                && let Err(error) = engine.remove_expired().await
            {
                tracing::warn!(%error, "a parked container is kept");
            }
        }
    }
}

/// Reports foreign containers that use a stack's original folders while the stack is stopped or
/// runs on another computer, until the node stops. A stack that runs here needs no such search,
/// because its health status already reports them.
pub(super) async fn foreign_containers(base: Base, stacks: Stacks) {
    let me = base.id;
    let mut ticks = Ticks::new(SEARCH_INTERVAL, &base.inputs);
    while ticks.next().await {
        let Ok(specs) = base.requests.read(move |node| absent_stacks(node, me)).await else {
            return;
        };

        if specs.is_empty() {
            stacks.set_foreign_containers(Vec::new());
            continue;
        }
        let Ok(engine) = ComposeEngine::find().await else {
            continue;
        };

        let search = async {
            let mut problems = Vec::new();
            for spec in &specs {
                let writer = Box::pin(covey_runner::other_writer(spec, WriterScope::Home)).await;
                if let Some(writer) = writer {
                    problems.push(problem(spec, &writer));
                } else if Box::pin(is_started_by_hand(&base, &engine, &spec.name)).await {
                    problems.push(unsupervised_problem(&spec.name));
                }
            }
            stacks.set_foreign_containers(problems);
        };

        // Search again only after a container has started or gone, or after some seconds.
        tokio::select! {
            _ = futures::future::join(engine.next_event(), search) => {}
            () = base.inputs.closed() => return,
        }
    }
}

/// Returns the stacks that have their original folders on this node (their *home*), but that do
/// not run here at the moment.
fn absent_stacks(node: &Node, me: NodeId) -> Vec<Arc<AgentSpec>> {
    let mut absent = Vec::new();
    for spec in node.specs() {
        let is_home = spec.compose_project().is_some_and(|project| project.home == Some(me));
        if !is_home {
            continue;
        }

        let Some(agent) = node.agent(&spec.name) else { continue };
        let runs_here = agent.should_run && agent.node == Some(me);
        if !runs_here {
            absent.push(Arc::clone(spec));
        }
    }

    absent
}

/// Returns `true` if a person has started the containers that a stopped stack has retained.
async fn is_started_by_hand(base: &Base, engine: &ComposeEngine, stack: &Name) -> bool {
    // The second check rules out that Covey has started them meanwhile.
    let is_retained = || base.host.retained_stacks().contains(stack);
    is_retained()
        && engine.count_own(stack).await.is_ok_and(|(running, _)| running > 0)
        && is_retained()
}

fn unsupervised_problem(stack: &Name) -> ProblemView {
    let text = format!("The containers of {stack} were started outside of Covey");
    ProblemView::new(ProblemKind::ForeignContainer, Subject::Agent(stack.clone()), text)
        .detail(format!("Covey doesn't protect or restart them until you start {stack} in Covey."))
        .remedy(Remedy::resume_agent(stack))
}

/// Returns the problem that reports a foreign container, which `writer` describes.
fn problem(spec: &AgentSpec, writer: &str) -> ProblemView {
    let name = &spec.name;
    let text = format!("A container outside of Covey uses the files of {name}");
    let detail =
        format!("Covey neither starts {name} here nor writes to its folders, because {writer}.");

    ProblemView::new(ProblemKind::ForeignContainer, Subject::Agent(name.clone()), text)
        .detail(detail)
}
