//! The contract of `Storage`, on each kind of target. No node runs.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::UNIX_EPOCH,
};

use covey_cluster::{Lan, Node, Volume};
use covey_restic::storage::{self, FileKind, Patience, Storage, StorageError, StoredFile};
use covey_types::backup::target::BackupTarget;

use super::server::{SECRET, SERVER, Server, secret, target};

/// Small disk for a repository. The node never runs; it only owns the mount point.
struct Disk {
    volume: Volume,
    repository: PathBuf,
    _node: Node,
}

impl Disk {
    fn new(lan: &Arc<Lan>) -> Self {
        let node = Node::new(lan, SERVER, "disk", "");
        Self {
            volume: Volume::under(&node.data(), 32),
            repository: node.data().join("my backups/covey"),
            _node: node,
        }
    }
}

#[test]
fn folder_keeps_the_contract() {
    let Some(lan) = Lan::new(2) else { return };
    let disk = Disk::new(&lan);

    check_on_disk(&target(disk.repository.to_str().unwrap()), &disk);

    let occupied = open(&target(disk.repository.parent().unwrap().to_str().unwrap()));
    assert!(matches!(occupied.create(), Err(StorageError::NotEmpty(_))));
}

#[test]
fn openssh_keeps_the_contract() {
    let Some(lan) = Lan::new(2) else { return };
    let disk = Disk::new(&lan);
    let Some(server) = Server::openssh(&lan) else { return };

    lan.inside(1, || check_on_disk(&server.sftp_target(&disk.repository), &disk));
}

#[test]
fn rclone_to_a_disk_keeps_the_contract() {
    let Some(lan) = Lan::new(2) else { return };
    let disk = Disk::new(&lan);
    let mut target = target(&format!("rclone:disk:{}", disk.repository.display()));
    target.rclone_config = secret("[disk]\ntype = local");

    check_on_disk(&target, &disk);
}

#[test]
fn rclone_to_a_cloud_keeps_the_contract() {
    let Some(lan) = Lan::new(2) else { return };
    let Some(server) = Server::seaweedfs(&lan) else { return };
    let mut target = target("rclone:cloud:photos/covey");
    target.rclone_config = secret(&server.rclone_config());

    lan.inside(1, || {
        check_contract(&target);

        target.rclone_config = secret(&server.rclone_config().replace(SECRET, "wrong"));
        let storage = open(&target);
        assert!(matches!(storage.list(FileKind::Config), Err(StorageError::LoginRefused(_))));
        assert!(storage.list(FileKind::Snapshot).is_err());
        assert!(matches!(storage.read(FileKind::Key, &id(0)), Err(StorageError::LoginRefused(_))));
    });
}

#[test]
fn seaweedfs_keeps_the_contract() {
    let Some(lan) = Lan::new(2) else { return };
    let Some(server) = Server::seaweedfs(&lan) else { return };

    lan.inside(1, || {
        check_contract(&server.s3_target("photos"));
        check_contract(&server.s3_target("photos/my backups/covey"));

        let wrong =
            BackupTarget { secret_access_key: secret("wrong"), ..server.s3_target("photos") };
        assert!(matches!(log_in(&wrong), Err(StorageError::LoginRefused(_))));
        assert_eq!(
            log_in(&server.s3_target("typo")),
            Err(StorageError::NoBucket("typo".to_owned()))
        );
    });
}

#[test]
fn ssh_login_needs_the_pinned_server_and_a_known_password_or_key() {
    let Some(lan) = Lan::new(2) else { return };
    let Some(mut server) = Server::openssh(&lan) else {
        return;
    };

    lan.inside(1, || {
        let pinned = storage::complete(&server.sftp_target(server.folder())).unwrap();
        assert_eq!(pinned.ssh_key.as_ref().unwrap().reveal().len(), 71);
        for kind in ["ecdsa", "rsa"] {
            log_in(&BackupTarget { ssh_key: secret(&server.read(kind)), ..pinned.clone() })
                .unwrap();
        }

        let mut by_password =
            BackupTarget { ssh_key: None, ssh_password: secret(SECRET), ..pinned.clone() };
        log_in(&by_password).unwrap();
        by_password.ssh_password = secret("wrong");
        assert!(matches!(log_in(&by_password), Err(StorageError::LoginRefused(_))));

        let pair = storage::generate_ssh_key().unwrap();
        let by_new_key = BackupTarget { ssh_key: Some(pair.private_key), ..pinned.clone() };
        assert!(matches!(log_in(&by_new_key), Err(StorageError::LoginRefused(_))));
        fs::write(server.folder().join("authorized"), pair.public_key).unwrap();
        log_in(&by_new_key).unwrap();

        server.kill();
        assert!(matches!(log_in(&pinned), Err(StorageError::Unreachable(_))));
        fs::copy(server.folder().join("ed25519"), server.folder().join("host")).unwrap();
        fs::remove_file(server.folder().join("host.pub")).unwrap();
        server.start();
        assert!(matches!(log_in(&pinned), Err(StorageError::HostKeyChanged { .. })));
    });
}

fn check_contract(target: &BackupTarget) {
    let storage = open(target);
    assert_eq!(storage.list(FileKind::Config), Ok(Vec::new()));
    assert!(matches!(storage.read(FileKind::Config, ""), Err(StorageError::NotFound(_))));
    assert!(matches!(storage.list(FileKind::Snapshot), Err(StorageError::Vanished(_))));

    storage.create().unwrap();
    storage.write(FileKind::Key, &id(0), "key".into()).unwrap();
    storage.write(FileKind::Config, "", "config".into()).unwrap();
    assert_eq!(storage.list(FileKind::Config).unwrap().len(), 1);
    assert_eq!(storage.read(FileKind::Config, "").unwrap(), "config");
    assert!(storage.read(FileKind::Key, "../config").is_err());

    for kind in [FileKind::Snapshot, FileKind::Index, FileKind::Lock, FileKind::Pack] {
        check_life_of_a_file(&*storage, kind);
    }
    check_large_and_parallel_files(&*storage);
    storage.remove_leftovers().unwrap();
    check_cancellation(target);
}

