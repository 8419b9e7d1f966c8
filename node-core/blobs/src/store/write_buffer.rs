//! Young objects, which stay in memory until a tree with them is kept.
//!
//! Most objects of a busy folder are superseded within a minute. As files, each would cost several
//! blocks of folders, inodes and the file system's journal, once to create it and once to delete
//! it. A [`Journal`](crate::Journal) makes buffered objects durable at a fraction of that.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    sync::Arc,
};

use covey_types::content::ObjectId;

use super::ContentStore;

/// Objects that have no file yet.
#[derive(Debug, Default)]
pub(crate) struct WriteBuffer {
    /// Maximum of `size`; 0 writes each object at once.
    capacity: usize,
    /// Size of all objects, in bytes.
    size: usize,
    /// Bytes of each object, with its key in `arrivals`.
    objects: BTreeMap<ObjectId, (u64, Arc<[u8]>)>,
    /// Objects in the order of their arrival.
    arrivals: BTreeMap<u64, ObjectId>,
}

impl WriteBuffer {
    pub(crate) fn get(&self, id: &ObjectId) -> Option<Arc<[u8]>> {
        self.objects.get(id).map(|(_, bytes)| Arc::clone(bytes))
    }

    pub(crate) fn remove(&mut self, id: &ObjectId) {
        if let Some((arrival, bytes)) = self.objects.remove(id) {
            self.arrivals.remove(&arrival);
            self.size -= bytes.len();
        }
    }

    fn insert(&mut self, id: ObjectId, bytes: &[u8]) {
        self.remove(&id);

        let arrival = self.arrivals.last_key_value().map_or(0, |(last, _)| last + 1);
        self.arrivals.insert(arrival, id);
        self.objects.insert(id, (arrival, bytes.into()));
        self.size += bytes.len();
    }

    /// Returns the oldest object, if it has to make room for `size` more bytes.
    fn overflow(&self, size: usize) -> Option<ObjectId> {
        let oldest = self.arrivals.values().next().copied();
        oldest.filter(|_| self.size + size > self.capacity)
    }
}

impl ContentStore {
    /// Lets up to `capacity` bytes of new objects wait in memory, other than those of jobs and
    /// programs. Unless a tree with them is kept or in a journal, they end with the process.
    pub fn buffer_writes(&self, capacity: usize) {
        self.0.buffer.lock().capacity = capacity;
    }

    /// Adds an object to the buffer, and returns `false` if it needs a file instead. The caller
    /// holds the lock of the index.
    pub(crate) fn buffer(&self, id: ObjectId, bytes: &[u8]) -> io::Result<bool> {
        if bytes.len() > self.0.buffer.lock().capacity {
            return Ok(false);
        }

        loop {
            let Some(oldest) = self.0.buffer.lock().overflow(bytes.len()) else {
                break;
            };
            self.write_out(&oldest)?;
        }

        self.0.buffer.lock().insert(id, bytes);
        Ok(true)
    }

    /// Gives each of `ids` its file, without a sync. After an error, the rest stays buffered.
    pub(crate) fn write_buffered(&self, ids: &BTreeSet<ObjectId>) -> io::Result<()> {
        for id in ids {
            let _index = self.index()?;
            self.write_out(id)?;
        }
        Ok(())
    }

    /// Moves an object from the buffer to its file. Readers find it in one of the two at any time.
    fn write_out(&self, id: &ObjectId) -> io::Result<()> {
        let Some(bytes) = self.0.buffer.lock().get(id) else {
            return Ok(());
        };

        let sync = false;
        self.write(&self.path(id), &bytes, sync)?;
        self.0.buffer.lock().remove(id);
        Ok(())
    }
}
