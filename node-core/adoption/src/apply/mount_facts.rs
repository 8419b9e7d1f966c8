//! Facts about the mounts of a planned stack, from the disks and the engine of this computer.
//!
//! To choose the class of a mount, `covey_import` needs to know where its source is (a local disk,
//! a network share), how large it is, and who else mounts it. The *engine* is Docker or Podman. A
//! source that cannot be examined does not fail the plan: it is marked unavailable, with the cause.

use std::{fs, path::Path, time::Duration};

use covey_import::{ComputerFacts, MountFacts, MountKind, OtherMount, OwnMount};
use covey_node::NodeHandle;
use covey_os::{mount_table::MountTable, task::spawn_blocking};
use covey_runner::{MountSurvey, PathKind, SurveyedContainer};
use covey_types::{
    Name,
    agent::{Project, SystemPath},
};
use tokio::time::timeout;

/// Number of files at which counting ends. So many files take minutes to list on a hard disk, and
/// each snapshot would take as long.
const MAX_FILES: u64 = 2_000_000;
/// Number of entries that the first, quick probe of a source reads. That is enough to tell a folder
/// with files from a bare mount point.
const QUICK_PROBE_FILES: u64 = 64;
/// Timeout of the quick probe, which would hang on a dead network share. It leaves time to start a
/// container, which is how the node reads a path that its own user may not read.
const PROBE_TIMEOUT: Duration = Duration::from_mins(1);
/// Label of a container that may write to the files of stacks, such as a file manager.
const SHARING_LABEL: &str = "covey.shares-files";

/// Examines `sources` of a project. `stacks` are the other stacks whose paths refer to this
/// computer.
pub(super) async fn gather(
    node: &NodeHandle,
    project: &Project,
    sources: Vec<String>,
    stacks: &[(Name, Project)],
) -> ComputerFacts {
    let mut computer = ComputerFacts { node: Some(node.id()), ..ComputerFacts::default() };
    computer.networks = covey_runner::bridge_networks(&project.external_network_names()).await;
    if sources.is_empty() {
        return computer;
    }

    let survey = match describe_computer(node, project, stacks, &mut computer).await {
        Ok(survey) => survey,
        Err(cause) => {
            let facts = facts_of_kind(MountKind::Unavailable(cause));
            computer.mounts = sources.into_iter().map(|source| (source, facts.clone())).collect();
            return computer;
        }
    };

    for source in sources {
        let name = project.engine_source(&source);
        let is_bind = name.starts_with('/');
        // Only named volumes can be looked up: the engine knows an anonymous volume by another
        // name.
        let is_named = project.external_volumes.contains(name)
            || project
                .mounts
                .get(&source)
                .is_some_and(|record| record.volume.is_some());
        let volume = if is_named { survey.volume(name) } else { None };
        let is_writable = project.writes_to(&source);
        let may_be_data = |facts: &MountFacts| {
            computer
                .objection(OwnMount { engine_source: name, facts, is_writable })
                .is_none()
        };

        let examined = match volume {
            Some(volume) => match (volume.share(), volume.folder()) {
                (Some(address), _) => Ok(facts_of_kind(MountKind::Share(address))),
                (None, Err(driver)) => Ok(facts_of_kind(MountKind::Driver(driver.to_owned()))),
                (None, Ok(folder)) => examine(node, folder, may_be_data).await,
            },
            None if is_bind => examine(node, name, may_be_data).await,
            // A volume that was not found in the engine has no files to examine.
            None => continue,
        };

        let facts = examined.unwrap_or_else(|cause| facts_of_kind(MountKind::Unavailable(cause)));
        computer.mounts.insert(source, facts);
    }

    computer
}

/// Fills `computer` with the free space for snapshots, the path of Covey's own folder, and the
/// mounts of other stacks and containers. Returns the engine's list of containers and volumes.
async fn describe_computer(
    node: &NodeHandle,
    project: &Project,
    stacks: &[(Name, Project)],
    computer: &mut ComputerFacts,
) -> Result<MountSurvey, String> {
    let survey = MountSurvey::take().await.map_err(|error| error.to_string())?;
    let room = node.content().run(covey_blobs::ContentStore::room).await;
    computer.room_bytes = room.map_err(|error| error.to_string())?;

    let mut others = Vec::new();
    for container in &survey.containers {
        others.extend(container_mounts(container, project, &survey));
    }
    for (name, stack) in stacks {
        others.extend(stack_mounts(name, stack));
    }

    // Resolve symbolic links, so that two paths to the same folder compare as equal. This needs a
    // timeout, because it can hang on a dead network share.
    let node_folder = path_string(node.data_dir());
    let resolving = spawn_blocking(move || {
        for other in others.iter_mut().filter(|other| other.source.starts_with('/')) {
            other.source = resolve_links(&other.source);
        }
        (others, resolve_links(&node_folder))
    });
    let Ok(Ok((others, node_folder))) = timeout(PROBE_TIMEOUT, resolving).await else {
        return Err("a folder that another container mounts does not answer".to_owned());
    };

    computer.others = others;
    computer.node_folders = vec![node_folder];
    for folder in node.host().snapshot_folders() {
        computer.node_folders.push(path_string(&folder));
    }
    Ok(survey)
}

