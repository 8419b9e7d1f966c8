//! A version of a stack together with its text, and the storing of a planned text.
//!
//! The secrets that hold a text: [`covey_node::operations::stack_text`].

use std::sync::Arc;

use covey_import::{ClusterContents, ImportedAgent, StackSources};
use covey_node::{
    NodeHandle,
    operations::{
        contents,
        stack_text::{load, write_parts},
    },
};
use covey_types::{
    Name,
    agent::{AgentSpec, ProjectDocument, difference::FieldChange},
};

use super::StackTextError;
use crate::apply::PlanError;

/// Version of a stack, with its text.
#[derive(Debug)]
pub(crate) struct StoredStack {
    pub(crate) spec: Arc<AgentSpec>,
    /// Metadata of the text: the file that it came from, and the names of its parts.
    pub(crate) document: ProjectDocument,
    /// The text itself.
    pub(crate) sources: StackSources,
}

impl StoredStack {
    /// The `version` with which [`Self::read`] returns the version in effect.
    pub(crate) const IN_EFFECT: Option<u32> = None;

    /// Reads the given version from a stack's history, or the version in effect.
    pub(crate) async fn read(
        node: &NodeHandle,
        name: &Name,
        version: Option<u32>,
    ) -> Result<Self, StackTextError> {
        let agent = name.clone();
        let spec = node
            .read(move |node| match version {
                Some(number) => node.spec_version(&agent, number).cloned(),
                None => node.spec(&agent).cloned(),
            })
            .await?;

        let Some(spec) = spec else {
            return Err(StackTextError::NoText(name.clone()));
        };
        let Some(document) = spec.document().cloned() else {
            return Err(StackTextError::NoText(name.clone()));
        };
        let Some(sources) = load(node, &spec).await? else {
            return Err(StackTextError::Unreadable(name.clone()));
        };

        Ok(Self { spec, document, sources })
    }
}

/// Stores the text of a planned stack, and makes its specification refer to that text.
pub(crate) async fn store(
    node: &NodeHandle,
    agent: &mut ImportedAgent,
    contents: &ClusterContents,
) -> Result<(), StackTextError> {
    let (Some(sources), Some(document)) = (&agent.sources, agent.spec.document()) else {
        return Ok(());
    };

    let mut document = document.clone();
    document.node = document.node.or(Some(node.id()));

    // A new value of a secret shows nowhere in the specification, but has to be rolled out like any
    // other update. Increasing this counter makes the specification differ.
    let old = contents.agent(&agent.spec.name).map(|old| &old.spec);
    let sets_secrets = agent
        .secrets
        .iter()
        .any(|secret| !contents.has_secret(&secret.name, &secret.value));
    document.secret_changes = match old {
        Some(old) if sets_secrets => old.secret_changes().wrapping_add(1),
        Some(old) => old.secret_changes(),
        None => 0,
    };

    let is_stored = contents.texts.get(&agent.spec.name) == Some(sources);
    document.parts = match old.and_then(AgentSpec::document) {
        Some(current) if is_stored => current.parts.clone(),
        _ => write_parts(node, &agent.spec, &sources.encode()).await?,
    };

    agent.spec.set_document(Some(document));
    Ok(())
}

/// Returns the fields and secrets in which a stack differs from its text.
pub(crate) async fn outside_changes(
    node: &NodeHandle,
    spec: &AgentSpec,
) -> Result<Vec<FieldChange>, PlanError> {
    let mut contents = contents::read(node, spec.secrets.clone()).await?;
    if let Some(text) = load(node, spec).await? {
        contents.texts.insert(spec.name.clone(), text);
    }

    Ok(contents.outside_changes(spec))
}
