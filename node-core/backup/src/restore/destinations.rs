//! Chooses where the files go that belong outside Covey's own folder.
//!
//! A *root* is a path of a former computer that lies within no other restored path, such as the
//! folder of a stack. It keeps its path if everything within it is free, and otherwise moves as a
//! whole, so that relative paths stay valid and stacks still share their common folders.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Component, Path, PathBuf},
};

use covey_node::NodeHandle;
use covey_os::mount_table::MountTable;
use covey_restic::{Progress, Reader};
use covey_runner::PathKind;
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, path_within},
};
use serde::{Deserialize, Serialize};

use super::{
    journal::RestoreJournal,
    refused,
    selection::{SavedFiles, SelectedAgent},
};
use crate::{
    BackupError, blocking,
    restore::browse::files::find_entry,
    source::{self, BackupFiles},
};

/// Number of other places that are tried for a root. Each rehearsal may have left files in one.
const MAX_ATTEMPTS: u32 = 100;

/// Destination of a root.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct PathMove {
    pub(super) home: Option<NodeId>,
    pub(super) from: String,
    pub(super) to: String,
}

/// Folder for the roots that leave their former paths.
pub(super) struct RestoreFolder {
    pub(super) path: PathBuf,
    /// `true` if a person has named it. It then also takes the roots whose paths are free.
    pub(super) is_chosen: bool,
}

/// Path or volume to restore.
#[derive(Clone)]
pub(super) struct Destination {
    pub(super) agent: Name,
    home: Option<NodeId>,
    /// Name of the former computer, as a file name.
    computer: String,
    /// Absolute path, or name of a volume in the engine.
    pub(super) from: String,
    pub(super) to: String,
    /// Mount point of its former disk, unless that was `/`.
    disk: Option<String>,
    pub(super) kind: DestinationKind,
    pub(super) size: u64,
    /// Bytes that the files take on a disk, where hard links share theirs.
    pub(super) room: u64,
    /// `true` if `to` has the files already.
    pub(super) is_present: bool,
}

#[derive(Clone)]
pub(super) enum DestinationKind {
    /// Data mount.
    Data(SavedFiles),
    /// Mount without snapshots.
    Live(SavedFiles),
    /// Compose or environment file, with its text.
    Text(String),
    /// Folder of a stack, or a data mount that has no files yet.
    Folder,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Occupancy {
    Free,
    /// The path has the files already.
    Present,
    /// The path has other files, or cannot be created.
    Taken,
}

/// Destinations of a plan.
#[derive(Default)]
pub(super) struct Destinations {
    /// All destinations, each before those within it.
    pub(super) all: Vec<Destination>,
    pub(super) moves: BTreeSet<PathMove>,
}

impl RestoreFolder {
    /// Returns `true` if the person wants the files of `place` in this folder instead.
    fn replaces(&self, place: &str) -> bool {
        self.is_chosen && !is_volume(place) && !Path::new(place).starts_with(&self.path)
    }
}

impl Destination {
    pub(super) fn files(&self) -> Option<&SavedFiles> {
        match &self.kind {
            DestinationKind::Data(files) | DestinationKind::Live(files) => Some(files),
            DestinationKind::Text(_) | DestinationKind::Folder => None,
        }
    }

    pub(super) fn is_data(&self) -> bool {
        matches!(self.kind, DestinationKind::Data(_))
    }

    fn is_within(&self, outer: &Self) -> bool {
        self.home == outer.home && path_within(&self.from, &outer.from).is_some()
    }

    /// Returns `true` if the consistent copy of the data mount `outer` has these files too.
    pub(super) fn is_covered_by(&self, outer: &Self) -> bool {
        !self.is_data() && outer.is_data() && self.is_within(outer) && self.disk == outer.disk
    }

