//! Write-ahead log that makes a tree durable with one append and one `fdatasync`.
//!
//! [`ContentStore::keep`] syncs each new object, which is too slow for a hundred trees a second,
//! and wears a flash card out. A journal takes a copy of the unsynced objects instead, together with a *state* of its caller that
//! names the trees. Only the last state counts. At a *checkpoint*, the caller keeps the trees that
//! it still needs, writes its state elsewhere, and clears the journal.
//!
//! Nothing is appended after a crash or a failed write, so only the last record can be torn. A
//! recovery that finds damage keeps a copy of the file, and the store reports that copy until a
//! person deletes it.
//!
//! The bodies of the records are consecutive parts of one Zstandard stream (RFC 8878). A record
//! mostly repeats the one before it: the state, the pages, and the last chunk of a growing file. It
//! thus takes little more than the bytes that a program has really changed.

mod records;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt,
    fs::{self, File},
    io::{self, ErrorKind, Write as _},
    mem,
    path::{Path, PathBuf},
};

use covey_os::{folder, volume};
use covey_types::{ContentId, content::ObjectId, wire};
use serde::{Deserialize, Serialize};
use zstd::stream::{
    raw::CParameter,
    write::{Decoder, Encoder},
};

use self::records::{Records, frame};
use crate::{
    Bytes, ContentError, ContentStore, DamagedJournal, Delta, JournalDamage, TreePin, index::Class,
    store::hash,
};

/// Uncompressed length in bytes from which a journal needs a checkpoint. A recovery reads all of it
/// into memory.
const MAX_LEN: u64 = 32 << 20;
/// Bytes of superseded objects that guards may hold back. A guard can last for hours, in which a
/// busy database would fill the store.
const MAX_GUARDED_GARBAGE: u64 = 1 << 30;

/// Journal in one file, which the first record creates. All methods may block.
#[derive(Debug)]
pub struct Journal {
    store: ContentStore,
    /// Owner of the checkpoint's trees, under which damage to the journal's trees is reported.
    owner: String,
    path: PathBuf,
    /// Bytes appended since the checkpoint. A file of another length takes no further record.
    length: u64,
    /// Length of these records before their compression.
    plain_length: u64,
    /// Stream of the records; `None` while there are none.
    compressor: Option<Compressor>,
    /// `true` from a failed write, or the beginning of a checkpoint, until a checkpoint ends.
    is_sealed: bool,
    /// `true` once the name of the file is known to be durable.
    is_linked: bool,
    /// Objects in the file.
    objects: BTreeSet<ObjectId>,
    /// Damage that a recovery has found since the checkpoint.
    damage: Option<JournalDamage>,
    /// Trees of the last state.
    pins: Vec<TreePin>,
    /// Former contents of the file that a guard may still protect, the oldest first.
    cleared: VecDeque<ClearedObjects>,
}

impl ContentStore {
    /// Returns the damaged journals whose copies still exist. Touches the disk only if there are any.
    #[must_use]
    pub fn damaged_journals(&self) -> Vec<DamagedJournal> {
        let mut journals = self.0.damaged_journals.lock();
        journals.retain(|_, journal| journal.copy.exists());
        journals.values().cloned().collect()
    }
}

