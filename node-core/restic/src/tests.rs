//! Tests of repositories, on a target that fails on demand and beside the program `restic`.

mod damage;
mod faults;
mod locks;
mod retention;
mod target;
mod writing;

use std::{
    collections::BTreeMap,
    io::{self, Read as _},
    path::Path,
    sync::Arc,
};

use self::target::Target;
use crate::{
    CheckPart, CheckReport, Content, EntryKind, Labels, Metadata, Progress, PruneReport,
    Repository, Retention, Snapshot, SourceEntry, SourceKind, error::Result,
};

const DAY_MS: u64 = 86_400_000;
const LAST_ONLY: Retention = Retention { daily: 1, weekly: 0, monthly: 0 };

/// Contents of files by path.
type Folder = BTreeMap<String, Vec<u8>>;

fn noise(length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    getrandom::fill(&mut bytes).unwrap();
    bytes
}

/// Returns `base` with new contents for `paths`.
fn changed(base: &Folder, paths: &[&str]) -> Folder {
    let mut folder = base.clone();
    folder.extend(paths.iter().map(|path| ((*path).to_owned(), noise(8_000))));
    folder
}

fn folder() -> Folder {
    changed(&Folder::new(), &["a/one", "a/two", "b/three"])
}

/// Returns the labels of a nightly run.
fn labels(sequence: u64) -> Labels {
    Labels {
        writer: "home".to_owned(),
        run: format!("run-{sequence}"),
        sequence,
        agent: Some("photos".to_owned()),
        complete: true,
        time_ms: (19_000 + sequence) * DAY_MS,
        ..Labels::default()
    }
}

fn entry(path: impl AsRef<Path>, kind: SourceKind) -> SourceEntry {
    let metadata = Metadata { mode: 0o755, ..Metadata::default() };
    SourceEntry { path: path.as_ref().to_owned(), kind, metadata }
}

fn file(path: impl AsRef<Path>, bytes: &[u8]) -> SourceEntry {
    entry(path, SourceKind::File(Content::from_bytes(bytes.to_vec())))
}

fn entries(folder: &Folder) -> impl Iterator<Item = io::Result<SourceEntry>> + use<> {
    folder.clone().into_iter().map(|(path, bytes)| Ok(file(path, &bytes)))
}

fn write(
    repository: &Repository,
    entries: impl Iterator<Item = io::Result<SourceEntry>> + Send + 'static,
) -> Result<Snapshot> {
    let writer = repository.writer("desk", &Progress::default())?;
    writer.publish(writer.stage(labels(writer.next_sequence()), entries)?)
}

fn back_up(repository: &Repository, folder: &Folder) -> Result<Snapshot> {
    write(repository, entries(folder))
}

fn restore(repository: &Repository, snapshot: &Snapshot) -> Result<Folder> {
    let reader = repository.reader()?;
    let mut folder = Folder::new();
    for entry in reader.walk(snapshot, Path::new(""))? {
        let entry = entry?;
        if let EntryKind::File { size } = entry.kind {
            let mut bytes = Vec::new();
            let read = reader.open(&entry).read_to_end(&mut bytes);
            read.map_err(|error| error.downcast::<crate::RepositoryError>().unwrap())?;
            assert_eq!(bytes.len() as u64, size);
            folder.insert(entry.path.display().to_string(), bytes);
        }
    }
    Ok(folder)
}

fn prune(repository: &Repository) -> Result<PruneReport> {
    repository.prune("desk", "home", &LAST_ONLY, &Progress::default())
}

fn check(repository: &Repository) -> Result<CheckReport> {
    repository.check("desk", CheckPart { index: 0, of: 1 }, &Progress::default())
}

/// Returns a target with three nights of backups, and their contents. Pruning it deletes one pack
/// of data, and repacks another.
fn three_nights() -> (Arc<Target>, [Folder; 3]) {
    let target = Target::new();
    let first = folder();
    let nights = [first.clone(), changed(&first, &["a/one"]), changed(&first, &["a/one"])];
    for night in &nights {
        back_up(&target.open(), night).unwrap();
    }
    (target, nights)
}
