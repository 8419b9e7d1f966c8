//! Home computer of a stack, with the folders `node` and `user`.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use covey_blobs::ContentStore;
use covey_os::{clock, folder};
use covey_types::{
    ContentId, Name, NodeId,
    agent::{DataSetId, DataStart, Project, Replacement, SnapshotCause},
};
use serde_json::json;
use tempfile::TempDir;

use crate::runtime::folders::{DataFolders, SnapshotContext};

/// A folder, a file, and a read-only file.
pub(super) const MOUNTS: &str = "db state conf:ro";

const ORIGINAL_FILES: &str =
    "cd user; mkdir -p db/old/deep; seq 60000 > db/large; ln -s same db/link
    for f in state conf db/same db/kind db/old/deep/file; do printf $f > $f; done";
/// Every kind of change, in the data folder of another computer.
const WORK: &str =
    "echo own > own; cd mounts; for f in state-* conf-*; do printf changed > $f; done
    cd db-*; rm -r old kind link; mkdir -m 750 kind; printf new > kind/new; ln kind/new second
    ln -s large link; sed -i 's/^30000$/xxxxx/; 50000q' large; chown 999:999 second || true";

pub(super) struct Computer {
    pub(super) folders: DataFolders,
    root: TempDir,
}

impl Computer {
    pub(super) fn new() -> Self {
        Self::prepared_by("mkdir node user")
    }

    /// Puts each folder on a disk that loses its unsynced writes in a reboot.
    pub(super) fn with_disks() -> Option<Self> {
        if folder::own_user() != Some(0) || !Path::new("/dev/loop-control").exists() {
            println!("SKIPPED: a test disk needs root and a loop device");
            return None;
        }
        Some(Self::prepared_by(
            "for d in node user; do
                mkdir $d; truncate -s 128M $d.img; mkfs.ext4 -q $d.img; mount -o loop $d.img $d
            done",
        ))
    }

    fn prepared_by(script: &str) -> Self {
        let root = tempfile::tempdir().unwrap();
        shell(root.path(), script);
        shell(root.path(), ORIGINAL_FILES);
        shell(root.path(), "[ ! -e user.img ] || sync -f user");
        Self { folders: load(root.path()), root }
    }

    pub(super) fn adopted(self) -> Self {
        self.grant(MOUNTS).unwrap();
        self.run(&DataStart::empty(DataSetId(1)), MOUNTS).unwrap();
        self
    }

    pub(super) fn reboot(&mut self) {
        self.shell(
            "[ ! -e user.img ] || for d in node user; do
                cp $d.img copy; umount -l $d; mv copy $d.img; mount -o loop $d.img $d
            done",
        );
        self.folders = load(self.root.path());
    }

    /// Snapshots the folder, as a node does after its start.
    pub(super) fn recover(&self) {
        if let Some(folder) = &self.folders.catalog(&name()).folder
            && !self.folders.snapshot_closed(&name()).unwrap()
        {
            self.folders.close_abandoned(&name(), &folder.primary).unwrap();
        }
    }

    pub(super) fn grant(&self, mounts: &str) -> Result<(), String> {
        let result = self.folders.grant(&name(), &self.project(mounts), &BTreeMap::new());
        result.map_err(|error| error.to_string())
    }

    /// Starts and ends an instance that changes nothing.
    pub(super) fn run(&self, start: &DataStart, mounts: &str) -> Result<(), String> {
        let result = self.folders.open(&name(), start, &[], Some(&self.project(mounts)));
        result
            .map(|_| close(&self.folders))
            .map_err(|error| error.to_string())
    }

    pub(super) fn restore(&self, content: ContentId) {
        self.try_restore(content).unwrap();
    }

    pub(super) fn try_restore(&self, content: ContentId) -> Result<(), String> {
        let discards_unsaved = false;
        self.try_replace(content, discards_unsaved)
    }

