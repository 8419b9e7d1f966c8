//! The two calls from the node to `covey-domain`, the extension that obtains the certificate of the
//! user's domain and checks its DNS record.
//!
//! # Not here
//!
//! Serving the names and the certificate: `gateway` and `https`.

use std::fmt::Debug;

use covey_node_logic::Node;
use futures::future::BoxFuture;

use crate::{base::requests::AskError, observe::doctor::CheckView};

/// Looks after the certificate and the DNS record of the domain.
pub trait DomainMonitor: Debug + Send + Sync {
    /// Takes note of the node's state. The event loop calls this once a second, so it must not
    /// block.
    fn update(&self, node: &Node);

    /// Returns the doctor's check of the DNS record; `None` if it does not apply.
    fn doctor_check(&self) -> BoxFuture<'_, Result<Option<CheckView>, AskError>>;
}
