//! Data folders of agents on the disk of this node, and their copies in the content store.
//!
//! A folder stays when its instance ends, and the next instance here continues with it. It gives way to
//! a copy that a later instance made on another node, and is then kept as a recovered copy for a while.

use std::{
    collections::BTreeMap,
    fmt::Display,
    fs::{self, DirEntry, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use covey_content::{ContentStore, EvictionGuard};
use covey_os::folder::{create_private, remove};
use covey_types::{
    ContentId, Epoch, Name, NodeId, Wall,
    agent::{DataCopy, DataFolder},
    event::EventKind,
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

/// Data folders of this node; all methods block.
#[derive(Debug)]
pub(crate) struct DataFolders {
    /// Parent folder, with one folder per agent.
    root: PathBuf,
    content: ContentStore,
    node: NodeId,
    wall: fn() -> Wall,
    /// Last copies of the folders: the next one reads only changed files. Locked during an operation on the
    /// folder: a restoration may outlast its instance.
    last: Mutex<BTreeMap<Name, Arc<Mutex<Option<ContentId>>>>>,
}

/// Parts of a data folder for an operation.
struct OpenFolder<'a> {
    /// Folder of the agent, with the data folder and the record.
    place: &'a Path,
    record: &'a mut FolderRecord,
    last: &'a mut Option<ContentId>,
}

/// File beside a data folder.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
struct FolderRecord {
    /// Latest instance that used the folder.
    epoch: Epoch,
    recovered: Vec<RecoveredCopy>,
    /// Copy from which the folder was restored.
    base: Option<ContentId>,
    /// Copy after the end of that instance: an agent that continues from it has lost no changes.
    last: Option<ContentId>,
}

/// Copy of a folder without which the agent continues.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct RecoveredCopy {
    /// Owner of the copy in the content store.
    owner: String,
    content: ContentId,
    until: Wall,
}

/// Name of the data folder itself, in the folder of its agent.
const FILES: &str = "files";
/// Name of a folder that is being restored.
const RESTORED: &str = "restored";
/// Name of a folder that is being deleted.
const DISCARDED: &str = "discarded";
const RECORD: &str = "record.json";
/// Time for which a recovered copy is kept, equal to the retention of the event that announces it.
const RECOVERED_TIME: Duration = Duration::from_hours(30 * 24);

impl DataFolders {
    pub(crate) fn new(
        (node, wall): (NodeId, fn() -> Wall),
        root: &Path,
        content: ContentStore,
    ) -> Self {
        // Programs work in other folders.
        let root = std::path::absolute(root).unwrap_or_else(|_| root.to_owned());
        Self { root, content, node, wall, last: Mutex::default() }
    }

    /// Returns the path of an agent's data folder.
    pub(super) fn path(&self, name: &Name) -> PathBuf {
        self.place(name).join(FILES)
    }

    fn place(&self, name: &Name) -> PathBuf {
        self.root.join(name.as_str().replace('/', "+"))
    }

    /// Returns `true` if a new instance needs the files of `copy`: the folder here is older or missing.
    pub(super) fn needs(&self, name: &Name, copy: &DataCopy) -> bool {
        !self.path(name).is_dir() || read_record(&self.place(name)).epoch < copy.epoch
    }

    /// Returns `true` if a part of `copy` is missing in the content store.
    pub(super) fn lacks(&self, copy: &DataCopy) -> io::Result<bool> {
        Ok(!self.content.missing(copy.content).map_err(failure)?.is_empty())
    }

    /// Makes the folder ready for a new instance: as it is, or from `copy` if that is newer. Returns events
    /// about the change.
    pub(super) fn prepare(
        &self,
        (name, epoch): (&Name, Epoch),
        copy: Option<DataCopy>,
    ) -> io::Result<Vec<EventKind>> {
        self.change(name, |mut open| {
            let files = open.place.join(FILES);
            let is_old = |copy: &DataCopy| !files.is_dir() || open.record.epoch < copy.epoch;
            let copy = copy.filter(is_old);
            let mut events = Vec::new();
            if let Some(copy) = copy {
                let restored = open.place.join(RESTORED);
                remove(&restored)?;
                create_private(&restored)?;
                self.content.update_folder(copy.content, &restored).map_err(failure)?;
                if copy.base.is_some() && copy.base == open.record.last {
                    discard(open.place)?;
                } else {
                    events.extend(self.recover(name, &mut open)?);
                }
                open.record.base = Some(copy.content);
                fs::rename(&restored, &files)?;
                if copy.pause_us.is_some() {
                    let age_ms = self.now().0.saturating_sub(copy.taken.0);
                    let (name, node) = (name.clone(), copy.node);
                    events.push(EventKind::DataRestored { name, node, age_ms });
                }
            }
            create_private(&files)?;
            (open.record.epoch, open.record.last) = (epoch, None);
            Ok(events)
        })
    }

    /// Copies the folder into the content store; files that have not changed since the last copy are not
    /// read again.
    pub(super) fn copy(&self, name: &Name, folder: &DataFolder) -> io::Result<ContentId> {
        self.change(name, |mut open| self.put(name, &mut open, &folder.exclude))
    }

    /// Describes a copy, and keeps it in place of the last one.
    pub(super) fn keep(
        &self,
        (name, epoch): (&Name, Epoch),
        content: ContentId,
        (taken, pause): (Wall, Option<Duration>),
    ) -> io::Result<DataCopy> {
        self.content.keep(&DataCopy::owner(name), &[content]).map_err(failure)?;
        let pause_us = pause.map(|pause| u64::try_from(pause.as_micros()).unwrap_or(u64::MAX));
        let size = self.size(content)?;
        let base = self.change(name, |open| {
            open.record.last = Some(content).filter(|_| pause.is_none());
            Ok(open.record.base)
        })?;
        Ok(DataCopy { content, node: self.node, epoch, taken, size, pause_us, base })
    }

    /// Returns `true` if `content` has all files that the instance `epoch` left in the folder of an agent.
    pub(crate) fn is_last_copy(&self, (name, epoch): (&Name, Epoch), content: ContentId) -> bool {
        let record = read_record(&self.place(name));
        record.epoch == epoch && record.last == Some(content)
    }

    /// Protects the parts of copies that begin from now on, until the result is dropped.
    pub(super) fn guard(&self) -> EvictionGuard {
        self.content.guard()
    }

    /// Returns the current time, for a copy that begins.
    pub(super) fn now(&self) -> Wall {
        (self.wall)()
    }

    /// Returns all agents with a data folder here, each with the latest instance that used the folder.
    pub(crate) fn all(&self) -> Vec<(Name, Epoch)> {
        let epoch = |name: &Name| {
            let place = self.place(name);
            place.join(FILES).is_dir().then(|| read_record(&place).epoch)
        };
        self.agents().filter_map(|name| epoch(&name).map(|epoch| (name, epoch))).collect()
    }

    /// Returns all agents with a data folder or a recovered copy here.
    fn agents(&self) -> impl Iterator<Item = Name> {
        fs::read_dir(&self.root).into_iter().flatten().flatten().filter_map(|entry| {
            Name::new(&entry.file_name().to_string_lossy().replacen('+', "/", 1)).ok()
        })
    }

    /// Releases recovered copies whose time is over, and forgets those that the full content store has
    /// deleted. Returns an event for each of the latter.
    pub(crate) fn forget_copies(&self) -> Vec<EventKind> {
        let forget = |name: Name| {
            self.change(&name, |open| {
                let (now, owners) = (self.now(), self.content.owners().map_err(failure)?);
                let mut events = Vec::new();
                open.record.recovered.retain(|RecoveredCopy { owner, content, until }| {
                    let is_kept = owners.contains_key(owner);
                    if !is_kept {
                        let (name, content) = (name.clone(), *content);
                        events.push(EventKind::DataDeleted { name, content, for_room: true });
                    }
                    is_kept && (*until > now || self.content.release(owner).is_err())
                });
                Ok(events)
            })
        };
        // After an error, the record is unchanged, and the next call repeats the search.
        self.agents().filter_map(|name| forget(name).ok()).flatten().collect()
    }

    /// Deletes a recovered copy; returns the event about that, or `None` if there is no such copy.
    pub(crate) fn delete_copy(
        &self,
        name: &Name,
        content: ContentId,
    ) -> io::Result<Option<EventKind>> {
        self.change(name, |open| {
            let recovered = &mut open.record.recovered;
            let Some(copy) = recovered.iter().find(|copy| copy.content == content).cloned() else {
                return Ok(None);
            };
            self.content.release(&copy.owner).map_err(failure)?;
            recovered.retain(|other| *other != copy);
            Ok(Some(EventKind::DataDeleted { name: name.clone(), content, for_room: false }))
        })
    }

    /// Deletes the folder of an agent that continues without it, if `epoch` is the last instance that used
    /// the folder. Unless the agent took all files along, they are kept as a recovered copy; returns the
    /// event about that.
    pub(crate) fn retire(
        &self,
        (name, epoch): (&Name, Epoch),
        is_handed_over: bool,
    ) -> io::Result<Option<EventKind>> {
        self.change(name, |mut open| {
            if open.record.epoch != epoch {
                return Ok(None);
            }
            let event = if is_handed_over { None } else { self.recover(name, &mut open)? };
            discard(open.place)?;
            Ok(event)
        })
    }

    /// Moves the files of a folder into a recovered copy, unless there are none.
    fn recover(&self, name: &Name, open: &mut OpenFolder<'_>) -> io::Result<Option<EventKind>> {
        let files = open.place.join(FILES);
        if !files.is_dir() || fs::read_dir(&files)?.next().is_none() {
            return discard(open.place).map(|()| None);
        }
        let _guard = self.guard();
        let content = self.put(name, open, &[])?;
        let owner = DataCopy::recovered_owner(name, open.record.epoch);
        self.content.keep(&owner, &[content]).map_err(failure)?;
        let kept_ms = u64::try_from(RECOVERED_TIME.as_millis()).unwrap_or(u64::MAX);
        let until = Wall(self.now().0.saturating_add(kept_ms));
        open.record.recovered.push(RecoveredCopy { owner, content, until });
        write_record(open.place, open.record)?;
        discard(open.place)?;
        let size = self.size(content)?;
        Ok(Some(EventKind::DataRecovered { name: name.clone(), content, size }))
    }

    /// Stores the files of a folder. While the store is full, the oldest recovered copies are deleted.
    fn put(
        &self,
        name: &Name,
        open: &mut OpenFolder<'_>,
        exclude: &[String],
    ) -> io::Result<ContentId> {
        let (files, _guard) = (open.place.join(FILES), self.guard());
        let release = || self.content.release_first(DataCopy::RECOVERED, size_of(&files));
        loop {
            match self.content.put_data(name, &files, exclude, *open.last) {
                Err(error) if error.is_full() && release().map_err(failure)? => {}
                stored => {
                    let content = stored.map_err(failure)?.content;
                    *open.last = Some(content);
                    return Ok(content);
                }
            }
        }
    }

    fn size(&self, content: ContentId) -> io::Result<u64> {
        Ok(self.content.summary(content).map_err(failure)?.size)
    }

    /// Runs one operation on the folder of an agent, and writes the changed record.
    fn change<T>(
        &self,
        name: &Name,
        operation: impl FnOnce(OpenFolder<'_>) -> io::Result<T>,
    ) -> io::Result<T> {
        let last = {
            let mut folders = self.last.lock();
            Arc::clone(folders.entry(name.clone()).or_default())
        };
        let mut last = last.lock();
        let place = self.place(name);
        create_private(&place)?;
        let before = read_record(&place);
        let mut record = before.clone();
        let open = OpenFolder { place: &place, record: &mut record, last: &mut last };
        let result = operation(open);
        if record.recovered.is_empty() && !place.join(FILES).is_dir() {
            remove(&place)?;
        } else if record != before {
            write_record(&place, &record)?;
        }
        result
    }
}

/// Returns the size of all files in a folder, in bytes.
fn size_of(folder: &Path) -> u64 {
    let size = |entry: DirEntry| match entry.metadata() {
        Ok(found) if found.is_dir() => size_of(&entry.path()),
        Ok(found) => found.len(),
        Err(_) => 0,
    };
    fs::read_dir(folder).into_iter().flatten().flatten().map(size).sum()
}

/// Reads a record; a damaged one counts as that of an old folder, which any copy replaces.
fn read_record(place: &Path) -> FolderRecord {
    let text = fs::read(place.join(RECORD)).unwrap_or_default();
    serde_json::from_slice(&text).unwrap_or_default()
}

fn write_record(place: &Path, record: &FolderRecord) -> io::Result<()> {
    let new = place.join("record.new");
    let mut file = File::create(&new)?;
    file.write_all(&serde_json::to_vec(record)?)?;
    // An older copy would replace a folder whose record a power failure has emptied.
    file.sync_all()?;
    fs::rename(new, place.join(RECORD))
}

/// Deletes a data folder. What a crash leaves of it counts as no folder.
fn discard(place: &Path) -> io::Result<()> {
    let discarded = place.join(DISCARDED);
    remove(&discarded)?;
    match fs::rename(place.join(FILES), &discarded) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        renamed => renamed.and_then(|()| remove(&discarded)),
    }
}

fn failure(error: impl Display) -> io::Error {
    io::Error::other(error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oldest_recovered_copy_gives_way_to_a_new_copy() {
        let disk = tempfile::tempdir().unwrap();
        let content = ContentStore::open(disk.path().join("content"), 1 << 20).unwrap();
        let wall: fn() -> Wall = || Wall(1);
        let folders = DataFolders::new((NodeId([1; 32]), wall), disk.path(), content.clone());
        // Of three folders, two fit into the store.
        let [first, second, third] =
            ["first", "second", "third"].map(|name| Name::new(name).unwrap());

        let oldest = recover(&folders, (&first, Epoch(1)));
        let copy = recover(&folders, (&second, Epoch(2)));
        recover(&folders, (&third, Epoch(3)));

        let deleted = |name, content, for_room| EventKind::DataDeleted { name, content, for_room };
        assert_eq!(folders.forget_copies(), [deleted(first, oldest, true)]);
        let event = folders.delete_copy(&second, copy).unwrap();
        assert_eq!(event, Some(deleted(second.clone(), copy, false)));
        assert_eq!(folders.delete_copy(&second, copy).unwrap(), None);
        let owners: Vec<String> = content.owners().unwrap().into_keys().collect();
        assert_eq!(owners, [DataCopy::recovered_owner(&third, Epoch(3))]);
    }

    /// Turns a folder with 400 kB into a recovered copy.
    fn recover(folders: &DataFolders, (name, epoch): (&Name, Epoch)) -> ContentId {
        drop(folders.prepare((name, epoch), None).unwrap());
        let numbers = (0..50_000).flat_map(|number: u64| (epoch.0 << 32 | number).to_be_bytes());
        fs::write(folders.path(name).join("file"), numbers.collect::<Vec<u8>>()).unwrap();
        let event = folders.retire((name, epoch), false).unwrap();
        let Some(EventKind::DataRecovered { content, .. }) = event else { panic!("{event:?}") };
        content
    }
}
