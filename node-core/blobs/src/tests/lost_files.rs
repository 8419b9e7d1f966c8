//! Files whose contents are lost between two states of a folder.

use std::fs;

use tempfile::{TempDir, tempdir};

use super::{AMPLE_QUOTA, bytes, snapshot, store, write};
use crate::ScanSource;

const FILES: u32 = 12;

#[test]
fn encrypted_and_deleted_files_are_lost() {
    let changes: [fn(&TempDir, u32); 3] = [
        |folder, index| fs::remove_file(folder.path().join(format!("data/{index}"))).unwrap(),
        |folder, index| write(folder, &format!("data/{index}"), bytes(index + 100, size(index))),
        |folder, index| {
            let mut content = bytes(index, size(index));
            content[..50].fill(7);
            write(folder, &format!("data/{index}"), content);
        },
    ];

    for change in changes {
        assert_eq!(lost_by(&[], change), [FILES; 2]);
    }
}

#[test]
fn renamed_files_are_not_lost() {
    let lost = lost_by(&[], |folder, index| {
        let path = folder.path().join(format!("data/{index}"));
        fs::rename(&path, path.with_extension("jpg")).unwrap();
    });

    assert_eq!(lost, [0; 2]);
}

#[test]
fn logs_and_tables_that_are_written_to_are_not_lost() {
    let lost = lost_by(&[], |folder, index| {
        let mut content = bytes(index, size(index));
        if content.len() < 10_000 {
            content.extend(b"one more line");
        } else {
            content[5_000..6_000].fill(0);
        }
        write(folder, &format!("data/{index}"), content);
    });

    assert_eq!(lost, [0; 2]);
}

#[test]
fn database_loses_no_files_while_its_mark_is_intact() {
    let compact = |folder: &TempDir, index| {
        fs::remove_file(folder.path().join(format!("data/{index}"))).unwrap();
    };
    assert_eq!(lost_by(&["PG_VERSION"], compact), [0; 2]);

    let [lost, _] = lost_by(&["PG_VERSION"], |folder, index| {
        compact(folder, index);
        write(folder, "PG_VERSION", "encrypted");
    });
    assert_eq!(lost, FILES + 1);
}

/// Applies `change` to each file, and returns the losses by the next snapshot and by the estimate.
fn lost_by(marks: &[&str], change: impl Fn(&TempDir, u32)) -> [u32; 2] {
    let (_home, store) = store(AMPLE_QUOTA);
    let folder = tempdir().unwrap();
    (0..FILES)
        .for_each(|index| write(&folder, &format!("data/{index}"), bytes(index, size(index))));
    marks.iter().for_each(|mark| write(&folder, mark, "17"));

    // A rewrite must get another time, even within one tick of the file system's clock.
    for file in fs::read_dir(folder.path().join("data")).unwrap() {
        let file = fs::File::options().write(true).open(file.unwrap().path()).unwrap();
        file.set_modified(std::time::UNIX_EPOCH).unwrap();
    }
    let before = snapshot(&store, folder.path()).content;

    (0..FILES).for_each(|index| change(&folder, index));
    let after = snapshot(&store, folder.path()).content;

    let source = ScanSource::new(folder.path());
    [store.lost_files(before, after, None), store.lost_files_on_disk(before, source, None)]
        .map(|lost| u32::try_from(lost.unwrap().count).unwrap())
}

/// Returns the size of an inline file, of one chunk, or of several.
fn size(index: u32) -> usize {
    [100, 12_000, 600_000][usize::try_from(index % 3).unwrap()]
}
