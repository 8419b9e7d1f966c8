//! Rights of programs that use the control interface with their own access token.
//!
//! A program is an agent or a job. People may use every command, whereas programs may use only
//! those that the table of commands opens to them. A job may submit further jobs, its children,
//! which never get secrets or paths that their parent lacks.

use covey_runner::{JobIdentity, ProgramIdentity};
use covey_types::{
    agent::{Isolation, ProgramPolicy},
    certificate::Role,
    event::{EventClass, EventType},
    job::JobSpec,
};
use serde_json::Map;

use super::{
    ApiError, ApiResult, CommandEntry, ConfirmationLevel, ErrorCode,
    caller::Caller,
    command::ProgramAccess,
    event::{AppendEvents, NewEvent, append},
};

/// Type of the event that records a refused change. Its body names the command.
const REFUSAL_EVENT: &str = "program.refused";

impl Caller {
    /// Checks that the caller may execute a command. If a program is refused a command that would
    /// have changed something, the attempt is recorded as an event.
    pub(crate) async fn check_command(&self, entry: &CommandEntry) -> ApiResult<()> {
        let is_permitted = match (&self.program, entry.programs) {
            (Some(ProgramIdentity::Job(job)), _) if job.has_ended() => {
                return Err(ErrorCode::Unauthorized.into());
            }
            // A caller that is not a program is a person, who may use every command.
            (None, _)
            | (Some(_), ProgramAccess::Programs)
            | (Some(ProgramIdentity::Agent(_)), ProgramAccess::Agents)
            | (Some(ProgramIdentity::Job(_)), ProgramAccess::Jobs) => true,
            (Some(_), ProgramAccess::People | ProgramAccess::Agents | ProgramAccess::Jobs) => false,
        };
        if is_permitted {
            return Ok(());
        }

        let command = entry.name;
        if entry.tier != ConfirmationLevel::Read {
            self.record_refusal(command).await;
        }

        let kind = if self.job().is_some() { "A job" } else { "An agent" };
        Err(refusal(format!("{kind} may not use the command {command}")))
    }

    /// Checks that the caller may read the command and the output of the job `id`, which may
    /// contain passwords. A program may read only the jobs that it has submitted.
    pub(crate) fn check_job_access(&self, id: u64) -> ApiResult<()> {
        let is_person = self.name().is_none();
        let is_parent = self.job().is_some_and(|job| job.has_child(id));
        if is_person || is_parent {
            return Ok(());
        }

        Err(refusal(format!("The program has not started job {id}")))
    }

    /// If the caller is a job, checks that it may still submit child jobs.
    ///
    /// This node submits the children in its own name, so they run with this node's rights. Without
    /// the check, a job from another computer could keep starting jobs after that computer has lost
    /// its role, or after this node has stopped accepting its jobs. The same holds for every
    /// computer that submitted an ancestor of the job.
    pub(crate) async fn check_submitter(&self) -> ApiResult<()> {
        let Some(job) = self.job() else { return Ok(()) };
        let views = self.view_now().await?;

        let policy = views.nodes.iter().find(|node| node.this).map(|node| node.programs);

        for id in job.submitters() {
            let submitter = views.nodes.iter().find(|node| node.id == id);
            let Some(submitter) = submitter.filter(|node| node.role == Role::Admin) else {
                let reason = "The computer that started this job may no longer run jobs";
                return Err(refusal(reason.to_owned()));
            };

            if !submitter.this && !policy.is_some_and(|policy| accepts_foreign(policy, job)) {
                let reason = "This computer no longer accepts such jobs of other computers";
                return Err(refusal(reason.to_owned()));
            }
        }
        Ok(())
    }

    /// Validates a job that the caller submits, and limits it to the rights of the caller.
    pub(super) fn restrict_job(&self, spec: JobSpec) -> ApiResult<JobSpec> {
        if let Err(error) = spec.check() {
            return Err(ErrorCode::BadArguments { reason: error.to_string() }.into());
        }

        let Some(parent) = self.job() else { return Ok(spec) };
        let mut spec = restrict_to_parent(parent, spec).map_err(refusal)?;

        // This node is left out, because it becomes the submitter of the child.
        let mut ancestors = parent.submitters();
        ancestors.remove(&self.messages().node());
        spec.env.remove(JobIdentity::ANCESTORS_VARIABLE);
        if !ancestors.is_empty() {
            let ids: Vec<String> = ancestors.iter().map(ToString::to_string).collect();
            spec.env
                .insert(JobIdentity::ANCESTORS_VARIABLE.to_owned(), ids.join(","));
        }
        Ok(spec)
    }

    async fn record_refusal(&self, command: &str) {
        let Ok(kind) = EventType::new(REFUSAL_EVENT) else {
            return;
        };
        let body = Map::from_iter([("command".to_owned(), command.into())]);
        let events = vec![NewEvent { kind, body, correlation: None, parent: None }];

        if let Err(error) = append(self, AppendEvents { events, class: EventClass::Local }).await {
            tracing::warn!(command, %error, "cannot record the refused command of a program");
        }
    }
}

/// Returns the error for a request that exceeds the rights of a program.
pub(crate) fn refusal(reason: String) -> ApiError {
    ErrorCode::ForbiddenToProgram { reason }.into()
}

/// Returns `true` if a node with `policy` runs `job` for another node.
fn accepts_foreign(policy: ProgramPolicy, job: &JobIdentity) -> bool {
    match policy {
        ProgramPolicy::Own => false,
        ProgramPolicy::Confined => {
            Isolation::from_confinement(job.confinement.as_ref()) == Isolation::Full
        }
        ProgramPolicy::Cluster => true,
    }
}

/// Limits `spec` to the rights of the job `parent`. The error names a right that `parent` lacks.
fn restrict_to_parent(parent: &JobIdentity, spec: JobSpec) -> Result<JobSpec, String> {
    if let Some(secret) = spec.secrets.iter().find(|secret| !parent.secrets.contains(secret)) {
        return Err(format!("A job passes on only its own secrets, and lacks {}", secret.as_str()));
    }

    let Some(parent_confinement) = &parent.confinement else {
        return Ok(spec);
    };

    // The child of a confined job is confined too, even if it does not ask for that.
    let confinement = spec.confinement.clone().unwrap_or_default();
    if let Some(path) = confinement.path_beyond(parent_confinement) {
        return Err(format!("A confined job passes on only its own paths, and lacks {path}"));
    }

    Ok(JobSpec { confinement: Some(confinement), ..spec })
}

#[cfg(test)]
mod tests {
    use covey_types::{NodeId, agent::Confinement};

    use super::*;

    #[test]
    fn foreign_job_starts_jobs_only_while_the_policy_accepts_it() {
        let policies = [ProgramPolicy::Own, ProgramPolicy::Confined, ProgramPolicy::Cluster];
        let verdicts = |confinement: Option<Confinement>| {
            let spec = JobSpec { confinement, ..JobSpec::default() };
            let job = JobIdentity::new(17, NodeId([1; 32]), &spec);
            policies.map(|policy| accepts_foreign(policy, &job))
        };
        let with_path = Confinement { read: vec!["/srv".to_owned()], write: Vec::new() };

        assert_eq!(verdicts(None), [false, false, true]);
        assert_eq!(verdicts(Some(with_path)), [false, false, true]);
        assert_eq!(verdicts(Some(Confinement::default())), [false, true, true]);
    }
}