    /// Examines `to`. If its root exists, the engine creates what the node's user may not.
    async fn occupancy(
        &self,
        node: &NodeHandle,
        journal: &RestoreJournal,
        has_root: bool,
    ) -> Occupancy {
        let path = match locate(&self.to).await {
            Ok(path) => path,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Occupancy::Free,
            Err(_) => return Occupancy::Taken,
        };
        let is_live = matches!(self.kind, DestinationKind::Live(_));
        let max_files = if is_live { u64::MAX } else { 1 };
        let Ok(probe) = node.host().probe_path(&path, max_files).await else {
            return Occupancy::Taken;
        };

        if probe.kind != PathKind::Missing {
            match (&self.kind, journal.written.get(&self.to)) {
                (DestinationKind::Folder, _) => return Occupancy::Present,
                (DestinationKind::Text(text), _) => {
                    // A moved file has an adapted text, which an interrupted restore may have written.
                    let bytes = node.host().read_path(&path).await;
                    let is_same = bytes.is_ok_and(|bytes| bytes == text.as_bytes());
                    let is_own = journal.written.contains_key(&self.to);
                    return if is_same || is_own {
                        Occupancy::Present
                    } else {
                        Occupancy::Taken
                    };
                }
                (_, Some(None)) => return Occupancy::Free,
                (_, Some(Some(id))) if self.files().is_some_and(|it| it.snapshot.id == *id) => {
                    return Occupancy::Present;
                }
                _ if journal.discarded.contains(&self.to) => {}
                // A disk with photos may have survived, and other stacks may still use a folder.
                _ if is_live && probe.size >= self.size.max(1) => return Occupancy::Present,
                _ => {}
            }
        }

        let is_own_folder = probe.path.starts_with(node.data_dir());
        let is_free = blocking(move || {
            let is_mounted = MountTable::read().missing_above(&probe.path).is_none();
            let is_usable = if probe.kind == PathKind::Missing {
                has_root || probe.path.ancestors().find(|it| it.exists()).is_some_and(is_writable)
            } else {
                probe.is_empty_folder() || is_new_disk(&probe.path)
            };
            Ok::<_, BackupError>(is_mounted && is_usable && !is_own_folder)
        });
        if is_free.await.unwrap_or(false) {
            Occupancy::Free
        } else {
            Occupancy::Taken
        }
    }
}

/// Lists the paths and volumes of an agent, at their former places.
pub(super) async fn of_agent(
    reader: &Reader,
    agent: &SelectedAgent,
) -> Result<Vec<Destination>, BackupError> {
    let project = agent.saved.spec.compose_project();
    let mut kinds = Vec::new();
    if let (Some(project), Some(instance)) = (project, agent.instances.first()) {
        let mut roots = project.data_roots();
        roots.retain(|root| root.source.starts_with('/'));

        for root in roots {
            let Some(data) = &instance.manifest.data else {
                kinds.push((root.source.to_owned(), DestinationKind::Folder));
                continue;
            };
            let files = SavedFiles {
                snapshot: instance.snapshot.clone(),
                path: Path::new(data).join(root.path),
            };
            if find_entry(reader, &files.snapshot, &files.path).await?.is_none() {
                return Err(refused(format!(
                    "this backup doesn't have {}; choose another backup",
                    root.source
                )));
            }
            kinds.push((root.source.to_owned(), DestinationKind::Data(files)));
        }
    }
    for (source, files) in &agent.live_mounts {
        kinds.push((source.clone(), DestinationKind::Live(files.clone())));
    }
    if let Some(sources) = &agent.sources {
        kinds.push((normalized(&sources.folder), DestinationKind::Folder));
    }
    for (path, text) in agent.text_files() {
        kinds.push((normalized(&path), DestinationKind::Text(text)));
    }

    let computer = agent.home.and_then(|home| agent.computers.get(&home));
    let computer = computer
        .map_or("files", String::as_str)
        .replace(|c: char| !c.is_alphanumeric(), "-");

    let mut destinations = Vec::new();
    for (source, kind) in kinds {
        let from =
            normalized(Path::new(project.map_or(source.as_str(), |it| it.engine_source(&source))));
        let mut destination = Destination {
            agent: agent.saved.spec.name.clone(),
            home: agent.home,
            computer: computer.clone(),
            to: from.clone(),
            from,
            disk: project.and_then(|project| project.mounts.get(&source)?.disk.clone()),
            kind,
            size: 0,
            room: 0,
            is_present: false,
        };
        if let Some(SavedFiles { snapshot, path }) = destination.files().cloned() {
            let files = BackupFiles::new(reader.clone(), snapshot, path, Progress::default());
            destination.size = files.size().await.map_err(refused)?;
            destination.room = files.room().await.map_err(refused)?;
        }
        destinations.push(destination);
    }
    Ok(destinations)
}

impl Destinations {
    /// Gives each of `wanted` its place. A root that is not free goes below `folder`.
    pub(super) async fn choose(
        node: &NodeHandle,
        journal: &RestoreJournal,
        mut wanted: Vec<Destination>,
        folder: &RestoreFolder,
    ) -> Result<Self, BackupError> {
        wanted.sort_by_key(|it| (PathBuf::from(&it.from), !it.is_data()));

        let mut chosen = Self::default();
        while let Some(root) = wanted.first().cloned() {
            let mut group: Vec<_> = wanted.extract_if(.., |it| it.is_within(&root)).collect();
            let to = chosen.place(node, journal, &root, &mut group, folder).await?;
            chosen.moves.insert(PathMove { home: root.home, from: root.from, to });
            chosen.all.append(&mut group);
        }

        for earlier in &journal.moves {
            if chosen.find_move(earlier.home, &earlier.from).is_none() {
                chosen.moves.insert(earlier.clone());
            }
        }
        Ok(chosen)
    }

