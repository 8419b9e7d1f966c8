//! Lists the stacks of a node that cannot start, and where their data is.
//!
//! The databases are not read, because they are the likely cause. The catalogs of the snapshots and
//! the labels of the containers remain. They don't show whether a stack was edited in Covey, nor
//! what the other computers do, so a person has to start each stack.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use covey_runner::ComposeEngine;
use covey_types::{
    Name,
    agent::{Catalog, ComposeContainer, Project},
};

use super::owner::Owner;
use crate::CliError;

/// Returns the error of a release whose node did not start because of `cause`.
pub(super) async fn failure(owner: &Owner, cause: &str) -> CliError {
    let catalogs = owner
        .act(|| Ok(covey_runner::stored_catalogs(&owner.folder.join("data"))))
        .unwrap_or_default();
    let containers = async { ComposeEngine::find().await?.own_containers().await };
    let containers = containers.await.unwrap_or_default();

    let mut lines = vec![format!(
        "no stack was released, and none will start on this computer without Covey. {cause}\n\
         Keep the data folder {}. Once Covey can start, `covey release --all` gives the stacks back.",
        owner.folder.display()
    )];
    for name in stack_names(&catalogs, &containers) {
        let containers = containers.get(name).map(Vec::as_slice).unwrap_or_default();
        lines
            .push(format!("  {name}: {}", describe(catalogs.get(name), containers, &owner.folder)));
    }
    CliError::Failed(lines.join("\n"))
}

fn stack_names<'a>(
    catalogs: &'a BTreeMap<Name, Catalog>,
    containers: &'a BTreeMap<Name, Vec<ComposeContainer>>,
) -> BTreeSet<&'a Name> {
    let with_originals = catalogs.iter().filter(|(_, catalog)| catalog.has_originals);
    with_originals
        .map(|(name, _)| name)
        .chain(containers.keys())
        .collect()
}

/// Says where the newest data of a stack is, and how to start it if that can be safe.
fn describe(catalog: Option<&Catalog>, containers: &[ComposeContainer], data: &Path) -> String {
    if let Some(catalog) = catalog
        && let Some(primary) = &catalog.primary
        && catalog
            .folder
            .as_ref()
            .is_none_or(|folder| folder.primary.node != primary.node)
    {
        return format!(
            "Its newest data is on the computer with the id {}. Don't start it here, because the \
             folders here are out of date.",
            primary.node.short()
        );
    }

    let mut text = "It last ran on this computer".to_owned();
    if catalog.is_some_and(|catalog| catalog.copies.standby.is_some()) {
        text.push_str(
            ", unless another one has taken it over. Check that with `covey ps` there, and stop it \
             there before you start it here",
        );
    }

    let mounts = containers.iter().flat_map(|container| &container.mounts);
    let copies: BTreeSet<&str> = mounts
        .filter(|mount| Path::new(&mount.source).starts_with(data))
        .map(|mount| mount.source.as_str())
        .collect();
    if !copies.is_empty() {
        let folders = Vec::from_iter(copies).join(", ");
        return format!("{text}. Compose won't find the data in {folders}: copy it first.");
    }

    match containers.iter().find_map(up_command) {
        Some(command) => format!(
            "{text}. Its data is in its own folders and volumes. If you changed the stack in Covey, \
             make the same changes in its compose file. Then run:\n    {command}"
        ),
        None => format!("{text}. Its data is in its own folders and volumes, or in Covey's."),
    }
}

/// Returns the command that replaces Covey's containers, which have no restart policy; `None`
/// unless the container was adopted, and so has the labels that name the files.
fn up_command(container: &ComposeContainer) -> Option<String> {
    let label = |name: &str| container.labels.get(&format!("{}{name}", Project::COMPOSE_LABEL));

    let mut words = vec!["docker", "compose", "-p", label("")?];
    for (option, name) in [("-f", ".config_files"), ("--env-file", ".environment_file")] {
        for file in label(name).into_iter().flat_map(|files| files.split_terminator(',')) {
            words.extend([option, file]);
        }
    }
    words.extend(["up", "-d", "--force-recreate"]);

    let folder = shlex::try_quote(label(".working_dir")?).ok()?;
    Some(format!("cd {folder} && {}", shlex::try_join(words).ok()?))
}