/// Zstandard stream that remembers the last mebibyte, which is several ordinary records.
struct Compressor(Encoder<'static, Vec<u8>>);

#[derive(Serialize, Deserialize)]
struct Record {
    revision: u64,
    state: Bytes,
    trees: Vec<ContentId>,
    /// Objects of `trees` that are neither synced nor in an earlier record.
    objects: Delta,
}

/// Objects that the journal had at a checkpoint.
#[derive(Debug)]
struct ClearedObjects {
    ids: BTreeSet<ObjectId>,
    /// Uncompressed length of the journal in bytes.
    size: u64,
    /// Value of the store's use counter at the checkpoint.
    cleared_at: u64,
}

impl Journal {
    /// Creates the journal at `path`, without touching the disk.
    #[must_use]
    pub fn new(store: ContentStore, owner: String, path: PathBuf) -> Self {
        Self {
            store,
            owner,
            path,
            length: 0,
            plain_length: 0,
            compressor: None,
            is_sealed: false,
            is_linked: false,
            objects: BTreeSet::new(),
            damage: None,
            pins: Vec::new(),
            cleared: VecDeque::new(),
        }
    }

    /// Makes `state` durable, with the `trees` that it needs beyond those of the checkpoint.
    ///
    /// Returns `false`, and writes nothing, if the caller has to make a checkpoint instead: the
    /// journal is full, it has seen a crash or a failure, or the change is too large to copy.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a new tree is incomplete, [`ContentError::is_full`], and I/O
    /// errors. The previous state stays in effect.
    pub fn append(
        &mut self,
        revision: u64,
        state: Vec<u8>,
        trees: &[ContentId],
    ) -> Result<bool, ContentError> {
        let mut file = File::options().append(true).create(true).open(&self.path)?;
        if self.is_sealed || self.plain_length >= MAX_LEN || file.metadata()?.len() != self.length {
            return Ok(false);
        }

        let mut new_trees = trees.to_vec();
        new_trees.retain(|tree| self.pins.iter().all(|pin| pin.id != *tree));
        let mut new_pins = Vec::new();
        for tree in &new_trees {
            new_pins.push(self.store.pin(*tree)?);
        }

        let mut ids = self.store.index()?.unsynced(&new_trees).objects;
        ids.retain(|id| !self.objects.contains(id));
        let Some(objects) = self.store.read_delta(&ids)? else {
            return Ok(false);
        };

        let record = Record { revision, state: Bytes(state), trees: trees.to_vec(), objects };
        let bytes = wire::to_bytes(&record).map_err(io::Error::other)?;
        self.store.make_room_at(&self.path, bytes.len() as u64)?;
        if let Err(error) = self.write(&mut file, &bytes) {
            self.is_sealed = true;
            // A partial record would take the last space of a full disk.
            let _ = file.set_len(self.length);
            return Err(error.into());
        }

        // A recovery needs the previous trees up to this point.
        self.pins.retain(|pin| trees.contains(&pin.id));
        self.pins.extend(new_pins);
        self.objects.extend(ids);
        self.plain_length += bytes.len() as u64;
        self.list_pins()?;
        Ok(true)
    }

    /// Tells the store for whom the pinned trees are kept.
    fn list_pins(&self) -> io::Result<()> {
        let trees = self.pins.iter().map(|pin| pin.id).collect();
        self.store.index()?.journaled.insert(self.owner.clone(), trees);
        Ok(())
    }

    /// Appends an encoded record durably.
    fn write(&mut self, file: &mut File, record: &[u8]) -> io::Result<()> {
        if !self.is_linked
            && let Some(parent) = self.path.parent()
        {
            folder::sync(parent)?;
            self.is_linked = true;
        }

        let compressor = match &mut self.compressor {
            Some(compressor) => compressor,
            none => none.insert(Compressor::new()?),
        };
        let bytes = frame(&compressor.compress(record)?)?;
        file.write_all(&bytes)?;
        file.sync_data()?;

        self.length += bytes.len() as u64;
        Ok(())
    }

    /// Returns the last state if its revision is later than `checkpoint`. Its trees get back the
    /// objects that a power failure has lost or torn, even beyond the quota, and are pinned.
    ///
    /// After [damage](Self::damage), this is the last state that can still be read.
    ///
    /// # Errors
    ///
    /// I/O errors. No usable record is lost, and the call may be repeated.
    pub fn recover(&mut self, checkpoint: u64) -> Result<Option<Vec<u8>>, ContentError> {
        let file = read_file(&self.path)?;
        let records = Records::read(&file);
        self.quarantine_damage(&file, &records)?;

        let mut objects = BTreeMap::new();
        let last = decode(&records, |object| drop(objects.insert(hash(&object.0), object)))?;
        let Some(last) = last.filter(|record| record.revision > checkpoint) else {
            return Ok(None);
        };

        // If only the process has crashed, the last record may be readable but not durable.
        File::options().write(true).open(&self.path)?.sync_data()?;

        let _guard = self.store.guard();
        let mut pins = Vec::new();
        for tree in last.trees {
            self.restore(tree, &mut objects)?;
            pins.push(self.store.pin_unchecked(tree)?);
        }
        self.pins = pins;
        self.list_pins()?;

        // Superseded objects would otherwise stay as a cache.
        let mut index = self.store.index()?;
        for id in objects.keys() {
            index.touch(id, 0, Class::Data);
        }
        Ok(Some(last.state.0))
    }

    /// Returns the damage that [`Self::recover`] has found since the last checkpoint.
    #[must_use]
    pub fn damage(&self) -> Option<JournalDamage> {
        self.damage
    }

    /// Replaces a damaged `file` by its usable `records`, and keeps a copy of it. Reports that copy
    /// to the store, or else one from before the restart.
    fn quarantine_damage(&mut self, file: &[u8], records: &Records<'_>) -> io::Result<()> {
        let copy = self.path.with_extension("damaged");
        let damage = if let Some(damage) = records.damage {
            tracing::warn!(owner = self.owner, %damage, "journal is damaged");
            self.is_sealed = true;
            self.damage = Some(damage);
            volume::replace(&copy, file)?;
            volume::replace(&self.path, &records.to_file())?;
            damage
        } else if let Ok(copied) = fs::read(&copy)
            && let Some(damage) = Records::read(&copied).damage
        {
            damage
        } else {
            return Ok(());
        };

        let journal = DamagedJournal { owner: self.owner.clone(), copy, damage };
        self.store
            .0
            .damaged_journals
            .lock()
            .insert(self.owner.clone(), journal);
        Ok(())
    }

    /// Returns the last state in the journal at `path`, which may be in use. Changes nothing.
    ///
    /// # Errors
    ///
    /// I/O errors, also for an intact record that this version cannot decode. Damage is an
    /// error that wraps a [`JournalDamage`].
    pub fn last_state(path: &Path) -> io::Result<Option<Vec<u8>>> {
        let read = || {
            let file = read_file(path)?;
            let records = Records::read(&file);
            match records.damage {
                Some(damage) => Err(io::Error::new(ErrorKind::InvalidData, damage)),
                None => Ok(decode(&records, drop)?.map(|record| record.state.0)),
            }
        };

        // A checkpoint that overtakes the read looks like damage, but real damage stays.
        read().or_else(|_| read())
    }

    /// Moves those `objects` to the store that `tree` lacks there.
    fn restore(
        &self,
        tree: ContentId,
        objects: &mut BTreeMap<ObjectId, Bytes>,
    ) -> Result<(), ContentError> {
        // Each pass reaches the objects below the pages that the previous one has restored.
        loop {
            let count = objects.len();
            for id in self.store.missing(tree)? {
                let Some(Bytes(bytes)) = objects.remove(&id) else {
                    continue;
                };

                let mut index = self.store.index()?;
                let is_repair = index.is_needed_but_missing(&id);
                self.store.write(&self.store.path(&id), &bytes, is_repair)?;
                self.store.register(&mut index, id, bytes.len() as u64, Class::Data);
            }

            if objects.len() == count {
                return Ok(());
            }
        }
    }

    /// Begins a checkpoint: restores the objects that the store has lost since they were appended.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn begin_checkpoint(&mut self) -> Result<(), ContentError> {
        // A checkpoint that fails may still reach the disk, and would hide a state of its revision.
        self.is_sealed = true;

        let trees: Vec<ContentId> = self.pins.iter().map(|pin| pin.id).collect();
        let is_intact = trees.is_empty() || self.store.index()?.damaged(&trees).is_empty();
        if is_intact { Ok(()) } else { self.recover(0).map(drop) }
    }

    /// Ends a checkpoint, whose revision is at least that of the last state. This needs no sync,
    /// because a recovery ignores such a state.
    ///
    /// # Errors
    ///
    /// I/O errors. The journal may then take no record until the next checkpoint.
    pub fn clear(&mut self) -> Result<(), ContentError> {
        let had_pins = !mem::take(&mut self.pins).is_empty();
        self.is_sealed = false;
        self.damage = None;
        self.length = 0;
        self.compressor = None;
        let size = mem::take(&mut self.plain_length);
        let ids = mem::take(&mut self.objects);

        if fs::metadata(&self.path).is_ok_and(|file| file.len() > 0) {
            File::options().write(true).open(&self.path)?.set_len(0)?;
        }

        if had_pins {
            self.list_pins()?;
        }
        if !ids.is_empty() {
            self.cleared
                .push_back(ClearedObjects { ids, size, cleared_at: self.store.next_use() });
        }
        self.limit_garbage(MAX_GUARDED_GARBAGE)
    }

    /// Deletes the oldest superseded objects, while guards hold back more than `limit` bytes.
    /// Objects that have had an owner, or a use since their checkpoint, are spared.
    pub(crate) fn limit_garbage(&mut self, limit: u64) -> Result<(), ContentError> {
        let first_guarded_use = self.store.first_guarded_use();
        self.cleared.retain(|cleared| cleared.cleared_at > first_guarded_use);

        while self.cleared.iter().map(|cleared| cleared.size).sum::<u64>() > limit
            && let Some(oldest) = self.cleared.pop_front()
        {
            for id in &oldest.ids {
                let mut index = self.store.index()?;
                if index.is_unsynced(id) && index.unused_size(id, oldest.cleared_at).is_some() {
                    self.store.delete(&mut index, id)?;
                }
            }
        }
        Ok(())
    }
}

