//! Simulated power cuts on a file system in an image file. A copy of the image contains only the
//! writes that have reached the disk.

use std::process::Command;

use super::*;

/// Mounted image; unmounted on drop.
pub(super) struct Disk(pub(super) PathBuf);

#[test]
fn kept_trees_and_updated_folders_survive_a_power_cut() {
    let work_folder = tempdir().unwrap();
    let source = tempdir().unwrap();
    let image = work_folder.path().join("image");
    File::create(&image).unwrap().set_len(128 << 20).unwrap();
    let is_made = succeeds(Command::new("mkfs.ext4").arg("-q").arg(&image));
    let Some(disk) = is_made.then(|| Disk::mount(&image)).flatten() else {
        return println!("SKIPPED: a test disk needs root, a loop device and mkfs.ext4");
    };
    let store = ContentStore::open(disk.0.join("content"), AMPLE_QUOTA).unwrap();
    let cut_power = |name: String| {
        let copy = work_folder.path().join(name);
        assert!(succeeds(Command::new("cp").arg("--sparse=always").arg(&image).arg(&copy)));
        Disk::mount(&copy).unwrap()
    };
    // Covers both ways to sync: the whole volume for many files, and file by file for a few.
    for count in [80, 1] {
        for number in 0..count {
            write(&source, &format!("folder/{number}"), bytes(count + number, 10_000));
        }
        let summary = snapshot(&store, source.path());

        store.keep("data/db", &[summary.content]).unwrap();
        let after_keep = cut_power(format!("kept-{count}"));
        store.update_folder(summary.content, &disk.0.join("standby")).unwrap();
        let after_update = cut_power(format!("updated-{count}"));

        let reopened_store = ContentStore::open(after_keep.0.join("content"), AMPLE_QUOTA).unwrap();
        assert_eq!(reopened_store.owners().unwrap()["data/db"], [summary.content]);
        assert_eq!(reopened_store.verify(summary.content).unwrap(), []);
        assert_eq!(snapshot(&reopened_store, &after_update.0.join("standby")), summary);
    }
}

impl Disk {
    pub(super) fn mount(image: &Path) -> Option<Self> {
        let folder = image.with_extension("mounted");
        fs::create_dir(&folder).unwrap();
        let mut mount = Command::new("mount");
        succeeds(mount.args(["-o", "loop"]).arg(image).arg(&folder)).then(|| Self(folder))
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        succeeds(Command::new("umount").arg("--lazy").arg(&self.0));
    }
}

pub(super) fn succeeds(command: &mut Command) -> bool {
    command.output().is_ok_and(|output| output.status.success())
}