    pub(super) fn try_replace(
        &self,
        content: ContentId,
        discards_unsaved: bool,
    ) -> Result<(), String> {
        let catalog = self.folders.catalog(&name());
        let side = catalog.tips().find(|tip| tip.files.content == content);
        let replacement = Replacement {
            id: 1,
            content,
            sources: Vec::new(),
            paths: Vec::new(),
            cause: SnapshotCause::Restored,
            resolves: side.map(|side| side.version.clone()),
            fork: None,
            discards_unsaved,
        };

        self.folders
            .recover_deleted(&name())
            .map_err(|error| error.to_string())?;
        let result = self.folders.apply_replacement(&name(), &self.head(), &replacement);
        result.map_err(|error| error.to_string())
    }

    /// Lets another computer change the data, and returns the start from its last snapshot.
    pub(super) fn work_elsewhere(&self) -> DataStart {
        let (root, start) = (tempfile::tempdir().unwrap(), self.head());
        let other = load_as(NodeId([2; 32]), root.path());
        let copy = |from: &DataFolders, to: &DataFolders, start: &DataStart| {
            let snapshot = start.snapshot.clone().unwrap();
            while let Some(id) = to.content.missing(snapshot.files.content).unwrap().pop() {
                to.content
                    .put_object(&id, &from.content.object(&id).unwrap().unwrap())
                    .unwrap();
            }
            to.add(&name(), snapshot).unwrap();
        };

        copy(&self.folders, &other, &start);
        other.open(&name(), &start, &[], Some(&self.project(MOUNTS))).unwrap();
        shell(&other.path(&name()), WORK);
        close(&other);

        let next = other.catalog(&name()).successor_start().unwrap();
        copy(&other, &self.folders, &next);
        next
    }

    /// Returns the start from the latest snapshot that has no edits.
    pub(super) fn head(&self) -> DataStart {
        let catalog = self.folders.catalog(&name());
        let snapshot = catalog
            .tips()
            .filter(|tip| tip.precedence.edits.is_none())
            .last()
            .unwrap()
            .clone();
        let empty = DataStart::empty(snapshot.version.set);
        DataStart { snapshot: Some(snapshot), ..empty }
    }

    /// Describes the names, attributes and contents of the user's files.
    pub(super) fn listing(&self) -> String {
        self.shell(
            r"find user -mindepth 1 -printf '%p %y %m %U %l\n' -type f -exec cksum {} + | sort",
        )
    }

    pub(super) fn shell(&self, script: &str) -> String {
        shell(self.root.path(), script)
    }

    pub(super) fn path(&self, relative: &str) -> PathBuf {
        self.root.path().join("user").join(relative)
    }

    pub(super) fn read(&self, relative: &str) -> String {
        fs::read_to_string(self.path(relative)).unwrap()
    }

    /// Returns the path of a mount in the data folder.
    pub(super) fn key(&self, mount: &str) -> String {
        self.project(mount)
            .data_path(self.path(mount).to_str().unwrap())
            .unwrap()
    }

    pub(super) fn project(&self, mounts: &str) -> Project {
        let (mut volumes, mut records) = (Vec::new(), BTreeMap::new());
        for mount in mounts.split(' ') {
            let (name, access) = mount.split_once(':').unwrap_or((mount, "rw"));
            volumes.push(format!("{}:/{name}:{access}", self.path(name).display()));
            records.insert(self.path(name), json!({ "class": "data" }));
        }
        let project = json!({ "services": { "app": { "volumes": volumes } }, "mounts": records });
        Project { home: Some(self.folders.node), ..serde_json::from_value(project).unwrap() }
    }
}

impl Drop for Computer {
    fn drop(&mut self) {
        self.shell("[ ! -e user.img ] || umount -l node user || true");
    }
}

pub(super) fn name() -> Name {
    Name::new("wiki").unwrap()
}

fn load(root: &Path) -> DataFolders {
    load_as(NodeId([1; 32]), &root.join("node"))
}

fn load_as(node: NodeId, home: &Path) -> DataFolders {
    let store = ContentStore::open(home.join("store"), 0).unwrap();
    DataFolders::new(node, clock::wall, &home.join("data"), store, None, |_| Ok(()))
}

fn close(folders: &DataFolders) {
    folders
        .close(&name(), SnapshotContext::without_instance(SnapshotCause::Stopped))
        .unwrap();
}

fn shell(folder: &Path, script: &str) -> String {
    let output = Command::new("sh")
        .args(["-ec", script])
        .current_dir(folder)
        .output()
        .unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}
