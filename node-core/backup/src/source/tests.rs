//! Trees on their way through a real repository.

use std::{
    ffi::OsStr,
    fs::{self, File, Permissions},
    io,
    os::unix::{
        ffi::OsStrExt as _,
        fs::{PermissionsExt as _, lchown, symlink},
    },
    path::Path,
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use covey_blobs::{ContentStore, ObjectId, ObjectSource, StreamedTree};
use covey_restic::{
    Labels, Progress, Repository,
    storage::{self, Patience},
};
use covey_types::{ContentId, Name, backup::target::BackupTarget};
use tempfile::tempdir;

use super::{BackupFiles, entry};

#[derive(Debug)]
struct LocalObjects(ContentStore);

impl ObjectSource for LocalObjects {
    fn objects(&self, ids: &[ObjectId]) -> io::Result<Vec<Vec<u8>>> {
        Ok(ids.iter().map(|id| self.0.object(id).unwrap().unwrap()).collect())
    }

    fn is_local(&self) -> bool {
        true
    }
}

#[test]
fn data_and_program_come_back_as_the_same_trees() {
    let disk = tempdir().unwrap();
    let (source, repository) = prepare(disk.path());
    let agent = Name::new("db").unwrap();
    let data = source
        .put_data(&agent, &disk.path().join("files"), &[], None)
        .unwrap();
    let program = source.put_tree(&disk.path().join("files")).unwrap();

    for (id, agent) in [(data.content, Some(agent)), (program, None)] {
        let files = back_up(&repository, &source, id);
        let folder = tempdir().unwrap();
        let target = ContentStore::open(folder.path().to_owned(), 1 << 20).unwrap();

        let refusal = files.put(&target, agent.clone()).unwrap_err();
        assert!(refusal.to_string().contains("the files need 3 MiB"), "{refusal}");

        target.set_quota(1 << 30).unwrap();
        assert_eq!(files.put(&target, agent).unwrap().content, id);
    }
}

#[test]
fn download_leaves_out_and_names_a_damaged_file() {
    let disk = tempdir().unwrap();
    let (source, repository) = prepare(disk.path());
    let files = back_up(&repository, &source, source.put_tree(&disk.path().join("files")).unwrap());
    let pack = fs::read_dir(disk.path().join("repository/data"))
        .unwrap()
        .flat_map(|shard| fs::read_dir(shard.unwrap().path()).unwrap().flatten())
        .max_by_key(|pack| pack.metadata().unwrap().len())
        .unwrap()
        .path();
    let mut bytes = fs::read(&pack).unwrap();
    bytes[100_000] ^= 1;
    fs::remove_file(&pack).unwrap();
    fs::write(&pack, bytes).unwrap();

    let copy = disk.path().join("copy");
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let damaged = runtime.block_on(files.download(&copy)).unwrap().damaged;

    assert_eq!(damaged, [Path::new("a/large"), Path::new("hard")]);
    assert!(copy.join("a.txt").exists() && !copy.join("a/large").exists());
    files.put(&source, None).unwrap_err();
}

/// Creates a store, a repository, and the folder `files` with unusual entries.
fn prepare(disk: &Path) -> (ContentStore, Repository) {
    let files = disk.join("files");
    fs::create_dir_all(files.join("a/empty")).unwrap();
    fs::set_permissions(files.join("a/empty"), Permissions::from_mode(0o1770)).unwrap();
    let mut large = vec![0; 3_000_000];
    blake3::Hasher::new().finalize_xof().fill(&mut large);
    fs::write(files.join("a/large"), large).unwrap();
    fs::hard_link(files.join("a/large"), files.join("hard")).unwrap();
    fs::write(files.join("Küche \"1\"\\\n"), "text").unwrap();
    let _only_on_linux = fs::write(files.join(OsStr::from_bytes(b"latin\xe4")), "text");
    symlink("../outside", files.join("link")).unwrap();

    let old = File::create(files.join("a.txt")).unwrap();
    old.set_modified(UNIX_EPOCH - Duration::new(5, 7)).unwrap();
    let _if_supported =
        rustix::fs::fsetxattr(&old, "user.tag", b"\0red", rustix::fs::XattrFlags::empty());
    for name in ["", "a", "a/large", "link"] {
        let _only_as_root = lchown(files.join(name), Some(999), Some(998));
    }

    let target = BackupTarget::new(disk.join("repository").to_str().unwrap().parse().unwrap());
    let storage = storage::open(&target, Patience::Interactive, Arc::default()).unwrap();
    let repository = Repository::create(storage, "password").unwrap();
    (ContentStore::open(disk.join("store"), 1 << 30).unwrap(), repository)
}

fn back_up(repository: &Repository, store: &ContentStore, id: ContentId) -> BackupFiles {
    let tree = StreamedTree::open(Arc::new(LocalObjects(store.clone())), id).unwrap();
    let prefix = Path::new("some/prefix");
    let entries = entry::below(prefix, tree.entries("".as_ref()).unwrap(), false);

    let writer = repository.writer("desk", &Progress::default()).unwrap();
    let snapshot = writer
        .publish(writer.stage(Labels::default(), entries).unwrap())
        .unwrap();
    BackupFiles::new(repository.reader().unwrap(), snapshot, prefix.into(), Progress::default())
}