    /// Finds the first place of `root` at which all of its `group` is free.
    async fn place(
        &self,
        node: &NodeHandle,
        journal: &RestoreJournal,
        root: &Destination,
        group: &mut [Destination],
        folder: &RestoreFolder,
    ) -> Result<String, BackupError> {
        'places: for attempt in 0..=MAX_ATTEMPTS {
            let to = candidate(root, &folder.path, attempt);
            // Two former computers may have had different files at one path.
            if self
                .moves
                .iter()
                .any(|other| overlap(&other.to, &to) && (attempt == 0 || other.to == to))
            {
                continue;
            }

            let probe = node.host().probe_path(Path::new(&to), 0).await;
            let has_root = probe.is_ok_and(|probe| probe.kind == PathKind::Folder);
            for destination in &mut *group {
                let rest = path_within(&destination.from, &root.from).unwrap_or_default();
                destination.to = format!("{}{rest}", to.trim_end_matches('/'));
                match destination.occupancy(node, journal, has_root).await {
                    Occupancy::Taken => continue 'places,
                    occupancy => destination.is_present = occupancy == Occupancy::Present,
                }
            }

            // Files on a disk that has survived are not downloaded again.
            let has_survived = group.iter().any(|it| {
                it.is_present && it.files().is_some() && !journal.written.contains_key(&it.to)
            });
            if attempt > 0 || has_survived || !folder.replaces(&to) {
                return Ok(to);
            }
        }

        Err(refused(format!(
            "{} needs a new place, and Covey can't write to {}; choose another folder",
            root.from,
            folder.path.display()
        )))
    }

    /// Returns the path or the volume on this computer for one of the computer `home`.
    pub(super) fn new_path(&self, home: Option<NodeId>, path: &str) -> String {
        let normal = normalized(Path::new(path));
        match self.find_move(home, &normal) {
            Some(PathMove { from, to, .. }) if from != to => {
                format!("{to}{}", path_within(&normal, from).unwrap_or_default())
            }
            _ => path.to_owned(),
        }
    }

    fn find_move(&self, home: Option<NodeId>, path: &str) -> Option<&PathMove> {
        self.moves
            .iter()
            .rev()
            .find(|it| it.home == home && path_within(path, &it.from).is_some())
    }

    /// Returns the paths that a restore adds for an agent. A file that was there before is not among
    /// them, because a discard advises to delete them.
    pub(super) fn added_paths(
        &self,
        agent: &Name,
        written: &BTreeMap<String, Option<String>>,
    ) -> Vec<String> {
        self.all
            .iter()
            .filter(|it| it.agent == *agent && !matches!(it.kind, DestinationKind::Folder))
            .filter(|it| !it.is_present || written.contains_key(&it.to))
            .map(|it| it.to.clone())
            .collect()
    }

