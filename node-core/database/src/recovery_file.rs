//! Recovery file: data that a node needs to return to its cluster after the loss of its database.
//!
//! With this file, the node remains the same member, and never reuses an *incarnation* (the number
//! of one of its starts) or an event sequence number. Sequence numbers are reserved in blocks, so
//! that the file need not be written for every event. The file also shows when the database has
//! lost recent writes.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    time::Duration,
};

use covey_node_logic::{
    message::SeqRange,
    node::StoredState,
    records::{Profile, SharedWrite},
};
use covey_os::{task::spawn_blocking, volume};
use covey_types::{Incarnation, NodeId, wire};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::{
    columns::StoredAddresses,
    error::{Damage, StoreError},
    load::{self, LoadError},
    rows::{self, RecordBatch, SharedSlot},
    sql::{self, Connection as _, SqliteConnection},
};

/// Content of the recovery file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RecoveryFile {
    /// Last incarnation.
    pub(super) incarnation: Incarnation,
    /// Upper bound of the sequence numbers that this node has used for events. Numbers are reserved
    /// in blocks.
    pub(super) reserved_seq: u64,
    /// Sequence number of this node's last event that is known to have reached the database. A
    /// database that ends earlier is stale.
    pub(super) durable_seq: u64,
    /// This node's profile, which says to which cluster it belongs.
    pub(super) profile: Option<Profile>,
    /// Current and revoked members, and the current generation of the Raft group.
    pub(super) members: BTreeMap<SharedSlot, SharedWrite>,
    /// Last known addresses of members.
    pub(super) addresses: Vec<StoredAddresses>,
    /// Set if the database was moved aside on purpose, so that an empty one may be created.
    pub(super) is_quarantined: bool,
}

/// Result of reading a recovery file.
#[derive(Debug)]
pub(super) enum FoundRecoveryFile {
    /// No file: the node never ran here.
    Missing,
    /// Damaged file.
    Damaged,
    /// File in another format, with the version of that format.
    OtherFormat(u8),
    /// Intact content.
    Intact(Box<RecoveryFile>),
}

impl RecoveryFile {
    /// Length in bytes of the checksum at the start of the file.
    const CHECKSUM_LEN: usize = 8;

    /// Path of the recovery file for the database at `path`.
    pub(super) fn path_for(path: &Path) -> PathBuf {
        path.with_file_name("recovery")
    }

    /// Returns the new content of the recovery file; `None` if the batch does not change the
    /// content.
    fn with_batch(&self, batch: &RecordBatch) -> Option<Self> {
        let mut content = self.clone();

        if batch.clear_shared {
            content.members.clear();
        }
        for (slot, write) in batch.members() {
            match write {
                Some(write) => content.members.insert(slot.clone(), write.clone()),
                None => content.members.remove(slot),
            };
        }

        if let Some(profile) = &batch.profile {
            content.profile = Some(profile.clone());
        }
        if let Some(addresses) = &batch.addresses {
            content.addresses.clone_from(addresses);
        }

        if content == *self { None } else { Some(content) }
    }

