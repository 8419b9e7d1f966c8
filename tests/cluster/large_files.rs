//! Large stored files, stores without room for them, and stores that a disk damages.

use std::{
    fs::{self, File},
    io::{self, ErrorKind, Read as _},
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
    thread,
    time::Duration,
};

use covey_cluster::{Caller, Cluster, Node, Volume, eventually};
use serde_json::json;

use crate::{consensus::add, content::StoredFile};

const GIGABYTE: usize = 1 << 30;
/// Timeout of a transfer. Four receivers share the CPUs with their publisher.
const ARRIVAL: Duration = Duration::from_secs(600);
const PATIENCE: Duration = Duration::from_secs(60);
/// Size of a small volume, in MiB.
const ROOM: u32 = 256;
/// Sizes of a file that does not fit on the volume, and of one that does.
const LARGE: usize = 256 << 20;
const SMALL: usize = 32 << 20;
/// Quota in MiB: less than the two files.
const QUOTA: u64 = 48;

#[test]
fn gigabyte_reaches_four_nodes_although_its_publisher_leaves_half_way() {
    let Some(mut cluster) = Cluster::new(5, 0) else { return };
    let (publisher, receivers) = cluster.nodes.split_first_mut().unwrap();
    let file = &StoredFile::new(&publisher.caller().unwrap(), GIGABYTE, ARRIVAL).unwrap();
    let parts = objects(publisher);
    let callers: Vec<Caller> = receivers.iter().map(|node| node.caller().unwrap()).collect();
    let has = |node: &Node, part: &PathBuf| node.data().join(part).exists();

    let mut archives: Vec<_> = thread::scope(|scope| {
        let fetching: Vec<_> = callers
            .iter()
            .map(|caller| scope.spawn(move || file.fetch(caller, ARRIVAL).unwrap()))
            .collect();
        let mut rest = &parts[..];
        eventually("the receivers have all parts together", ARRIVAL, || {
            while let [part, others @ ..] = rest {
                if !receivers.iter().any(|node| has(node, part)) {
                    return Err(format!("{} parts are missing", rest.len()));
                }
                rest = others;
            }
            Ok(())
        });
        publisher.kill();
        let counts: Vec<usize> = receivers
            .iter()
            .map(|node| parts.iter().filter(|part| has(node, part)).count())
            .collect();
        println!("of {} parts, the receivers had {counts:?}", parts.len());
        assert!(counts.iter().any(|count| *count < parts.len()), "the publisher left too late");
        fetching.into_iter().map(|fetching| fetching.join().unwrap()).collect()
    });

    // The others have compared the same hashes.
    file.compare(archives.pop().unwrap());
}

#[test]
fn full_disk_damage_and_quota_stop_nothing_else() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.nodes[2].kill();
    let _volume = Volume::under(&cluster.nodes[2], ROOM);
    cluster.nodes[2].start();
    cluster.await_all();
    let [source, holder, full] = &cluster.nodes[..] else { panic!("three nodes") };
    let [at_source, at_holder, at_full] = [source, holder, full].map(|node| node.caller().unwrap());

    let large = StoredFile::new(&at_source, LARGE, PATIENCE).unwrap();
    let refused = large.fetch(&at_full, PATIENCE).unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::Other, "no answer: {refused}");
    let status = full.get("status.get", &json!({}));
    assert_eq!(status["writable"], true, "{status}");
    eventually("it takes part in decisions", PATIENCE, || add(full));

    let small = StoredFile::new(&at_source, SMALL, PATIENCE).unwrap();
    drop(small.fetch(&at_holder, PATIENCE).unwrap());
    for part in objects(holder) {
        let file = File::options().read(true).write(true).open(holder.data().join(part)).unwrap();
        let mut byte = [0];
        file.read_exact_at(&mut byte, 0).unwrap();
        file.write_all_at(&[byte[0] ^ 1], 0).unwrap();
    }
    let address = format!("{}?from={}", small.address, holder.id());
    small.compare(at_full.content("GET", &address, &[], PATIENCE).unwrap());
    assert!(holder.log().contains("object of the content store is damaged"));

    source.does(&["setting", "set", &format!("content.quota={QUOTA}"), "--here"]);
    let is_within_quota = || match size(source) {
        size if size > QUOTA << 20 => Err(format!("{size} bytes")),
        _ => Ok(()),
    };
    eventually("unused files are deleted", PATIENCE, is_within_quota);
    assert!(StoredFile::new(&at_source, LARGE, PATIENCE).is_err());
    is_within_quota().unwrap();
    StoredFile::new(&at_source, SMALL, PATIENCE).unwrap();
    is_within_quota().unwrap();
}

#[test]
fn chunks_of_old_snapshots_leave_room_for_a_film() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    cluster.nodes.iter_mut().for_each(Node::kill);
    let _volumes: Vec<Volume> = cluster.nodes.iter().map(|node| Volume::under(node, 200)).collect();
    cluster.nodes.iter_mut().for_each(Node::start);
    cluster.await_all();
    let folder = start_with_data(&cluster.nodes[0]);

    for version in 0..14 {
        write_version(&folder, version, 10 << 20, &cluster.nodes[1]);
    }

    for node in &cluster.nodes {
        let film = node.data().join("film");
        eventually("a film of 100 MiB fits", PATIENCE, || {
            let written = fs::write(&film, vec![1; 100 << 20]).map_err(|error| error.to_string());
            fs::remove_file(&film).unwrap();
            written
        });
    }
}

