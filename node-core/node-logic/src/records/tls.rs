//! Certificate authority of a cluster, for HTTPS.

use covey_types::time::Wall;
use serde::{Deserialize, Serialize};

/// Public part of the certificate authority. Only admins have the private key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TlsAuthority {
    /// Random number that tells this authority from earlier ones.
    pub id: u64,
    /// Common name of the certificate, which devices show.
    pub name: String,
    /// Domains to which the name constraints of the certificate confine the authority.
    pub domains: Vec<String>,
    pub created: Wall,
    /// Self-signed X.509 certificate, in DER.
    pub certificate: Vec<u8>,
}
