//! Command that reads the state of an agent from a snapshot.

use covey_os::task::spawn_blocking;
use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    control::{ApiResult, Control, ErrorCode},
    operations::data::{
        state::{SavedState, read, text::preview},
        view::SnapshotView,
    },
};

/// Maximum length of a preview in bytes: some thousand lines.
const MAX_PREVIEW_LEN: usize = 64 << 10;

/// Reads the state of an agent, also of a removed one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct GetAgentState {
    pub name: Name,
    /// The first digits of an id, a time or an age; default: the current state.
    pub snapshot: Option<String>,
    /// `true` returns the whole text as it was saved. By default, the text is a preview: indented,
    /// without the values that may be secrets, and at most 64 KiB.
    pub whole: Option<bool>,
}

/// State of an agent as JSON text, in which numbers keep their digits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AgentStateText {
    /// Snapshot that has this state.
    pub snapshot: SnapshotView,
    /// Size of the state in bytes.
    pub size: u64,
    pub text: String,
    /// `true` if `text` is only the beginning.
    pub is_cut: bool,
    /// Sentence that says why the current state may be later than this one.
    pub warning: Option<String>,
}

pub(in crate::control) async fn state(
    control: &Control,
    request: GetAgentState,
) -> ApiResult<AgentStateText> {
    let GetAgentState { name, snapshot, whole } = request;
    let saved = Box::pin(read(&control.node, name, snapshot.as_deref())).await?;

    let work = spawn_blocking(move || {
        let SavedState { snapshot, state, warning } = saved;
        let json = String::from_utf8_lossy(&state.0);
        let (text, is_cut) = if whole == Some(true) {
            (json.into_owned(), false)
        } else {
            let mut text = preview(&json, MAX_PREVIEW_LEN);
            let is_cut = text.len() > MAX_PREVIEW_LEN;
            text.truncate(text.floor_char_boundary(MAX_PREVIEW_LEN));
            (text, is_cut)
        };
        AgentStateText { snapshot, size: state.len() as u64, text, is_cut, warning }
    });
    work.await
        .map_err(|error| ErrorCode::Unavailable { reason: error.to_string() }.into())
}