    /// Reads the file at `path`.
    pub(super) fn read(path: &Path) -> io::Result<FoundRecoveryFile> {
        let bytes = match fs::read(path) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return Ok(FoundRecoveryFile::Missing);
            }
            Err(error) => return Err(error),
        };

        let Some((sum, body)) = bytes.split_at_checked(Self::CHECKSUM_LEN) else {
            return Ok(FoundRecoveryFile::Damaged);
        };
        if sum != checksum(body) {
            return Ok(FoundRecoveryFile::Damaged);
        }

        Ok(match wire::decode(body) {
            Ok(content) => FoundRecoveryFile::Intact(Box::new(content)),
            Err(wire::DecodeError::Version(format)) => FoundRecoveryFile::OtherFormat(format),
            Err(_) => FoundRecoveryFile::Damaged,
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

/// Returns the error for a recovery file in an unsupported format. Such a file is never
/// overwritten.
pub(super) fn unsupported_format(path: PathBuf, found: u8) -> StoreError {
    StoreError::Format { path, found: found.into(), known: wire::VERSION.into() }
}

fn checksum(body: &[u8]) -> [u8; RecoveryFile::CHECKSUM_LEN] {
    let mut sum = [0; RecoveryFile::CHECKSUM_LEN];
    blake3::Hasher::new().update(body).finalize_xof().fill(&mut sum);
    sum
}

/// Block of event sequence numbers that was reserved in the file.
#[derive(Clone, Copy, Debug)]
struct Reservation {
    size: u64,
    made_at: Instant,
}

/// Updates the recovery file of an open database.
#[derive(Debug)]
pub(super) struct RecoveryFileWriter {
    path: PathBuf,
    me: NodeId,
    content: RecoveryFile,
    /// Number of this node's last event in the database.
    last_event: u64,
    last_reservation: Option<Reservation>,
    /// Deadline for writing `last_event` to the file; `None` if no write is scheduled.
    due: Option<Instant>,
}

impl RecoveryFileWriter {
    /// Minimum count of sequence numbers in one reservation.
    const MIN_RESERVATION: u64 = 64;
    /// Maximum count of sequence numbers in one reservation.
    const MAX_RESERVATION: u64 = 65_536;
    /// Time that a reservation should last. If one is used up sooner, the next is twice as large.
    const RESERVATION_SPAN: Duration = Duration::from_secs(10);
    /// Maximum time by which `durable_seq` in the file lags behind the database. If the database
    /// loses its newest events, we notice unless all of them were committed within this time.
    const RECORD_DELAY: Duration = Duration::from_secs(5);

    /// Reads the recovery file of node `me`, before the database at `path` is opened.
    pub(super) fn find(path: &Path, me: NodeId) -> Result<Self, StoreError> {
        let file = RecoveryFile::path_for(path);
        let found = RecoveryFile::read(&file)
            .map_err(|error| StoreError::from_sql(path, sql::Error::Io(error)))?;
        let database_exists = path.metadata().is_ok_and(|file| file.len() > 0);

        let content = match found {
            FoundRecoveryFile::Missing => RecoveryFile::default(),
            FoundRecoveryFile::OtherFormat(version) => {
                return Err(unsupported_format(file, version));
            }
            FoundRecoveryFile::Intact(content) if database_exists || content.is_quarantined => {
                *content
            }
            // `verify_and_adopt` rebuilds the content from the database.
            FoundRecoveryFile::Damaged if database_exists => {
                tracing::warn!(path = %file.display(), "recovery file cannot be read");
                RecoveryFile::default()
            }
            // The node has run here, and its database is gone without a known quarantine.
            FoundRecoveryFile::Intact(_) | FoundRecoveryFile::Damaged => {
                return Err(StoreError::Damaged { path: path.to_owned(), source: Damage::Gone });
            }
        };

        Ok(Self { path: file, me, content, last_event: 0, last_reservation: None, due: None })
    }

    /// Returns `true` if the node has started here before, so that an empty database means data
    /// loss.
    pub(super) fn expects_database(&self) -> bool {
        !self.content.is_quarantined && self.content.incarnation > Incarnation(0)
    }

    /// Returns `true` if a database with this `incarnation` and these event `ranges` has lost
    /// writes: the recovery file knows of a later start, or of later events from this node.
    pub(super) fn expects_newer_data(
        &self,
        incarnation: Incarnation,
        ranges: &BTreeMap<NodeId, SeqRange>,
    ) -> bool {
        if self.content.is_quarantined {
            return false;
        }

        incarnation < self.content.incarnation
            || self.last_own_seq(ranges) < self.content.durable_seq
    }

    /// Returns the sequence number of this node's last event in `ranges`, or 0.
    fn last_own_seq(&self, ranges: &BTreeMap<NodeId, SeqRange>) -> u64 {
        ranges.get(&self.me).map_or(0, |range| range.last)
    }

    /// Copies the recovery file into a new database that replaces a quarantined one.
    pub(super) async fn fill(&self, connection: &mut SqliteConnection) -> Result<(), sql::Error> {
        if !self.content.is_quarantined {
            return Ok(());
        }

        // Only a database without an incarnation is new. A damaged row is reported when the
        // database is loaded.
        match load::incarnation(connection).await {
            Ok(None) => {}
            Ok(Some(_)) | Err(LoadError::Row(_)) => return Ok(()),
            Err(LoadError::Sql(error)) => return Err(error),
        }

        let mut transaction = connection.begin().await?;
        let RecoveryFile { incarnation, reserved_seq, profile, members, addresses, .. } =
            &self.content;
        let incarnation_bytes = incarnation.0.to_be_bytes().to_vec();
        rows::write_single(rows::INCARNATION, incarnation_bytes, &mut transaction).await?;

        // The lost database may have used any reserved number, and other members may hold those
        // events. New events therefore start above the reservation.
        let first_seq = wire::encode(&reserved_seq.saturating_add(1));
        rows::write_single(rows::EVENTS_FROM, first_seq, &mut transaction).await?;

        if let Some(profile) = profile {
            rows::write_single(rows::PROFILE, wire::encode(profile), &mut transaction).await?;
        }
        let writes: Vec<&SharedWrite> = members.values().collect();
        rows::write_shared(&writes, &mut transaction).await?;
        rows::write_addresses(addresses, &mut transaction).await?;

        transaction.commit().await
    }

    /// Fails if the loaded data is older than the recovery file. Otherwise takes the loaded data as
    /// the content for the next write of the file.
    pub(super) fn verify_and_adopt(
        &mut self,
        path: &Path,
        loaded: &StoredState,
    ) -> Result<(), StoreError> {
        if self.expects_newer_data(loaded.incarnation, &loaded.event_extents) {
            return Err(StoreError::Damaged { path: path.to_owned(), source: Damage::Older });
        }

        let members = loaded
            .shared
            .iter()
            .filter(|write| rows::is_in_recovery_file(&write.key))
            .map(|write| ((write.key.clone(), write.stamp.node), write.clone()))
            .collect();
        let last_seq = self.last_own_seq(&loaded.event_extents);

        self.last_event = last_seq;
        self.content = RecoveryFile {
            incarnation: loaded.incarnation,
            reserved_seq: self.content.reserved_seq.max(last_seq),
            durable_seq: last_seq,
            profile: loaded.profile.clone(),
            members,
            addresses: loaded.addresses.clone(),
            is_quarantined: false,
        };
        Ok(())
    }

    /// Records an incarnation that was committed to the database.
    pub(super) async fn record_incarnation(&mut self, incarnation: Incarnation) -> io::Result<()> {
        self.save(RecoveryFile { incarnation, ..self.content.clone() }).await
    }

    /// Updates the file for a batch that is about to be committed, and reserves more sequence
    /// numbers if the batch needs them. This must come first: once committed, events are sent to
    /// other members, and their numbers must be on record even if the database is then lost.
    pub(super) async fn prepare(&mut self, batch: &RecordBatch) -> io::Result<()> {
        let unreserved_seq = batch.last_of(self.me).filter(|seq| *seq > self.content.reserved_seq);
        let new_content = self.content.with_batch(batch);
        if unreserved_seq.is_none() && new_content.is_none() {
            return Ok(());
        }

        let mut content = new_content.unwrap_or_else(|| self.content.clone());
        if let Some(unreserved_seq) = unreserved_seq {
            content.reserved_seq = unreserved_seq.saturating_add(self.next_reservation());
            content.durable_seq = self.last_event;
        }

        self.save(content).await
    }

    /// Takes note of a committed batch, and schedules an update of the file if the batch has new
    /// events of this node.
    pub(super) fn on_written(&mut self, batch: &RecordBatch) {
        if let Some(seq) = batch.last_of(self.me) {
            self.last_event = self.last_event.max(seq);
        }

        if self.last_event > self.content.durable_seq && self.due.is_none() {
            self.due = Some(Instant::now() + Self::RECORD_DELAY);
        }
    }

    /// Returns the time at which [`Self::record_last_event`] should be called.
    pub(super) fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Writes the sequence number of this node's last stored event to the file, if that number has
    /// grown.
    pub(super) async fn record_last_event(&mut self) -> io::Result<()> {
        self.due = None;
        if self.last_event <= self.content.durable_seq {
            return Ok(());
        }

        self.save(RecoveryFile { durable_seq: self.last_event, ..self.content.clone() })
            .await
    }

    /// Returns the size of the next reservation: twice the last size if that was used up within
    /// `RESERVATION_SPAN`, otherwise the minimum.
    fn next_reservation(&mut self) -> u64 {
        let now = Instant::now();
        let size = match self.last_reservation {
            Some(last) if now.duration_since(last.made_at) < Self::RESERVATION_SPAN => {
                last.size.saturating_mul(2).min(Self::MAX_RESERVATION)
            }
            _ => Self::MIN_RESERVATION,
        };

        self.last_reservation = Some(Reservation { size, made_at: now });
        size
    }

    /// Replaces the file, and adopts `content` only if the write succeeds.
    async fn save(&mut self, content: RecoveryFile) -> io::Result<()> {
        let path = self.path.clone();
        let content_copy = content.clone();
        let result = spawn_blocking(move || content_copy.write(&path)).await;
        result.map_err(io::Error::other)??;

        self.content = content;
        Ok(())
    }
}
