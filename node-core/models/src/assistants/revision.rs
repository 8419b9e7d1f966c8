//! Determines which version of MCP a request uses. The protocol calls its versions *revisions*.
//!
//! Older revisions begin a session with `initialize`. The newest revision is stateless, so each of
//! its requests states the revision and the capabilities of the client in `_meta`. Over HTTP, a
//! header states the revision as well, and must agree with `_meta`.

use std::iter;

use covey_types::mcp::{
    CAPABILITIES, McpLifecycle, Members, REVISION, SESSION_REVISIONS, STATELESS_REVISION, encode,
    headers, meta, object,
};

use crate::mcp::McpError;

/// Error code of the protocol for a capability that the client lacks.
const MISSING_CAPABILITY: i64 = -32_021;
/// Error code of the protocol for an unknown revision.
const UNKNOWN_REVISION: i64 = -32_022;

/// Returns the revision that a request states in its metadata.
pub(crate) fn stated_revision(params: &Members) -> Option<String> {
    let meta = meta(params).ok()?;
    let revision = meta.get(REVISION)?;
    serde_json::from_str(revision.get()).ok()
}

/// Determines whether a request uses a session-based revision or the stateless revision.
///
/// `header` is the revision header of an HTTP request. On other connections, pass the result of
/// [`stated_revision`].
///
/// # Errors
///
/// The revision is unknown, or the metadata are incomplete.
pub(crate) fn lifecycle(header: Option<&str>, params: &Members) -> Result<McpLifecycle, McpError> {
    let meta = meta(params).map_err(|error| McpError::invalid(format!("`_meta`: {error}")))?;
    let meta_revision = stated_revision(params);

    match (header, meta_revision.as_deref()) {
        // Clients of revisions before 2025-06-18 send no header.
        (None, None) => Ok(McpLifecycle::Session),
        (Some(header), None) if SESSION_REVISIONS.contains(&header) => Ok(McpLifecycle::Session),
        (Some(STATELESS_REVISION), None) => {
            Err(McpError::invalid(format!("`_meta` has no `{REVISION}`")))
        }
        (header, Some(meta_revision)) if header != Some(meta_revision) => {
            let header = header.unwrap_or("none");
            let message =
                format!("the header states the revision {header}, `_meta` {meta_revision}");
            Err(McpError { code: headers::MISMATCH, message, data: None })
        }
        // From here on, a revision in `_meta` equals the revision in the header.
        (_, Some(STATELESS_REVISION)) if meta.contains_key(CAPABILITIES) => {
            Ok(McpLifecycle::Stateless)
        }
        (_, Some(STATELESS_REVISION)) => {
            Err(McpError::invalid(format!("`_meta` has no `{CAPABILITIES}`")))
        }
        (requested_revision, _) => {
            let message = "the revision is unknown".to_owned();
            let data = object([
                ("supported", encode(&revisions())),
                ("requested", encode(&requested_revision)),
            ]);
            Err(McpError { code: UNKNOWN_REVISION, message, data: Some(data) })
        }
    }
}

/// Returns all known revisions, the newest first.
pub(super) fn revisions() -> Vec<&'static str> {
    iter::once(STATELESS_REVISION).chain(SESSION_REVISIONS).collect()
}

/// Returns the HTTP status that the stateless revision prescribes for an error.
pub(crate) fn status_of(error: &McpError) -> u16 {
    match error.code {
        McpError::METHOD_NOT_FOUND => 404,
        headers::MISMATCH | MISSING_CAPABILITY | UNKNOWN_REVISION => 400,
        _ => 200,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn revision_follows_from_header_and_metadata() {
        let lifecycle_for = |header, meta: &str| {
            let text = format!(r#"{{"_meta":{{{meta}}}}}"#);
            let params = serde_json::from_str(&text).unwrap();
            lifecycle(header, &params).map_err(|error| error.code)
        };
        let revision = |text: &str| format!(r#""{REVISION}":"{text}""#);
        let full_meta = format!(r#"{},"{CAPABILITIES}":{{}}"#, revision("2026-07-28"));
        let newest_header = Some("2026-07-28");

        for header in [None].into_iter().chain(SESSION_REVISIONS.map(Some)) {
            assert_eq!(lifecycle_for(header, ""), Ok(McpLifecycle::Session), "{header:?}");
        }
        assert_eq!(lifecycle_for(newest_header, &full_meta), Ok(McpLifecycle::Stateless));
        assert_eq!(lifecycle_for(newest_header, ""), Err(McpError::INVALID_PARAMS));
        assert_eq!(
            lifecycle_for(newest_header, &revision("2026-07-28")),
            Err(McpError::INVALID_PARAMS)
        );
        assert_eq!(lifecycle_for(newest_header, &revision("2025-11-25")), Err(headers::MISMATCH));
        assert_eq!(lifecycle_for(None, &full_meta), Err(headers::MISMATCH));
        assert_eq!(
            lifecycle_for(Some("2030-01-01"), &revision("2030-01-01")),
            Err(UNKNOWN_REVISION)
        );
        assert_eq!(lifecycle_for(Some("2024-10-07"), ""), Err(UNKNOWN_REVISION));
    }
}
