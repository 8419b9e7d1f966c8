//! Journals and deltas. A power failure is imitated by damage to all files that were not synced.

use super::*;

#[test]
fn last_state_survives_the_loss_of_unsynced_objects() {
    let mut disk = Disk::new();
    // The objects of this tree exist before the commit that needs them, but are not synced.
    let _reader = disk.store.pin(disk.change(1)).unwrap();
    disk.commit(1);
    let tree = disk.commit(2);

    assert_eq!(disk.cut_power(), Some(vec![2]));

    disk.store.collect().unwrap();
    assert_eq!(disk.store.verify(tree).unwrap(), []);
}

#[test]
fn torn_tail_leaves_the_previous_state() {
    let tears: [fn(&mut Vec<u8>, usize); 4] = [
        |bytes, start| bytes.truncate(start + 10),
        |bytes, _| bytes.truncate(bytes.len() - 1),
        |bytes, start| bytes[start..].fill(0),
        |bytes, start| bytes[start + 5_000..start + 7_000].fill(0),
    ];

    for tear in tears {
        let mut disk = Disk::new();
        let tree = disk.commit(1);
        let start = disk.read_journal().len();
        disk.commit(2);
        let mut bytes = disk.read_journal();
        tear(&mut bytes, start);
        write(&disk.folder, "journal", bytes);

        assert_eq!(disk.cut_power(), Some(vec![1]));
        assert_eq!(disk.store.verify(tree).unwrap(), []);
        assert_eq!(disk.store.damaged_journals(), []);
        assert!(!disk.journal.append(2, vec![2], &[tree]).unwrap());

        disk.checkpoint(tree);
        disk.commit(3);
        assert_eq!(disk.cut_power(), Some(vec![3]));
    }
}

#[test]
fn flipped_bit_is_repaired_and_reported() {
    // The bytes belong to the hash, the length, and the body.
    for (hit, offset) in [(0, 40), (1, 3), (1, 34), (1, 40), (2, 33), (2, 40)] {
        let mut disk = Disk::new();
        let mut starts = Vec::new();
        let mut tree = None;
        for revision in 1..=3 {
            starts.push(fs::read(disk.folder.path().join("journal")).map_or(0, |file| file.len()));
            write(&disk.files, "row", bytes(revision.into(), 100));
            tree = Some(snapshot(&disk.store, disk.files.path()).content);
            let trees = tree.as_slice();
            assert!(disk.journal.append(revision.into(), vec![revision], trees).unwrap());
        }
        let mut file = disk.read_journal();
        file[starts[hit] + offset] ^= 1;
        write(&disk.folder, "journal", file);

        assert_eq!(disk.cut_power(), Some(vec![3]), "record {hit}, byte {offset}");

        assert_eq!(disk.store.verify(tree.unwrap()).unwrap(), []);
        assert_eq!(disk.store.damaged_journals()[0].damage, JournalDamage::Repaired);
    }
}

#[test]
fn lost_records_are_reported_until_the_copy_is_deleted() {
    // Only the intact record behind a blank sector shows that it is not the torn end.
    for (commits, filler) in [(3, 0), (2, 0xa5)] {
        let mut disk = Disk::new();
        let path = disk.folder.path().join("journal");
        let tree = disk.commit(1);
        let start = disk.read_journal().len();
        for revision in 2..=commits {
            disk.commit(revision);
        }
        let mut file = disk.read_journal();
        file[start + 5_000..start + 7_000].fill(filler);
        write(&disk.folder, "journal", &file);

        assert!(
            Journal::last_state(&path)
                .unwrap_err()
                .downcast::<JournalDamage>()
                .is_ok()
        );
        assert_eq!(disk.cut_power(), Some(vec![1]));
        assert_eq!(disk.journal.damage(), Some(JournalDamage::LostRecords));
        assert_eq!(Journal::last_state(&path).unwrap(), Some(vec![1]));

        disk.checkpoint(tree);
        disk.cut_power();
        let [journal] = disk.store.damaged_journals().try_into().unwrap();
        assert_eq!((&*journal.owner, journal.damage), ("db", JournalDamage::LostRecords));
        assert_eq!(fs::read(&journal.copy).unwrap(), file);

        fs::remove_file(journal.copy).unwrap();
        assert_eq!(disk.store.damaged_journals(), []);
    }
}

#[test]
fn state_of_the_checkpoint_is_not_recovered() {
    let mut disk = Disk::new();
    disk.commit(1);

    assert_eq!(disk.journal.recover(1).unwrap(), None);
}

#[test]
fn checkpoint_syncs_only_the_last_tree() {
    let mut disk = Disk::new();
    let [first, second] = [1, 2].map(|revision| disk.commit(revision));

    disk.checkpoint(second);

    assert!(disk.store.index().unwrap().is_unsynced(&first.into()));
    assert_eq!(disk.cut_power(), None);
    assert_eq!(disk.store.verify(second).unwrap(), []);
}

#[test]
fn checkpoint_restores_an_object_that_the_store_has_lost() {
    let mut disk = Disk::new();
    let tree = disk.commit(1);
    let chunk = chunks(&disk.store, tree, "1")[0];
    fs::remove_file(disk.store.path(&chunk)).unwrap();
    assert_eq!(disk.store.verify(tree).unwrap(), [chunk]);

    disk.checkpoint(tree);

    assert_eq!(disk.store.verify(tree).unwrap(), []);
}

