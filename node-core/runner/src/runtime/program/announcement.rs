//! What a program announces in its response to `initialize`: its concurrency, its methods, and
//! whether it is incremental.
//!
//! All are optional, and a program may answer with anything. A mistake in the announcement
//! therefore goes to the agent's log, and does not fail the start.

use std::num::NonZeroU32;

use covey_types::agent::{LogStream, MethodDescription, is_reserved};
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::{
    log::InstanceLog,
    runtime::{instance::Instance, mailbox::Mailbox},
};

/// Maximum size in bytes: room for hundreds of methods, which still fit in a message to a node.
const MAX_LEN: usize = 256 << 10;

#[derive(Deserialize)]
struct Announcement {
    concurrency: Option<NonZeroU32>,
    methods: Option<Vec<AnnouncedMethod>>,
}

/// Read by itself, because a mistake elsewhere must not change how the state is saved.
#[derive(Deserialize)]
struct AnnouncedProtocol {
    incremental: bool,
}

#[derive(Deserialize)]
struct AnnouncedMethod {
    name: String,
    description: Option<String>,
    params: Option<Box<RawValue>>,
}

/// Passes the announcement in the `result` of `initialize` to the mailbox.
pub(super) fn apply(result: &[u8], instance: &Instance, mailbox: &Mailbox, log: &InstanceLog) {
    if !result.starts_with(b"{") {
        return;
    }

    if let Ok(AnnouncedProtocol { incremental: true }) = serde_json::from_slice(result) {
        mailbox.mark_incremental();
    }

    // The default value of a parameter may be a secret.
    let announcement: Announcement = match serde_json::from_slice(&log.masked_announcement(result))
    {
        Ok(announcement) => announcement,
        Err(error) => {
            log.write(LogStream::Host, format!("the result of `initialize` is ignored: {error}"));
            return;
        }
    };

    let methods = if result.len() > MAX_LEN {
        let text = format!("its methods are not listed: they take more than {MAX_LEN} bytes");
        log.write(LogStream::Host, text);
        Vec::new()
    } else {
        describe(announcement.methods.unwrap_or_default())
    };

    mailbox.announce(&instance.limits, announcement.concurrency.map(NonZeroU32::get), methods);
}

/// Describes the methods that callers may use.
fn describe(methods: Vec<AnnouncedMethod>) -> Vec<MethodDescription> {
    methods
        .into_iter()
        .filter(|method| !is_reserved(&method.name))
        .map(|method| MethodDescription {
            name: method.name,
            description: method.description.unwrap_or_default(),
            params: method
                .params
                .map(|schema| schema.get().to_owned())
                .unwrap_or_default(),
        })
        .collect()
}