#[test]
fn snapshot_of_a_stopped_agent_is_repaired_after_a_start() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    let [home, standby] = &mut cluster.nodes[..] else { panic!("two nodes") };
    let folder = start_with_data(home);
    let chunks = write_version(&folder, 1, 1 << 20, standby);
    home.does(&["stop", "db"]);
    standby.kill();
    let chunks: Vec<PathBuf> = chunks.iter().map(|chunk| standby.data().join(chunk)).collect();
    let intact: Vec<Vec<u8>> = chunks.iter().map(|chunk| fs::read(chunk).unwrap()).collect();
    for (chunk, bytes) in chunks.iter().zip(&intact) {
        fs::write(chunk, vec![0; bytes.len()]).unwrap();
    }

    home.kill();
    standby.start();
    let has_problem = || standby.cli(&["status"]).json.to_string().contains("snapshot_damaged");
    eventually("the damage is a problem", 2 * PATIENCE, || {
        has_problem().then_some(()).ok_or_else(String::new)
    });
    home.start();

    eventually("the problem ends", 2 * PATIENCE, || {
        (!has_problem()).then_some(()).ok_or_else(String::new)
    });
    eventually("all chunks are intact", 2 * PATIENCE, || {
        let is_damaged =
            |(chunk, bytes): &(&PathBuf, &Vec<u8>)| fs::read(chunk).ok().as_ref() != Some(*bytes);
        chunks
            .iter()
            .zip(&intact)
            .find(is_damaged)
            .map_or(Ok(()), |(chunk, _)| Err(format!("{chunk:?}")))
    });
}

/// Starts the agent `db`, which does nothing, on `node`. Returns its data folder.
fn start_with_data(node: &Node) -> PathBuf {
    let note = node.data().join("folder-of-db");
    let script = format!(r#"printf %s "$COVEY_DATA" > {}; exec sleep 3600"#, note.display());
    let start = ["start", "db", "--on", node.name(), "--keep-data", "--copy-every", "1s"];
    node.does(&[&start[..], &["--", "sh", "-c", &script]].concat());
    let read = || fs::read_to_string(&note).ok().filter(|folder| !folder.is_empty());
    eventually("the program runs", PATIENCE, || read().ok_or_else(String::new)).0.into()
}

/// Replaces the file in a data folder by random bytes, and waits until `standby` keeps them. Returns the
/// chunks that are new there.
fn write_version(folder: &Path, version: u32, size: u64, standby: &Node) -> Vec<PathBuf> {
    let before = objects(standby);
    let next = folder.with_file_name(format!("next-{version}"));
    let mut random = File::open("/dev/urandom").unwrap().take(size);
    io::copy(&mut random, &mut File::create(&next).unwrap()).unwrap();
    let begun = fs::metadata(&next).unwrap().modified().unwrap();
    fs::rename(next, folder.join("db")).unwrap();
    let kept = || {
        let stat = |file: &PathBuf| fs::metadata(standby.data().join(file)).ok();
        let mut new = objects(standby);
        new.retain(|file| !before.contains(file));
        let stats: Vec<_> = new.iter().filter_map(stat).collect();
        let arrived: u64 = stats.iter().map(fs::Metadata::len).sum();
        let last = stats.iter().map(|stat| stat.modified().unwrap()).max().unwrap_or(begun);
        let owners = fs::read_dir(standby.data().join("content/owners")).into_iter().flatten();
        let mut lists = owners.flatten().filter(|list| list.path().extension().is_none());
        let is_kept = lists
            .any(|list| list.metadata().and_then(|it| it.modified()).is_ok_and(|at| at >= last));
        // Pages are smaller, and may belong to a snapshot that is not kept.
        new.retain(|file| stat(file).is_some_and(|stat| stat.len() >= 16 << 10));
        if arrived > size && is_kept { Ok(new) } else { Err(format!("{arrived} bytes")) }
    };
    eventually("the standby keeps the version", PATIENCE, kept).0
}

/// Returns the files of all stored objects, relative to the data folder of the node.
fn objects(node: &Node) -> Vec<PathBuf> {
    let data = node.data();
    let folders = fs::read_dir(data.join("content")).unwrap().map(|folder| folder.unwrap().path());
    // The first byte of the hashes names the folders of objects.
    let folders = folders.filter(|folder| folder.file_name().unwrap().len() == 2);
    let files = folders.flat_map(|folder| fs::read_dir(folder).unwrap());
    files.map(|file| file.unwrap().path().strip_prefix(&data).unwrap().to_owned()).collect()
}

/// Returns the size of the content store of a node, in bytes.
fn size(node: &Node) -> u64 {
    let files = objects(node).into_iter().map(|file| node.data().join(file));
    // A file may be deleted meanwhile.
    files.map(|file| fs::metadata(file).map_or(0, |metadata| metadata.len())).sum()
}
