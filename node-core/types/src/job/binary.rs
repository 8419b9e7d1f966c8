//! Encoding of specifications and results in the Raft log, for `#[serde(with = "…")]`.
//!
//! The JSON form of these types omits empty fields, and distinguishes text from bytes by the type
//! of the JSON value. The [wire format](crate::wire) is not self-describing, so the definitions
//! here write every field. The compiler checks that they list all fields.

use std::{collections::BTreeMap, sync::Arc};

use serde::{Deserialize, Serialize};

use super::{JobExit, JobOutput, JobResult, JobSpec};
use crate::{
    agent::{Confinement, blob},
    content::ContentId,
    ids::NodeId,
    secret::SecretName,
};

#[derive(Serialize, Deserialize)]
#[serde(remote = "JobSpec")]
struct BinarySpec {
    command: Vec<String>,
    env: BTreeMap<String, String>,
    secrets: Vec<SecretName>,
    send: Option<ContentId>,
    fetch: Vec<String>,
    stdin: Option<ContentId>,
    node: Option<NodeId>,
    needs: BTreeMap<String, String>,
    inputs: Vec<ContentId>,
    arguments: Option<ContentId>,
    timeout_ms: Option<u64>,
    #[serde(default)]
    confinement: Option<Confinement>,
    #[serde(default)]
    memory_mib: Option<u32>,
    #[serde(default)]
    cpu_percent: Option<u32>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "JobResult")]
struct BinaryResult {
    exit: JobExit,
    node: NodeId,
    took_ms: u64,
    #[serde(with = "BinaryOutput")]
    stdout: JobOutput,
    #[serde(with = "BinaryOutput")]
    stderr: JobOutput,
    out: Option<ContentId>,
    fetched: Option<ContentId>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "JobOutput")]
enum BinaryOutput {
    Text(String),
    Binary {
        #[serde(with = "blob")]
        base64: Arc<[u8]>,
    },
}

/// Encoding of a boxed [`JobSpec`].
pub mod spec {
    use serde::{Deserializer, Serializer};

    use super::{BinarySpec, JobSpec};

    /// Writes a specification.
    ///
    /// # Errors
    ///
    /// Errors of the serializer.
    pub fn serialize<S: Serializer>(spec: &JobSpec, serializer: S) -> Result<S::Ok, S::Error> {
        BinarySpec::serialize(spec, serializer)
    }

    /// Reads a specification.
    ///
    /// # Errors
    ///
    /// Errors of the deserializer.
    pub fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Box<JobSpec>, D::Error> {
        BinarySpec::deserialize(deserializer).map(Box::new)
    }
}

/// Encoding of a boxed [`JobResult`].
pub mod result {
    use serde::{Deserializer, Serializer};

    use super::{BinaryResult, JobResult};

    /// Writes a result.
    ///
    /// # Errors
    ///
    /// Errors of the serializer.
    pub fn serialize<S: Serializer>(result: &JobResult, serializer: S) -> Result<S::Ok, S::Error> {
        BinaryResult::serialize(result, serializer)
    }

    /// Reads a result.
    ///
    /// # Errors
    ///
    /// Errors of the deserializer.
    pub fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Box<JobResult>, D::Error> {
        BinaryResult::deserialize(deserializer).map(Box::new)
    }
}
