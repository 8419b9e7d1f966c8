//! Parts of a stack that an export leaves out, and their consequences for an import.
//!
//! An export has neither the compose text and the passwords of a stack, nor the mounts that are not
//! in snapshots. A person who relies on the export as a backup has to know that, so both the export
//! and the import end with the notes from this module.

use std::path::Path;

use covey_runner::PathKind;
use covey_types::{
    agent::{AgentSpec, MountClass},
    secret::SecretName,
};

use super::{DataOperationError, paths::unusable_folder};
use crate::NodeHandle;

/// Returns the notes to show after `spec` was exported. Only stacks have any.
pub(super) fn export_notes(spec: &AgentSpec) -> Vec<String> {
    let Some(project) = spec.compose_project() else {
        return Vec::new();
    };

    let name = &spec.name;
    let mut notes = vec![format!(
        "The export doesn't include the compose text and the passwords that Covey stores for \
         {name}. Keep a copy of its compose file and `.env`."
    )];

    let mut files = Vec::from_iter(project.mount_sources());
    files.retain(|source| project.is_secret_file(source) && project.data_path(source).is_some());
    if !files.is_empty() {
        let files = files.join(", ");
        notes.push(format!("The export isn't encrypted, and has these secret files: {files}."));
    }

    notes
}

/// Returns the notes to show after `spec` was imported. `text_parts` are the secrets in which this
/// cluster stores compose texts.
pub(super) fn import_notes(spec: &AgentSpec, text_parts: &[SecretName]) -> Vec<String> {
    let name = &spec.name;
    let mut notes = Vec::new();
    if spec.home_of_data().is_some() {
        notes.push(format!(
            "{name} runs on a copy in Covey's folder, not on its original folders and volumes."
        ));
    }

    // The specification refers to a compose text that this cluster does not have.
    if let Some(document) = spec.document()
        && !document.parts.iter().all(|part| text_parts.contains(part))
    {
        let step = match &document.file {
            Some(file) => format!(
                "restore its compose file and `.env`, and run `covey apply --replace {file}`"
            ),
            None => "paste the text again under Add, with the same name".to_owned(),
        };
        notes.push(format!("To get the compose text and the passwords of {name} back, {step}."));

        if spec.home_of_data().is_some() {
            notes.push(format!("Then `covey stack home {name}` moves the data into its folders."));
        }
    }

    notes
}

/// Refuses to import a stack if a mounted folder is neither in the export nor on this computer.
/// The container engine would create the folder empty, and an application such as a media library
/// might then forget all the files that were in it.
pub(super) async fn check_folders(
    node: &NodeHandle,
    spec: &AgentSpec,
) -> Result<(), DataOperationError> {
    let Some(project) = spec.compose_project() else {
        return Ok(());
    };

    // If its home is another member, the stack starts there, where its folders are.
    let views = node.view_now().await?;
    if views
        .nodes
        .iter()
        .any(|member| !member.this && Some(member.id) == project.home)
    {
        return Ok(());
    }

    for source in project.mount_sources() {
        if !source.starts_with('/') || project.mount_class(source) != MountClass::StaysHere {
            continue;
        }

        let path = Path::new(source);
        let max_files = 0; // Only its existence matters, so nothing is counted.
        let probe = node.parts.host.probe_path(path, max_files).await;
        if probe.is_ok_and(|probe| probe.kind == PathKind::Missing) {
            let reason = format!(
                "{} needs it, but it is neither in the export nor on this computer. Mount its disk \
                 or restore it from your own backup; to start without its files, create it empty",
                spec.name
            );
            return Err(unusable_folder(path, reason).into());
        }
    }

    Ok(())
}

#[cfg(test)]
mod tests {
    use covey_types::NodeId;
    use serde_json::json;

    use super::*;

    const PART: &str = "wiki/_COMPOSE_TEXT_1_0";

    #[test]
    fn export_names_the_secret_files_in_it() {
        let notes = export_notes(&stack()).concat();

        assert!(notes.ends_with("secret files: /srv/key."), "{notes}");
    }

    #[test]
    fn import_asks_for_the_file_only_without_the_text() {
        let asks = |parts: &[SecretName]| {
            import_notes(&stack(), parts)
                .concat()
                .contains("--replace /srv/compose.yaml")
        };

        assert!(asks(&[]));
        assert!(!asks(&[SecretName::new(PART).unwrap()]));
    }

    fn stack() -> AgentSpec {
        let volumes = ["/srv/db:/db", "/srv/key:/run/secrets/key:ro"];
        let runtime = json!({
            "kind": "project",
            "compose_name": "wiki",
            "home": NodeId([7; 32]),
            "services": { "db": { "image": "db", "volumes": volumes } },
            "mounts": { "/srv/db": { "class": "data" }, "/srv/key": { "class": "data" } },
            "document": { "file": "/srv/compose.yaml", "parts": [PART] },
        });
        serde_json::from_value(json!({ "name": "wiki", "runtime": runtime, "data": {} })).unwrap()
    }
}