    /// Returns the sources of an adapted agent's mounts without snapshots that its backup has.
    pub(super) fn live_mounts(&self, spec: &AgentSpec) -> BTreeSet<String> {
        let project = spec.compose_project();
        let mut sources = spec.backup_mount_choices();
        sources.retain(|source| {
            let name = project.map_or(source.as_str(), |it| it.engine_source(source));
            let to = normalized(Path::new(name));
            self.all.iter().any(|it| {
                it.agent == spec.name && it.to == to && matches!(it.kind, DestinationKind::Live(_))
            })
        });
        sources
    }

    /// Returns `true` if the restore brings the files at a path of this computer.
    pub(super) fn provides(&self, path: &str) -> bool {
        self.all.iter().any(|it| {
            !matches!(it.kind, DestinationKind::Folder) && path_within(path, &it.to).is_some()
        })
    }
}

/// Returns the place of a root at an attempt; the attempt 0 is its former place.
fn candidate(root: &Destination, folder: &Path, attempt: u32) -> String {
    let Destination { from, computer, .. } = root;
    let suffix = if attempt > 1 {
        format!("-{attempt}")
    } else {
        String::new()
    };
    match attempt {
        0 => from.clone(),
        _ if is_volume(from) => format!("{from}-restored{suffix}"),
        _ => {
            let rest = from.trim_start_matches('/').replace(':', "");
            normalized(&folder.join(format!("{computer}{suffix}")).join(rest))
        }
    }
}

pub(super) fn is_volume(source: &str) -> bool {
    !source.contains(['/', '\\'])
}

pub(super) fn overlap(a: &str, b: &str) -> bool {
    path_within(a, b).is_some() || path_within(b, a).is_some()
}

/// Returns a path as it is, and the folder of a volume; `NotFound` if the engine lacks the volume.
pub(super) async fn locate(source: &str) -> io::Result<PathBuf> {
    if is_volume(source) {
        source::volume_folder(source).await
    } else {
        Ok(source.into())
    }
}

/// Resolves each `..`, so that no path of a backup leads out of the folder that the plan shows.
pub(super) fn normalized(path: &Path) -> String {
    let mut result = PathBuf::new();
    for component in path.components() {
        if component == Component::ParentDir {
            result.pop();
        } else {
            result.push(component);
        }
    }
    result.display().to_string()
}

fn is_new_disk(path: &Path) -> bool {
    fs::read_dir(path).is_ok_and(|mut entries| {
        entries.all(|entry| entry.is_ok_and(|it| it.file_name() == "lost+found"))
    })
}

#[cfg(unix)]
fn is_writable(folder: &Path) -> bool {
    folder.is_dir() && rustix::fs::access(folder, rustix::fs::Access::WRITE_OK).is_ok()
}

#[cfg(not(unix))]
fn is_writable(folder: &Path) -> bool {
    folder.is_absolute() && folder.is_dir()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chosen_folder_takes_the_paths_outside_it() {
        let folder = RestoreFolder { path: "/big".into(), is_chosen: true };

        assert!(folder.replaces("/srv/photos"));
        assert!(!folder.replaces("/big/photos") && !folder.replaces("volume"));
        assert!(!RestoreFolder { is_chosen: false, ..folder }.replaces("/srv/photos"));
    }

    #[test]
    fn file_that_was_there_before_is_not_offered_for_deletion() {
        let agent = Name::new("wiki").unwrap();
        let files = [("/original", true), ("/resumed", true), ("/new", false)];
        let all = files.map(|(path, is_present)| Destination {
            agent: agent.clone(),
            home: None,
            computer: String::new(),
            from: path.to_owned(),
            to: path.to_owned(),
            disk: None,
            kind: DestinationKind::Text(String::new()),
            size: 0,
            room: 0,
            is_present,
        });
        let destinations = Destinations { all: all.into(), moves: BTreeSet::new() };
        let written = BTreeMap::from([("/resumed".to_owned(), None)]);

        assert_eq!(destinations.added_paths(&agent, &written), ["/resumed", "/new"]);
    }
}