/// Examines the folder or file `path`, and counts its files if it `may_be_data`.
async fn examine(
    node: &NodeHandle,
    path: &str,
    may_be_data: impl Fn(&MountFacts) -> bool,
) -> Result<MountFacts, String> {
    let host = node.host();
    let mut probe =
        match timeout(PROBE_TIMEOUT, host.probe_path(Path::new(path), QUICK_PROBE_FILES)).await {
            Ok(Ok(probe)) => probe,
            Ok(Err(error)) => return Err(error.to_string()),
            Err(_elapsed) => return Err("its disk does not answer".to_owned()),
        };

    let table = MountTable::read();
    if let Some(point) = table.missing_above(&probe.path) {
        return Err(format!("the disk at {} is not mounted", point.display()));
    }

    let mut facts = locate(&table, &probe.path);
    facts.has_files = probe.files > 0;
    if matches!(probe.kind, PathKind::Special) {
        facts.kind = MountKind::Special;
    }

    // Counting a home folder or a film library would take minutes, so a source is counted only if
    // its size can still decide its class.
    let needs_size = facts.kind == MountKind::Local && may_be_data(&facts);
    if needs_size && !probe.is_complete {
        let count = host.probe_path(Path::new(path), MAX_FILES).await;
        probe = count.map_err(|error| error.to_string())?;
    }
    if probe.is_complete {
        facts.size = Some((probe.size, probe.files));
    }

    Ok(facts)
}

/// Counts the files of a source that a person wants as data, unless that has been done.
pub(super) async fn measure(node: &NodeHandle, facts: &mut MountFacts) {
    let is_local = matches!(facts.kind, MountKind::Local | MountKind::WholeDisk);
    if facts.size.is_some() || !is_local {
        return;
    }

    match node.host().probe_path(Path::new(&facts.path), u64::MAX).await {
        Ok(probe) => facts.size = Some((probe.size, probe.files)),
        Err(error) => facts.kind = MountKind::Unavailable(error.to_string()),
    }
}

/// Looks up which disk or network share `path` is on. The path must not contain symbolic links.
fn locate(table: &MountTable, path: &Path) -> MountFacts {
    let entry = table.containing(path);
    let kind = match (table.share_of(path), entry) {
        (Some(address), _) => MountKind::Share(address),
        (None, Some(entry)) if entry.is_remote() => MountKind::Driver(entry.kind.clone()),
        (None, Some(entry)) if entry.point == path && entry.is_whole_disk() => MountKind::WholeDisk,
        (None, _) => MountKind::Local,
    };

    MountFacts {
        path: path_string(path),
        disk: entry
            .map(|entry| path_string(&entry.point))
            .filter(|point| point != "/"),
        inner_disks: table.below(path).map(path_string).collect(),
        ..facts_of_kind(kind)
    }
}

/// Returns the mounts of an unrelated container. Returns none for Covey's own containers, and for
/// the containers that Compose runs for `project` itself.
fn container_mounts(
    container: &SurveyedContainer,
    project: &Project,
    survey: &MountSurvey,
) -> Vec<OtherMount> {
    let stack = label(container, "com.docker.compose.project");
    // When Covey takes a project over, it keeps the old containers for a while under this suffix.
    let original_stack = stack.map(|name| name.trim_end_matches("-before-covey"));
    let belongs_to_covey = label(container, "covey.node").is_some();
    if belongs_to_covey || original_stack == project.compose_name.as_deref() {
        return Vec::new();
    }

    let name = container.names.first().map(|name| name.trim_start_matches('/'));
    let mounts = container.mounts.as_deref().unwrap_or_default();
    let is_tool = label(container, SHARING_LABEL).is_some()
        || mounts.iter().any(|mount| is_engine(&mount.source));

    let mut others = Vec::new();
    for mount in mounts {
        let folder = survey.volume(&mount.name).and_then(|volume| volume.folder().ok());
        let source = folder.unwrap_or(&mount.source);
        if source.is_empty() {
            continue;
        }

        others.push(OtherMount {
            user: original_stack.or(name).unwrap_or_default().to_owned(),
            source: source.to_owned(),
            is_writable: mount.is_writable,
            is_tool,
            ..OtherMount::default()
        });
    }

    others
}

fn label<'a>(container: &'a SurveyedContainer, name: &str) -> Option<&'a str> {
    container.labels.as_ref()?.get(name).map(String::as_str)
}

/// Returns the mounts of another stack of Covey.
fn stack_mounts(name: &Name, stack: &Project) -> Vec<OtherMount> {
    // A proxy has the socket too, but its folders are its own like those of any stack.
    let is_tool = stack.own_engine_socket().is_some()
        || stack
            .services
            .values()
            .any(|service| service.labels.contains_key(SHARING_LABEL));

    stack
        .service_mounts()
        .map(|mount| OtherMount {
            user: name.to_string(),
            source: stack.engine_source(mount.source).to_owned(),
            is_writable: !mount.is_read_only,
            is_tool,
            data_path: stack.data_path(mount.source),
            disk: stack.mounts.get(mount.source).and_then(|record| record.disk.clone()),
        })
        .collect()
}

/// Returns `true` if mounting `source` gives access to the engine, which is the mark of a tool that
/// manages containers.
fn is_engine(source: &str) -> bool {
    SystemPath::of(source) == Some(SystemPath::Engine)
}

fn facts_of_kind(kind: MountKind) -> MountFacts {
    MountFacts { kind, ..MountFacts::default() }
}

/// Resolves the symbolic links of a path, if the node may read them. Blocks.
fn resolve_links(path: &str) -> String {
    match fs::canonicalize(path) {
        Ok(resolved) => path_string(&resolved),
        Err(_) => path.to_owned(),
    }
}

fn path_string(path: &Path) -> String {
    path.display().to_string()
}
