//! Revision of a request, which a client states in a header, in the request itself, or before.

use std::iter;

use covey_types::mcp::{
    CAPABILITIES, McpLifecycle, Members, REVISION, SESSION_REVISIONS, STATELESS_REVISION, encode,
    headers, meta, object,
};

use crate::serve::mcp::McpError;

/// Codes of the protocol for a missing capability of the client, and for an unknown revision.
const MISSING_CAPABILITY: i64 = -32_021;
const UNKNOWN_REVISION: i64 = -32_022;

/// Returns the revision that a request states in its metadata.
pub(in crate::control) fn stated_revision(params: &Members) -> Option<String> {
    serde_json::from_str(meta(params).ok()?.get(REVISION)?.get()).ok()
}

/// Returns the kind of a request's revision. `header` is that of an HTTP request; on other connections
/// it is [`stated_revision`].
///
/// # Errors
///
/// The revision is unknown, or the metadata are incomplete.
pub(in crate::control) fn lifecycle(
    header: Option<&str>,
    params: &Members,
) -> Result<McpLifecycle, McpError> {
    let meta = meta(params).map_err(|error| McpError::invalid(format!("`_meta`: {error}")))?;
    let stated = stated_revision(params);
    match (header, stated.as_deref()) {
        // The header exists since 2025-06-18.
        (None, None) => Ok(McpLifecycle::Session),
        (Some(header), None) if SESSION_REVISIONS.contains(&header) => Ok(McpLifecycle::Session),
        (Some(STATELESS_REVISION), None) => {
            Err(McpError::invalid(format!("`_meta` has no `{REVISION}`")))
        }
        (header, Some(stated)) if header != Some(stated) => {
            let header = header.unwrap_or("none");
            let message = format!("the header states the revision {header}, `_meta` {stated}");
            Err(McpError { code: headers::MISMATCH, message, data: None })
        }
        (_, Some(STATELESS_REVISION)) if meta.contains_key(CAPABILITIES) => {
            Ok(McpLifecycle::Stateless)
        }
        (_, Some(STATELESS_REVISION)) => {
            Err(McpError::invalid(format!("`_meta` has no `{CAPABILITIES}`")))
        }
        (requested, _) => {
            let message = "the revision is unknown".to_owned();
            let data =
                object([("supported", encode(&revisions())), ("requested", encode(&requested))]);
            Err(McpError { code: UNKNOWN_REVISION, message, data: Some(data) })
        }
    }
}

/// Returns all known revisions, the newest first.
pub(super) fn revisions() -> Vec<&'static str> {
    iter::once(STATELESS_REVISION).chain(SESSION_REVISIONS).collect()
}

/// Returns the HTTP status of an error, as the revision without sessions defines it.
pub(in crate::control) fn status_of(error: &McpError) -> u16 {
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
        let found = |header, stated: &str| {
            let text = format!(r#"{{"_meta":{{{stated}}}}}"#);
            let params = serde_json::from_str(&text).unwrap();
            lifecycle(header, &params).map_err(|error| error.code)
        };
        let revision = |text: &str| format!(r#""{REVISION}":"{text}""#);
        let whole = format!(r#"{},"{CAPABILITIES}":{{}}"#, revision("2026-07-28"));
        let newest = Some("2026-07-28");

        for header in [None].into_iter().chain(SESSION_REVISIONS.map(Some)) {
            assert_eq!(found(header, ""), Ok(McpLifecycle::Session), "{header:?}");
        }
        assert_eq!(found(newest, &whole), Ok(McpLifecycle::Stateless));
        assert_eq!(found(newest, ""), Err(McpError::INVALID_PARAMS));
        assert_eq!(found(newest, &revision("2026-07-28")), Err(McpError::INVALID_PARAMS));
        assert_eq!(found(newest, &revision("2025-11-25")), Err(headers::MISMATCH));
        assert_eq!(found(None, &whole), Err(headers::MISMATCH));
        assert_eq!(found(Some("2030-01-01"), &revision("2030-01-01")), Err(UNKNOWN_REVISION));
        assert_eq!(found(Some("2024-10-07"), ""), Err(UNKNOWN_REVISION));
    }
}
