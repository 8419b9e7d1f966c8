//! Model Context Protocol: its revisions, and the metadata of requests.
//!
//! A *revision* is a version of the protocol, named by its date. Nodes forward messages without
//! parsing them into typed structures, so supporting a new revision takes few changes. Values that
//! a node does not replace keep their JSON text, including the order of their keys.

pub mod headers;

use std::{collections::BTreeMap, mem};

use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};

/// Key-value pairs of a JSON object, which JSON calls *members*. The values are left unparsed.
pub type Members = BTreeMap<String, Box<RawValue>>;

/// Revisions with sessions, which a client opens by `initialize`; the newest first.
pub const SESSION_REVISIONS: [&str; 4] = ["2025-11-25", "2025-06-18", "2025-03-26", "2024-11-05"];
/// Revision without sessions: each request states its revision and the capabilities of its client.
pub const STATELESS_REVISION: &str = "2026-07-28";

/// Maximum number of pages that are read of a paginated list. A page usually has 50 entries or
/// more.
pub const MAX_PAGES: usize = 100;

/// Key under which a request's parameters hold its metadata.
pub const META: &str = "_meta";
/// Metadata key for the request's revision.
pub const REVISION: &str = "io.modelcontextprotocol/protocolVersion";
/// Metadata key for the client's capabilities.
pub const CAPABILITIES: &str = "io.modelcontextprotocol/clientCapabilities";

/// Prefix of the metadata keys of the stateless revision, which must not be sent to a server with
/// sessions.
const STATELESS_KEY_PREFIX: &str = "io.modelcontextprotocol/";
/// Metadata key for the token that ties progress notifications to their request.
const PROGRESS_TOKEN: &str = "progressToken";

/// Whether a revision of the protocol uses sessions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum McpLifecycle {
    /// One of [`SESSION_REVISIONS`].
    #[default]
    Session,
    /// [`STATELESS_REVISION`].
    Stateless,
}

/// Returns the revision to use in a session with a client that requests `revision`.
///
/// An unknown revision is answered with the newest one. Later revisions add members to messages,
/// and older clients ignore those members.
#[must_use]
pub fn negotiate(revision: &str) -> &'static str {
    let [newest, ..] = SESSION_REVISIONS;
    SESSION_REVISIONS
        .into_iter()
        .find(|supported| *supported == revision)
        .unwrap_or(newest)
}

/// Encodes a value as JSON.
///
/// # Panics
///
/// Panics if the value contains a map whose keys are not strings.
#[must_use]
#[expect(clippy::expect_used, reason = "messages consist of texts, numbers, lists and objects")]
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Box<RawValue> {
    to_raw_value(value).expect("the value is expressible in JSON")
}

/// Returns a JSON object with these members.
#[must_use]
pub fn object<const N: usize>(members: [(&str, Box<RawValue>); N]) -> Box<RawValue> {
    let entries = members.into_iter().map(|(name, value)| (name.to_owned(), value));
    encode(&entries.collect::<Members>())
}

/// Parses the metadata of a request.
///
/// # Errors
///
/// Fails if the metadata is not a JSON object.
pub fn meta(params: &Members) -> serde_json::Result<Members> {
    match params.get(META) {
        Some(meta) => serde_json::from_str(meta.get()),
        None => Ok(Members::new()),
    }
}

/// Adapts the parameters of a request to a server with this `lifecycle`. Returns the new parameters
/// as JSON, and the client's progress token.
///
/// `id` replaces that token in the request, because several clients may use the same token.
///
/// # Errors
///
/// Fails if the parameters or their metadata are not a JSON object.
pub fn for_server(
    params: &[u8],
    lifecycle: McpLifecycle,
    id: u64,
) -> serde_json::Result<(String, Option<Box<RawValue>>)> {
    let mut params: Members = if params.is_empty() {
        Members::new()
    } else {
        serde_json::from_slice(params)?
    };
    let mut meta = meta(&params)?;

    let client_token = meta
        .get_mut(PROGRESS_TOKEN)
        .map(|token| mem::replace(token, encode(&id)));

    match lifecycle {
        McpLifecycle::Session => meta.retain(|key, _| !key.starts_with(STATELESS_KEY_PREFIX)),
        McpLifecycle::Stateless => {
            meta.insert(REVISION.to_owned(), encode(STATELESS_REVISION));
            meta.entry(CAPABILITIES.to_owned())
                .or_insert_with(|| encode(&Members::new()));
        }
    }

    if meta.is_empty() {
        params.remove(META);
    } else {
        params.insert(META.to_owned(), encode(&meta));
    }

    Ok((serde_json::to_string(&params)?, client_token))
}

/// Splits a progress notification into the id that [`for_server`] substituted for the progress
/// token, and the remaining parameters.
#[must_use]
pub fn parse_progress(params: &[u8]) -> Option<(u64, Members)> {
    let mut params: Members = serde_json::from_slice(params).ok()?;
    let token = params.remove(PROGRESS_TOKEN)?;
    let id = token.get().parse().ok()?;
    Some((id, params))
}

/// Returns the parameters of a notification with the progress token of the client.
#[must_use]
pub fn with_token(mut params: Members, token: &RawValue) -> String {
    params.insert(PROGRESS_TOKEN.to_owned(), token.to_owned());
    encode(&params).get().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_gets_the_revision_that_it_requests_or_the_newest() {
        for revision in ["2024-11-05", "2025-03-26", "2025-06-18", "2025-11-25"] {
            assert_eq!(negotiate(revision), revision);
        }
        assert_eq!(negotiate("2024-10-07"), "2025-11-25");
        assert_eq!(negotiate(STATELESS_REVISION), "2025-11-25", "it has no sessions");
    }

    #[test]
    fn progress_token_is_unique_for_the_server_and_unchanged_for_the_client() {
        let params = br#"{"name":"a","_meta":{"progressToken":"x","trace":1}}"#;

        let (server_params, token) = for_server(params, McpLifecycle::Session, 7).unwrap();
        let (id, notification) = parse_progress(br#"{"progress":0.5,"progressToken":7}"#).unwrap();

        assert_eq!(server_params, r#"{"_meta":{"progressToken":7,"trace":1},"name":"a"}"#);
        assert_eq!(id, 7);
        let client_params = with_token(notification, &token.unwrap());
        assert_eq!(client_params, r#"{"progress":0.5,"progressToken":"x"}"#);
    }

    #[test]
    fn request_states_the_revision_only_to_stateless_servers() {
        let params = br#"{"b":{"z":1,"a":2},"_meta":{"io.modelcontextprotocol/logLevel":"info"}}"#;

        let (session, _) = for_server(params, McpLifecycle::Session, 1).unwrap();
        let (stateless, _) = for_server(params, McpLifecycle::Stateless, 1).unwrap();
        let (empty, token) = for_server(b"", McpLifecycle::Session, 1).unwrap();

        assert_eq!(session, r#"{"b":{"z":1,"a":2}}"#, "the order of members is kept");
        assert!(stateless.contains(r#"protocolVersion":"2026-07-28""#), "{stateless}");
        assert!(stateless.contains(r#"clientCapabilities":{}"#), "{stateless}");
        assert_eq!((empty.as_str(), token.is_none()), ("{}", true));
        assert!(for_server(b"[1]", McpLifecycle::Session, 1).is_err());
    }
}
