//! Recovery file: data that a node needs to return to its cluster after the loss of its database.
//! The node stays the same member, and repeats no number.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    time::Duration,
};

use covey_core::{
    message::SeqRange,
    node::StoredState,
    records::{Profile, SharedKey, SharedValue},
};
use covey_os::volume;
use covey_types::{Incarnation, NodeId, hlc::Stamp, wire};
use serde::{Deserialize, Serialize};
use tokio::{task::spawn_blocking, time::Instant};

use super::{
    columns::StoredAddresses,
    error::{Damage, StoreError},
    load,
    rows::{self, RecordBatch},
    sql::{self, Connection as _, SqliteConnection},
};

/// Content of the recovery file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RecoveryFile {
    /// Last incarnation.
    pub(super) incarnation: Incarnation,
    /// Upper bound of this node's event numbers.
    pub(super) events: u64,
    /// Number of this node's last event that the database holds, or held.
    pub(super) held: u64,
    pub(super) profile: Option<Profile>,
    /// Current and revoked members, and the current generation of the Raft group.
    pub(super) members: BTreeMap<SharedKey, (Stamp, SharedValue)>,
    /// Last known addresses of members.
    pub(super) addresses: Vec<StoredAddresses>,
    /// Set if the database was quarantined, and an empty one may be created.
    pub(super) aside: bool,
}

/// Result of reading a recovery file.
#[derive(Debug)]
pub(super) enum FoundRecoveryFile {
    /// No file: the node never ran here.
    Nothing,
    /// Damaged file.
    Damaged,
    /// File of another format.
    Other(u8),
    /// Intact content.
    Whole(Box<RecoveryFile>),
}

impl RecoveryFile {
    /// Bytes of the checksum at the start of the file.
    const SUM: usize = 8;

    /// Path of the recovery file for the database at `path`.
    pub(super) fn path_for(path: &Path) -> PathBuf {
        path.with_file_name("recovery")
    }

    /// Returns the new content of the recovery file; `None` if the batch does not change the
    /// content.
    fn updated(&self, batch: &RecordBatch) -> Option<Self> {
        let mut kept = self.clone();
        if batch.clear_shared {
            kept.members.clear();
        }
        kept.members.extend(batch.members.clone());
        if let Some(profile) = &batch.profile {
            kept.profile = Some(profile.clone());
        }
        if let Some(addresses) = &batch.addresses {
            kept.addresses.clone_from(addresses);
        }
        (kept != *self).then_some(kept)
    }

    /// Reads the file at `path`.
    pub(super) fn read(path: &Path) -> io::Result<FoundRecoveryFile> {
        let bytes = match fs::read(path) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return Ok(FoundRecoveryFile::Nothing);
            }
            Err(error) => return Err(error),
        };
        let whole = bytes.split_at_checked(Self::SUM).filter(|(sum, body)| *sum == checksum(body));
        Ok(match whole.map(|(_, body)| wire::decode(body)) {
            Some(Ok(kept)) => FoundRecoveryFile::Whole(Box::new(kept)),
            Some(Err(wire::DecodeError::Version(format))) => FoundRecoveryFile::Other(format),
            Some(Err(_)) | None => FoundRecoveryFile::Damaged,
        })
    }

    /// Replaces the file at `path`.
    pub(super) fn write(&self, path: &Path) -> io::Result<()> {
        let body = wire::encode(self);
        let mut bytes = checksum(&body).to_vec();
        bytes.extend(body);
        volume::replace(path, &bytes)
    }
}

/// Error for a recovery file of another format, which is left unchanged.
pub(super) fn other_format(path: PathBuf, found: u8) -> StoreError {
    StoreError::Format { path, found: found.into(), known: wire::VERSION.into() }
}

fn checksum(body: &[u8]) -> [u8; RecoveryFile::SUM] {
    let mut sum = [0; RecoveryFile::SUM];
    blake3::Hasher::new().update(body).finalize_xof().fill(&mut sum);
    sum
}

/// Updates the recovery file of an open database.
#[derive(Debug)]
pub(super) struct RecoveryFileWriter {
    path: PathBuf,
    me: NodeId,
    content: RecoveryFile,
    /// Number of this node's last event in the database.
    last_event: u64,
    /// Size and time of the last reservation of event numbers.
    reserved: (u64, Option<Instant>),
    /// Time at which the file must record the last event in the database.
    due: Option<Instant>,
}

impl RecoveryFileWriter {
    /// Least and greatest size of a reservation of event numbers.
    const RESERVATION_RANGE: (u64, u64) = (64, 65_536);
    /// Intended duration of a reservation.
    const RESERVATION_SPAN: Duration = Duration::from_secs(10);
    /// Delay between an event and its record in the file. A truncated write-ahead log can lose
    /// events unnoticed only within this time before a crash.
    const DELAY: Duration = Duration::from_secs(5);

    /// Reads the recovery file of node `me`, before the database at `path` is opened.
    pub(super) fn find(path: &Path, me: NodeId) -> Result<Self, StoreError> {
        let file = RecoveryFile::path_for(path);
        let found = RecoveryFile::read(&file);
        let found = found.map_err(|error| StoreError::at(path, sql::Error::Io(error)))?;
        let there = path.metadata().is_ok_and(|file| file.len() > 0);
        let kept = match found {
            FoundRecoveryFile::Nothing => RecoveryFile::default(),
            FoundRecoveryFile::Other(found) => return Err(other_format(file, found)),
            FoundRecoveryFile::Whole(kept) if there || kept.aside => *kept,
            FoundRecoveryFile::Damaged if there => {
                tracing::warn!(path = %file.display(), "damaged recovery file is replaced");
                RecoveryFile::default()
            }
            FoundRecoveryFile::Whole(_) | FoundRecoveryFile::Damaged => {
                return Err(StoreError::Damaged { path: path.to_owned(), source: Damage::Gone });
            }
        };
        Ok(Self { path: file, me, content: kept, last_event: 0, reserved: (0, None), due: None })
    }

