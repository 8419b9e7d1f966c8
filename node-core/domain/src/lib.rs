//! Extension for the user's own domain: obtains its wildcard certificate, and checks its DNS record.
//!
//! # Not here
//!
//! - Which node makes the next attempt, and the shared results: `covey_node_logic`.
//! - The exchange with the certificate authority and the DNS provider: [`covey_acme`].
//! - Serving the names and the certificate: the gateway of [`covey_node`].

mod commands;
mod doctor;
mod record;
mod renewal;
#[cfg(test)]
mod tests;

use covey_node::{
    NodeHandle,
    base::{Base, requests::AskError},
    control::{Extension, ExtensionState},
    domain::DomainMonitor,
    observe::doctor::CheckView,
};
use covey_node_logic::Node;
use futures::future::BoxFuture;

pub use self::{
    commands::*,
    record::{DomainCheck, RecordState},
};
use self::{record::RecordMonitor, renewal::DomainRenewal};

/// Commands and background tasks of the domain.
pub const EXTENSION: Extension = Extension { commands: COMMANDS, start, routes: None };

/// Handles of the two background tasks.
#[derive(Debug)]
struct Tasks {
    renewal: DomainRenewal,
    record: RecordMonitor,
}

fn start(base: &Base, node: &NodeHandle) -> ExtensionState {
    let renewal = renewal::start(base);
    let record = record::start(base);

    node.set_domain_monitor(Box::new(Tasks { renewal, record: record.clone() }));
    Box::new(record)
}

impl DomainMonitor for Tasks {
    fn update(&self, node: &Node) {
        self.renewal.update(node);
        self.record.update(node);
    }

    fn doctor_check(&self) -> BoxFuture<'_, Result<Option<CheckView>, AskError>> {
        Box::pin(doctor::check(&self.record))
    }
}
