//! Signing and verification of jobs.
//!
//! A job runs an arbitrary command, and a dishonest Raft leader could forge any log entry. A node
//! therefore runs a job only if its submitter has signed it. The signature is stored with the job,
//! so it can still be checked when a schedule or a workflow starts the job much later.

use covey_types::{certificate::NodeSignature, ids::ClusterId, job::JobSpec, time::Wall};
use ed25519_dalek::{Signature, Signer as _, SigningKey, VerifyingKey};

use super::{Proposal, ProposalId};
use crate::{
    schedules::ScheduleCommand,
    tasks::{JobSignature, JobTerms, NewTask, Task, TaskCommand},
    workflows::{WorkflowCommand, is_filled_from},
};

/// Circumstances of a proposal that make the signatures of its jobs unique.
#[derive(Clone, Copy, Debug)]
pub struct SigningContext {
    pub cluster: ClusterId,
    /// Time of the proposal, by the clock of the proposing node.
    pub at: Wall,
    pub id: ProposalId,
}

/// Bits of a nonce that are left for a job's position within its proposal. That allows for a
/// million jobs, more than fit into a proposal.
const POSITION_BITS: u32 = 20;

impl Proposal {
    /// Signs the jobs that the proposal submits, with the identity of the proposing node.
    pub fn sign_jobs(&mut self, context: SigningContext, identity: &SigningKey) {
        let SigningContext { cluster, at, id } = context;

        // Each job gets a unique nonce, made of the process id, the proposal number and its
        // position.
        let mut nonce = id.process.wrapping_add(id.number << POSITION_BITS);
        for (task, terms) in self.submitted_tasks() {
            nonce = nonce.wrapping_add(1);
            let terms = JobTerms { at, nonce, ..terms };
            task.signature = sign_job(cluster, task, terms, identity).map(Box::new);
        }
    }

    /// Returns the tasks that the proposal submits, now or later. Each comes with the *terms* to
    /// sign: the limits on using the signature, such as how often the job may start.
    fn submitted_tasks(&mut self) -> Vec<(&mut NewTask, JobTerms)> {
        match self {
            Self::Tasks(TaskCommand::Submit(tasks)) => {
                let mut submitted = Vec::new();
                for task in tasks {
                    let terms = JobTerms { max_starts: Some(task.attempts), ..JobTerms::default() };
                    submitted.push((task, terms));
                }

                submitted
            }
            Self::Schedules(
                ScheduleCommand::Add { plan, .. } | ScheduleCommand::Change { plan, .. },
            ) => vec![(&mut plan.task, JobTerms::default())],
            Self::Workflows(WorkflowCommand::Start { name, plan }) => plan.templates(name),
            // Nothing to sign. `MergeOverlay` does carry jobs, but they were signed when first
            // submitted.
            Self::Tasks(_)
            | Self::Schedules(_)
            | Self::Workflows(_)
            | Self::Coordination(_)
            | Self::Settings(_)
            | Self::Quota(_)
            | Self::Names(_)
            | Self::ResetRate(_)
            | Self::Market(_)
            | Self::Sessions(_)
            | Self::Questions(_) => Vec::new(),
        }
    }
}

impl Task {
    /// Returns the terms under which the submitter signed this job for `cluster`; `None` if the job
    /// is unsigned, altered, or submitted in the name of a node other than its signer.
    #[must_use]
    pub fn verified_terms(&self, cluster: ClusterId) -> Option<&JobTerms> {
        let JobSignature { terms, signature, template } = self.spec.signature.as_deref()?;
        let spec = self.spec.payload.job()?;
        if !self.spec.queue.job()?.is_from(self.by) {
            return None;
        }

        // A step of a workflow is signed as a template, before its placeholders can be filled in.
        let signed_spec = template.as_ref().unwrap_or(&self.spec.payload).job()?;
        let digest = digest(cluster, &self.spec, signed_spec, terms)?;

        // The id of a node is its public key.
        let key = VerifyingKey::from_bytes(&self.by.0).ok()?;
        key.verify_strict(&digest, &Signature::from_bytes(&signature.0))
            .ok()?;

        if !is_filled_from(spec, signed_spec, terms) {
            return None;
        }
        Some(terms)
    }
}

/// Signs a task under `terms`; `None` if the task is not a job.
fn sign_job(
    cluster: ClusterId,
    task: &NewTask,
    terms: JobTerms,
    identity: &SigningKey,
) -> Option<JobSignature> {
    let spec = task.payload.job()?;
    let digest = digest(cluster, task, spec, &terms)?;
    let signature = NodeSignature(identity.sign(&digest).to_bytes());

    Some(JobSignature { terms, signature, template: None })
}

/// Returns the hash that a submitter signs. It covers everything that decides what runs, and where.
///
/// A scheduled job's signature must stay valid after Covey is upgraded. We therefore hash JSON, in
/// which a newly added field can be left out as long as it has its default value.
fn digest(
    cluster: ClusterId,
    task: &NewTask,
    spec: &JobSpec,
    terms: &JobTerms,
) -> Option<[u8; 32]> {
    // The pattern names every field, so that a new one is not left unsigned by accident.
    let NewTask {
        queue,
        timeout_ms,
        attempts,
        session,
        payload: _,
        priority: _,
        ttl_ms: _,
        key: _,
        pay: _,
        trace: _,
        map: _,
        signature: _,
    } = task;

    let fields = (cluster.0, queue.to_string(), spec, timeout_ms, attempts, session, terms);
    let json = serde_json::to_vec(&fields).ok()?;
    Some(blake3::derive_key("covey 1 job of a submitter", &json))
}
