//! Nodes that may run a job.

use covey_cluster_logic::tasks::NewTask;
use covey_types::{
    agent::{Confinement, ProgramPolicy},
    job::JobSpec,
};

use super::TestNode;
use crate::node::Command;

#[test]
fn windows_node_is_a_candidate_for_jobs() {
    let mut node = TestNode::start();
    let spec = JobSpec { command: vec!["true".to_owned()], ..JobSpec::default() };
    let queue = NewTask::job(&spec, node.node.id()).unwrap().queue;
    assert_eq!(node.node.task_candidates(&queue).len(), 1);

    node.node.machine.os = "windows".to_owned();
    node.command(Command::SetPrograms { programs: ProgramPolicy::Cluster });

    assert_eq!(node.node.task_candidates(&queue).len(), 1);
}

#[test]
fn confined_job_waits_for_a_node_that_can_confine() {
    let mut node = TestNode::start();
    let spec = JobSpec { confinement: Some(Confinement::default()), ..JobSpec::default() };
    let queue = NewTask::job(&spec, node.node.id()).unwrap().queue;
    assert_eq!(queue.to_string().parse(), Ok(queue.clone()));
    assert!(node.node.task_candidates(&queue).is_empty());

    node.node.machine.can_confine = true;
    node.command(Command::SetPrograms { programs: ProgramPolicy::Confined });

    assert_eq!(node.node.task_candidates(&queue).len(), 1);
}