    /// Returns `true` if the database must exist, with at least one incarnation.
    pub(super) fn expects_database(&self) -> bool {
        !self.content.aside && self.content.incarnation > Incarnation(0)
    }

    /// Returns `true` if the database must contain a later incarnation, or more events of this
    /// node.
    pub(super) fn expects_newer_data(
        &self,
        incarnation: Incarnation,
        ranges: &BTreeMap<NodeId, SeqRange>,
    ) -> bool {
        let kept = &self.content;
        !kept.aside && (incarnation < kept.incarnation || self.held_of(ranges) < kept.held)
    }

    fn held_of(&self, ranges: &BTreeMap<NodeId, SeqRange>) -> u64 {
        ranges.get(&self.me).map_or(0, |held| held.last)
    }

    /// Copies the recovery file into a new database that replaces a quarantined one.
    pub(super) async fn fill(&self, to: &mut SqliteConnection) -> Result<(), sql::Error> {
        if !self.content.aside || !matches!(load::incarnation(to).await?, Ok(None)) {
            return Ok(());
        }
        let mut transaction = to.begin().await?;
        let RecoveryFile { incarnation, events, profile, members, addresses, .. } = &self.content;
        let last = incarnation.0.to_be_bytes().to_vec();
        rows::write_single(rows::INCARNATION, last, &mut transaction).await?;
        let from = wire::encode(&events.saturating_add(1));
        rows::write_single(rows::EVENTS_FROM, from, &mut transaction).await?;
        if let Some(profile) = profile {
            rows::write_single(rows::PROFILE, wire::encode(profile), &mut transaction).await?;
        }
        rows::write_members(members, &mut transaction).await?;
        rows::write_addresses(addresses, &mut transaction).await?;
        transaction.commit().await
    }

    /// Checks the loaded data against the recovery file, and adopts that data for the next write.
    pub(super) fn compare(&mut self, path: &Path, loaded: &StoredState) -> Result<(), StoreError> {
        if self.expects_newer_data(loaded.incarnation, &loaded.event_extents) {
            return Err(StoreError::Damaged { path: path.to_owned(), source: Damage::Older });
        }
        let kept = &self.content;
        let held = self.held_of(&loaded.event_extents);
        self.last_event = held;
        let members = loaded.shared.iter().filter(|(key, ..)| rows::is_in_recovery_file(key));
        self.content = RecoveryFile {
            incarnation: loaded.incarnation,
            events: kept.events.max(held),
            held,
            profile: loaded.profile.clone(),
            members: members
                .map(|(key, stamp, value)| (key.clone(), (*stamp, value.clone())))
                .collect(),
            addresses: loaded.addresses.clone(),
            aside: false,
        };
        Ok(())
    }

    /// Records an incarnation that the database contains.
    pub(super) async fn live(&mut self, incarnation: Incarnation) -> io::Result<()> {
        self.save(RecoveryFile { incarnation, ..self.content.clone() }).await
    }

    /// Records the changes of a batch before the write of the batch: no event is published with a
    /// number above the bound in the file.
    pub(super) async fn prepare(&mut self, batch: &RecordBatch) -> io::Result<()> {
        let last = batch.last_of(self.me).filter(|last| *last > self.content.events);
        let changed = self.content.updated(batch);
        if last.is_none() && changed.is_none() {
            return Ok(());
        }
        let mut next = changed.unwrap_or_else(|| self.content.clone());
        if let Some(last) = last {
            next.events = last.saturating_add(self.next_reservation());
            next.held = self.last_event;
        }
        self.save(next).await
    }

    /// Notes a durable batch, and schedules an update of the file.
    pub(super) fn on_written(&mut self, batch: &RecordBatch) {
        self.last_event = self.last_event.max(batch.last_of(self.me).unwrap_or(0));
        if self.last_event > self.content.held {
            self.due.get_or_insert_with(|| Instant::now() + Self::DELAY);
        }
    }

    /// Time at which [`Self::follow`] has work.
    pub(super) fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Records the last event in the database, if it is later than the recorded one.
    pub(super) async fn follow(&mut self) -> io::Result<()> {
        self.due = None;
        if self.last_event <= self.content.held {
            return Ok(());
        }
        self.save(RecoveryFile { held: self.last_event, ..self.content.clone() }).await
    }

    /// Number of this node's last event in the database.
    pub(super) fn last_event(&self) -> u64 {
        self.last_event
    }

    /// Requires the database to contain the events of this node up to number `last`.
    pub(super) async fn require_events(&mut self, last: u64) -> io::Result<()> {
        let events = self.content.events.max(last);
        self.save(RecoveryFile { events, held: last, ..self.content.clone() }).await
    }

    /// Size of the next reservation: doubled if the last one was soon used up.
    fn next_reservation(&mut self) -> u64 {
        let (least, most) = Self::RESERVATION_RANGE;
        let now = Instant::now();
        let (room, since) = self.reserved;
        let soon = since.is_some_and(|since| now.duration_since(since) < Self::RESERVATION_SPAN);
        let room = if soon { room.saturating_mul(2).min(most) } else { least };
        self.reserved = (room, Some(now));
        room
    }

    async fn save(&mut self, next: RecoveryFile) -> io::Result<()> {
        let path = self.path.clone();
        let written = next.clone();
        let saved = spawn_blocking(move || written.write(&path)).await;
        saved.map_err(io::Error::other)??;
        self.content = next;
        Ok(())
    }
}
