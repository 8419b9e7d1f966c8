//! Identities of running programs, and the access tokens that prove them.
//!
//! The program of an agent or a job gets a random token in its environment. When it calls the
//! node's control interface, the node looks the token up to learn which program is asking. Tokens
//! exist only in memory, and become invalid when their program ends.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use covey_types::{NodeId, agent::Confinement, job::JobSpec, secret::SecretName};
use parking_lot::Mutex;

use crate::node_api::AgentIdentity;

/// Identity of a program that runs on this node.
#[derive(Clone, Debug)]
pub enum ProgramIdentity {
    Agent(AgentIdentity),
    Job(Arc<JobIdentity>),
}

/// Identity of one attempt of a job, with the rights that the job may pass on.
#[derive(Debug)]
pub struct JobIdentity {
    /// Number of the job.
    pub id: u64,
    /// Node that submitted the job.
    pub submitter: NodeId,
    /// Nodes that submitted the jobs from which this job descends.
    pub ancestors: BTreeSet<NodeId>,
    /// Secrets that the program gets as environment variables; the output masks them.
    pub secrets: Vec<SecretName>,
    /// Restriction of the job to its own and its declared folders; `None` if it is unconfined.
    pub confinement: Option<Confinement>,
    /// Numbers of the jobs that this job has submitted.
    children: Mutex<BTreeSet<u64>>,
    has_ended: AtomicBool,
}

impl JobIdentity {
    /// Environment variable with the [`Self::ancestors`], separated by commas. A variable is signed
    /// with the job, and passes through nodes that would refuse an unknown field.
    pub const ANCESTORS_VARIABLE: &str = "COVEY_JOB_ANCESTORS";

    /// Creates the identity of a job that is about to run.
    #[must_use]
    pub fn new(id: u64, submitter: NodeId, spec: &JobSpec) -> Self {
        let ancestors = spec.env.get(Self::ANCESTORS_VARIABLE).map_or("", String::as_str);
        Self {
            id,
            submitter,
            ancestors: ancestors.split(',').filter_map(|node| node.parse().ok()).collect(),
            secrets: spec.secrets.clone(),
            confinement: spec.confinement.clone(),
            children: Mutex::default(),
            has_ended: AtomicBool::new(false),
        }
    }

    /// Returns the submitters of this job and of its ancestors.
    #[must_use]
    pub fn submitters(&self) -> BTreeSet<NodeId> {
        self.ancestors.iter().copied().chain([self.submitter]).collect()
    }

    /// Records that this job has submitted `jobs`.
    pub fn add_children(&self, jobs: &[u64]) {
        self.children.lock().extend(jobs);
    }

    /// Returns `true` if this job has submitted `job`.
    #[must_use]
    pub fn has_child(&self, job: u64) -> bool {
        self.children.lock().contains(&job)
    }

    /// Returns `true` once the job's token is invalid. A connection that the job has opened may
    /// outlast the job, so a check of the token at the time of connecting is not enough.
    #[must_use]
    pub fn has_ended(&self) -> bool {
        self.has_ended.load(Ordering::Acquire)
    }
}

pub(crate) use tokens::{ProgramToken, ProgramTokens};

mod tokens {
    use std::{
        collections::BTreeMap,
        io,
        sync::{Arc, atomic::Ordering},
    };

    use covey_os::entropy;
    use covey_types::ids::hex;
    use parking_lot::Mutex;

    use super::ProgramIdentity;

    /// Identities of the running programs; cheap to clone.
    ///
    /// The keys are hashes of the tokens, so the duration of a lookup reveals no token.
    #[derive(Clone, Debug, Default)]
    pub(crate) struct ProgramTokens(Arc<Mutex<BTreeMap<[u8; 32], ProgramIdentity>>>);

    /// Access token of a program. Dropping it makes the token invalid.
    pub(crate) struct ProgramToken {
        text: String,
        tokens: ProgramTokens,
    }

    impl ProgramTokens {
        /// Creates a random token for `program`.
        pub(crate) fn issue(&self, program: ProgramIdentity) -> io::Result<ProgramToken> {
            let text = hex(&entropy::bytes::<32>().map_err(io::Error::other)?);
            self.0.lock().insert(key_of(&text), program);
            Ok(ProgramToken { text, tokens: self.clone() })
        }

        /// Returns the program that holds `token`.
        pub(crate) fn owner(&self, token: &str) -> Option<ProgramIdentity> {
            self.0.lock().get(&key_of(token)).cloned()
        }
    }

    impl ProgramToken {
        /// Returns the token as 64 hexadecimal digits.
        pub(crate) fn reveal(&self) -> &str {
            &self.text
        }
    }

    impl Drop for ProgramToken {
        fn drop(&mut self) {
            let owner = self.tokens.0.lock().remove(&key_of(&self.text));
            if let Some(ProgramIdentity::Job(job)) = owner {
                job.has_ended.store(true, Ordering::Release);
            }
        }
    }

    fn key_of(token: &str) -> [u8; 32] {
        blake3::hash(token.as_bytes()).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_is_valid_until_its_program_ends() {
        let tokens = ProgramTokens::default();
        let job = Arc::new(JobIdentity::new(17, NodeId([1; 32]), &JobSpec::default()));
        let token = tokens.issue(ProgramIdentity::Job(Arc::clone(&job))).unwrap();
        let text = token.reveal().to_owned();
        assert!(tokens.owner(&text).is_some() && !job.has_ended());
        assert!(tokens.owner("").is_none());

        drop(token);

        assert!(tokens.owner(&text).is_none() && job.has_ended());
    }
}