#[test]
fn large_change_is_not_written_twice() {
    let mut disk = Disk::new();
    write(&disk.files, "film", bytes(0, usize::try_from(Delta::MAX_SIZE).unwrap()));
    let tree = disk.change(1);

    assert!(!disk.journal.append(1, vec![1], &[tree]).unwrap());
    assert!(disk.read_journal().is_empty());
}

#[test]
fn guard_holds_back_a_limited_amount_of_garbage() {
    let mut disk = Disk::new();
    let _guard = disk.store.guard();
    let [first, second] = [1, 2].map(|revision| disk.commit(revision));
    let _reader = disk.store.pin(second).unwrap();
    let third = disk.commit(3);
    disk.checkpoint(third);

    disk.journal.limit_garbage(0).unwrap();

    assert_eq!([first, second, third].map(|id| is_complete(&disk.store, id)), [false, true, true]);
}

#[test]
fn delta_completes_a_tree_with_little_more_than_the_change() {
    let disk = Disk::new();
    let (_folder, standby) = store(AMPLE_QUOTA);
    write(&disk.files, "resting", bytes(0, 2 << 20));
    let [base, tree] = [1, 2].map(|revision| disk.store.pin(disk.change(revision)).unwrap());
    transfer(base.id, &disk.store, &standby);

    let delta = disk.store.delta(&base, &tree).unwrap().unwrap();
    standby.put_delta(&delta).unwrap();

    assert!(is_complete(&standby, tree.id));
    assert!(delta.size() < 2 * FILE_SIZE, "{}", delta.size());
}

#[test]
fn growing_file_costs_its_new_bytes_and_no_object_file() {
    let mut disk = Disk::new();
    disk.store.buffer_writes(8 << 20);
    let log = bytes(1, 300_000);
    let mut lengths = Vec::new();
    let mut tree = None;

    for revision in 1..=20_u8 {
        write(&disk.files, "log", &log[..200_000 + usize::from(revision) * 500]);

        // Times are part of a record. With some, the compressor misses one of the repetitions.
        for path in [disk.files.path().join("log"), disk.files.path().to_owned()] {
            set_modified(&path, revision.into());
        }

        let content = snapshot(&disk.store, disk.files.path()).content;
        assert!(
            disk.journal
                .append(revision.into(), vec![revision], &[content])
                .unwrap()
        );
        lengths.push(disk.read_journal().len());
        tree = Some(content);
    }

    assert!(lengths[19] - lengths[0] < 19 * 2_000, "{lengths:?}");
    assert_eq!(objects(&disk.folder).len(), 0);
    assert_eq!(disk.cut_power(), Some(vec![20]));
    assert_eq!(disk.store.verify(tree.unwrap()).unwrap(), []);
}

#[test]
fn buffered_objects_get_their_files_when_they_are_kept_or_displaced() {
    let mut disk = Disk::new();
    disk.store.buffer_writes(3 * FILE_SIZE);

    let tree = (1..=8).map(|revision| disk.commit(revision)).last().unwrap();
    disk.checkpoint(tree);

    assert_eq!(disk.cut_power(), None);
    assert_eq!(disk.store.verify(tree).unwrap(), []);
}

const FILE_SIZE: usize = 100_000;

struct Disk {
    store: ContentStore,
    journal: Journal,
    folder: TempDir,
    files: TempDir,
}

impl Disk {
    fn new() -> Self {
        let (folder, store) = store(AMPLE_QUOTA);
        let journal = Journal::new(store.clone(), "db".to_owned(), folder.path().join("journal"));
        Self { store, journal, folder, files: tempdir().unwrap() }
    }

    fn change(&self, revision: u8) -> ContentId {
        write(&self.files, &revision.to_string(), bytes(revision.into(), FILE_SIZE));
        snapshot(&self.store, self.files.path()).content
    }

    fn commit(&mut self, revision: u8) -> ContentId {
        let tree = self.change(revision);
        assert!(self.journal.append(revision.into(), vec![revision], &[tree]).unwrap());
        tree
    }

    fn checkpoint(&mut self, tree: ContentId) {
        self.journal.begin_checkpoint().unwrap();
        self.store.keep("db", &[tree]).unwrap();
        self.journal.clear().unwrap();
    }

    fn read_journal(&self) -> Vec<u8> {
        fs::read(self.folder.path().join("journal")).unwrap()
    }

    /// Loses or tears each unsynced object, restarts with a full store, and returns the state.
    fn cut_power(&mut self) -> Option<Vec<u8>> {
        for (path, is_lost) in objects(&self.folder).iter().zip([true, false].into_iter().cycle()) {
            let id: ObjectId = path.file_name().unwrap().to_str().unwrap().parse().unwrap();
            if !self.store.index().unwrap().is_unsynced(&id) {
                continue;
            }

            if is_lost {
                fs::remove_file(path).unwrap();
            } else {
                fs::write(path, [0; 100]).unwrap();
            }
        }

        self.store = reopen(&self.folder, 1);
        self.journal =
            Journal::new(self.store.clone(), "db".to_owned(), self.folder.path().join("journal"));
        let state = self.journal.recover(0).unwrap();
        self.store.set_quota(AMPLE_QUOTA).unwrap();
        state
    }
}
