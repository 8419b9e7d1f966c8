//! A second Covey, and restic, in the same repository.

use std::{io::Write as _, process::Stdio, thread, time::Duration};

use serde_json::json;

use super::{back_up, entries, folder, labels, prune, restore, target::Target, three_nights};
use crate::{FileKind, Progress, RepositoryError, Storage as _};

#[test]
fn restic_does_not_prune_beside_a_writer() {
    let (target, _) = three_nights();
    let repository = target.open();
    let files = folder();
    let writer = repository.writer("desk", &Progress::default()).unwrap();
    let staged = writer.stage(labels(4), entries(&files)).unwrap();

    target.restic(&["unlock"]);
    let refusal = target.restic_command(&["prune"]).output().unwrap();
    assert!(String::from_utf8_lossy(&refusal.stderr).contains("Covey on desk"), "{refusal:?}");

    let snapshot = writer.publish(staged).unwrap();
    drop(writer);
    target.restic(&["forget", "--keep-last", "1", "--prune"]);
    assert!(restore(&repository, &snapshot).unwrap() == files);
}

#[test]
fn pruning_waits_for_restic_and_keeps_its_snapshot() {
    let (target, _) = three_nights();
    let mut command = target.restic_command(&["backup", "--quiet", "--stdin", "--tag", "theirs"]);
    let mut restic = command.stdin(Stdio::piped()).spawn().unwrap();
    while target.list(FileKind::Lock).unwrap().is_empty() {
        assert_eq!(restic.try_wait().unwrap(), None);
        thread::sleep(Duration::from_millis(10));
    }

    let mut repository = target.open();
    repository.lock_policy.lease = Duration::from_secs(10);
    target.conditions.lock().operations = 0;
    let pruning =
        thread::spawn(move || repository.forget("desk", "home", "photos", &Progress::default()));
    while target.conditions.lock().operations < 8 && !pruning.is_finished() {
        thread::sleep(Duration::from_millis(10));
    }
    assert_eq!(target.paths(FileKind::Lock).len(), 1);
    assert_eq!(target.paths(FileKind::Snapshot).len(), 3);

    restic.stdin.take().unwrap().write_all(b"a letter").unwrap();
    assert!(restic.wait().unwrap().success());
    assert_eq!(pruning.join().unwrap(), Ok(3));
    assert_eq!(target.paths(FileKind::Pack).len(), 2);
    assert_eq!(target.restic(&["dump", "--tag", "theirs", "latest", "stdin"]), "a letter");
}

#[test]
fn a_renewed_lock_admits_a_second_writer_but_no_pruning() {
    let target = Target::new();
    let mut first = target.open();
    first.lock_policy.lease = Duration::from_millis(600);
    let writer = first.writer("desk", &Progress::default()).unwrap();
    let staged = writer.stage(labels(1), entries(&folder())).unwrap();

    let mut second = target.open().with_lock_owner("pi");
    second.lock_policy.lease = Duration::from_secs(4);
    back_up(&second, &folder()).unwrap();
    assert!(matches!(prune(&second), Err(RepositoryError::Locked { .. })));

    writer.publish(staged).unwrap();
    target.assert_restic_accepts();
}

#[test]
fn a_writer_that_slept_through_its_lease_publishes_nothing() {
    let target = Target::new();
    let mut sleeper = target.open();
    sleeper.lock_policy.lease = Duration::from_secs(86_400);
    let writer = sleeper.writer("desk", &Progress::default()).unwrap();
    let staged = writer.stage(labels(1), entries(&folder())).unwrap();

    let mut second = target.open().with_lock_owner("pi");
    second.lock_policy.lease = Duration::from_millis(100);
    prune(&second).unwrap();

    assert_eq!(writer.publish(staged), Err(RepositoryError::LockLost));
    assert!(target.paths(FileKind::Snapshot).is_empty());
}

#[test]
fn a_dead_lock_from_the_future_clears_by_itself() {
    let target = Target::new();
    let mut repository = target.open();
    repository.lock_policy.lease = Duration::from_millis(50);
    let lock = json!({ "time": "2099-01-01T00:00:00Z", "exclusive": true, "hostname": "gone" });
    repository
        .files
        .write(FileKind::Lock, &repository.files.cipher.encode(&lock).unwrap())
        .unwrap();

    back_up(&repository, &folder()).unwrap();
    assert!(target.paths(FileKind::Lock).is_empty());
}

#[test]
fn an_undecodable_or_denied_lock_expires() {
    for is_denied in [false, true] {
        let target = Target::new();
        let mut repository = target.open();
        repository.lock_policy.lease = Duration::from_millis(50);
        let bytes = repository.files.cipher.encrypt(b"a later format").unwrap();
        let id = repository.files.write(FileKind::Lock, &bytes).unwrap();
        target.conditions.lock().denied = is_denied.then(|| id.to_hex().to_string());

        back_up(&repository, &folder()).unwrap();
    }
}

#[test]
fn a_deletion_is_not_repeated_after_the_lock_has_expired() {
    let (target, _) = three_nights();
    let packs = target.paths(FileKind::Pack);
    target.conditions.lock().has_outage_at_removal = true;

    assert_eq!(prune(&target.open()), Err(RepositoryError::LockLost));
    assert!(packs.iter().all(|path| path.exists()));
}
