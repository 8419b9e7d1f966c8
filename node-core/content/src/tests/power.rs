//! Power cuts, on a file system in an image: a copy of the image has only what has reached the disk.

use std::process::Command;

use super::*;

/// Mounted image; unmounted on drop.
struct Disk(PathBuf);

#[test]
fn kept_trees_and_updated_folders_survive_a_power_cut() {
    let place = tempdir().unwrap();
    let source = tempdir().unwrap();
    let image = place.path().join("image");
    File::create(&image).unwrap().set_len(128 << 20).unwrap();
    let is_made = succeeds(Command::new("mkfs.ext4").arg("-q").arg(&image));
    let Some(disk) = is_made.then(|| Disk::mount(&image)).flatten() else {
        return println!("not checked: a disk takes root, a loop device and mkfs.ext4");
    };
    let store = ContentStore::open(disk.0.join("content"), AMPLE).unwrap();
    let cut = |name: String| {
        let copy = place.path().join(name);
        assert!(succeeds(Command::new("cp").arg("--sparse=always").arg(&image).arg(&copy)));
        Disk::mount(&copy).unwrap()
    };
    // Many files are synced together, and few one by one.
    for count in [80, 1] {
        for number in 0..count {
            write(&source, &format!("folder/{number}"), bytes(count + number, 10_000));
        }
        let stored = snapshot(&store, source.path());

        store.keep("data/db", &[stored.content]).unwrap();
        let after_keep = cut(format!("kept-{count}"));
        store.update_folder(stored.content, &disk.0.join("standby")).unwrap();
        let after_update = cut(format!("updated-{count}"));

        let restarted = ContentStore::open(after_keep.0.join("content"), AMPLE).unwrap();
        assert_eq!(restarted.owners().unwrap()["data/db"], [stored.content]);
        assert_eq!(restarted.verify(stored.content).unwrap(), []);
        assert_eq!(snapshot(&restarted, &after_update.0.join("standby")), stored);
    }
}

impl Disk {
    fn mount(image: &Path) -> Option<Self> {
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

fn succeeds(command: &mut Command) -> bool {
    command.output().is_ok_and(|output| output.status.success())
}
