//! An admin's choices for the name of a service under the domain.

use covey_types::agent::DataSetId;
use serde::{Deserialize, Serialize};

/// Clients and port of `https://NAME.DOMAIN`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceAccess {
    /// `true` if clients outside the home network are admitted.
    pub is_on_internet: bool,
    /// Published port to which the name leads; `None` for the service's web port.
    pub port: Option<u16>,
}

/// Stored form of a [`ServiceAccess`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceAccessRecord {
    /// Data set of the agent. An admin who removes the agent may not delete this record, so the
    /// data set keeps a later agent of the same name from inheriting it.
    pub set: DataSetId,
    pub access: ServiceAccess,
}