impl Compressor {
    /// Creates a stream of the fastest level. Its tables take less than 2 MiB.
    fn new() -> io::Result<Self> {
        let mut encoder = Encoder::new(Vec::new(), 1)?;
        encoder.set_parameter(CParameter::WindowLog(20))?;
        encoder.set_parameter(CParameter::HashLog(16))?;
        Ok(Self(encoder))
    }

    /// Returns the next part of the stream, from which all of `bytes` can be decoded.
    fn compress(&mut self, bytes: &[u8]) -> io::Result<Vec<u8>> {
        self.0.write_all(bytes)?;
        self.0.flush()?;
        Ok(mem::take(self.0.get_mut()))
    }
}

impl fmt::Debug for Compressor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Compressor")
    }
}

/// Reads the file of a journal, which is missing until the first record.
fn read_file(path: &Path) -> io::Result<Vec<u8>> {
    match fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        bytes => bytes,
    }
}

/// Passes the objects of all `records` to `on_object`, and returns the last record.
fn decode(records: &Records<'_>, mut on_object: impl FnMut(Bytes)) -> io::Result<Option<Record>> {
    let mut last = None;
    let mut decoder = Decoder::new(Vec::new())?;
    for body in records.bodies() {
        decoder.write_all(body)?;
        decoder.flush()?;
        let plain = mem::take(decoder.get_mut());

        let mut record: Record = wire::from_bytes(&plain).map_err(io::Error::other)?;
        record.objects.0.drain(..).for_each(&mut on_object);
        last = Some(record);
    }

    Ok(last)
}