fn check_life_of_a_file(storage: &dyn Storage, kind: FileKind) {
    // Each change is made twice, as after an answer that was lost.
    for _ in 0..2 {
        storage.write(kind, &id(1), "content".into()).unwrap();
    }
    assert_eq!(storage.list(kind).unwrap(), [StoredFile { name: id(1), size: 7 }]);
    assert_eq!(storage.read(kind, &id(1)).unwrap(), "content");

    for _ in 0..2 {
        storage.remove(kind, &id(1)).unwrap();
    }
    assert_eq!(storage.list(kind), Ok(Vec::new()));
    assert!(matches!(storage.read(kind, &id(1)), Err(StorageError::NotFound(_))));
}

fn check_large_and_parallel_files(storage: &dyn Storage) {
    let content: Vec<u8> = (0..1_250_000_u32).flat_map(u32::to_le_bytes).collect();
    thread::scope(|scope| {
        for number in 1..12 {
            scope.spawn(move || storage.write(FileKind::Pack, &id(number), "pack".into()).unwrap());
        }
        storage.write(FileKind::Pack, &id(0), content.clone().into()).unwrap();
    });

    assert_eq!(storage.list(FileKind::Pack).unwrap().len(), 12);
    assert!(storage.read(FileKind::Pack, &id(0)).unwrap() == content);
    assert!(storage.read_range(FileKind::Pack, &id(0), 7, 99_993).unwrap() == content[7..100_000]);
    for offset in [4_999_995, 6_000_000] {
        let result = storage.read_range(FileKind::Pack, &id(0), offset, 10);
        assert!(matches!(result, Err(StorageError::Truncated(_))), "{result:?}");
    }
}

fn check_cancellation(target: &BackupTarget) {
    let cancelled = Arc::new(AtomicBool::new(false));
    let target = storage::complete(target).unwrap();
    let storage = storage::open(&target, Patience::Background, Arc::clone(&cancelled)).unwrap();
    storage.write(FileKind::Lock, &id(1), "lock".into()).unwrap();

    cancelled.store(true, Ordering::Relaxed);

    assert_eq!(storage.remove(FileKind::Pack, &id(0)), Err(StorageError::Cancelled));
    storage.remove(FileKind::Lock, &id(1)).unwrap();
    assert_eq!(open(&target).list(FileKind::Lock), Ok(Vec::new()));
}

/// Checks the contract, and the faults that only a disk has.
fn check_on_disk(target: &BackupTarget, disk: &Disk) {
    check_contract(target);
    let storage = open(target);
    check_vanishing(&*storage, &disk.repository);

    // Copies of a repository often lack its empty folders.
    let temporary = disk.repository.join("tmp");
    fs::remove_dir(&temporary).unwrap();
    fs::remove_dir(disk.repository.join("locks")).unwrap();
    assert_eq!(storage.list(FileKind::Lock), Ok(Vec::new()));
    storage.write(FileKind::Lock, &id(1), "lock".into()).unwrap();

    disk.volume.fill();
    assert_eq!(
        storage.write(FileKind::Index, &id(2), vec![0; 1 << 20].into()),
        Err(StorageError::Full)
    );
    assert_eq!(storage.list(FileKind::Index), Ok(Vec::new()));
    assert_eq!(fs::read_dir(&temporary).unwrap().count(), 0);
    disk.volume.free();

    let running = format!("covey-{}-a", UNIX_EPOCH.elapsed().unwrap().as_millis());
    let files = ["covey-1-a", &running, "notes.txt"].map(|name| temporary.join(name));
    for file in &files {
        fs::write(file, "half").unwrap();
    }
    storage.remove_leftovers().unwrap();
    assert_eq!(files.map(|file| file.exists()), [false, true, true]);

    disk.volume.make_read_only();
    assert_eq!(storage.write(FileKind::Index, &id(2), "index".into()), Err(StorageError::ReadOnly));
    assert_eq!(storage.read(FileKind::Key, &id(0)).unwrap(), "key");
}

/// Replaces an open repository by an empty folder, as unmounting its disk does.
fn check_vanishing(storage: &dyn Storage, repository: &Path) {
    storage.read(FileKind::Config, "").unwrap();
    let away = repository.with_extension("away");
    fs::rename(repository, &away).unwrap();
    fs::create_dir(repository).unwrap();

    for result in [
        storage.write(FileKind::Pack, &id(99), "pack".into()),
        storage.list(FileKind::Index).map(drop),
        storage.read(FileKind::Pack, &id(0)).map(drop),
        storage.remove(FileKind::Pack, &id(0)),
    ] {
        assert!(matches!(result, Err(StorageError::Vanished(_))), "{result:?}");
    }

    assert_eq!(fs::read_dir(repository).unwrap().count(), 0);
    fs::rename(away, repository).unwrap();
}

fn open(target: &BackupTarget) -> Arc<dyn Storage> {
    storage::open(&storage::complete(target).unwrap(), Patience::Interactive, Arc::default())
        .unwrap()
}

fn log_in(target: &BackupTarget) -> Result<(), StorageError> {
    open(target).list(FileKind::Config).map(drop)
}

fn id(number: u8) -> String {
    format!("{number:02x}").repeat(32)
}
