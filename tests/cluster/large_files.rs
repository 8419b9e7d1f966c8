//! Large stored files, stores without room for them, and stores that a disk damages.

use std::{
    fs::{self, File},
    io::{self, ErrorKind, Read as _},
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
    thread,
    time::Duration,
};

use covey_cluster::{
    Caller, Cluster, Node, TIMEOUT, Volume, api::ProblemKind, await_ok, eventually,
};

use crate::{consensus::increment_counter, content::StoredFile};

const GIGABYTE: usize = 1 << 30;
/// Timeout of a transfer. Four receivers share the CPUs with their publisher.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(600);
/// Size of a small volume, in MiB.
const VOLUME_MIB: u32 = 256;
/// Sizes of a file that does not fit on the volume, and of one that does.
const LARGE_FILE_BYTES: usize = 256 << 20;
const SMALL_FILE_BYTES: usize = 32 << 20;
/// Quota in MiB: less than the two files.
const QUOTA_MIB: u64 = 48;
/// Size of a version of an agent's file. A journal takes at most 8 MiB at once, so the chunks of
/// such a version get their files as soon as it is kept.
const VERSION_BYTES: u64 = 10 << 20;
/// Rates in Mbit/s of a link that carries few parts, and of one that holds nothing up.
const SLOW_LINK_MBIT: u32 = 16;
const FAST_LINK_MBIT: u32 = 10_000;

#[test]
fn gigabyte_reaches_four_nodes_although_its_publisher_leaves_half_way() {
    let Some(mut cluster) = Cluster::new(5, 0) else { return };
    let (publisher, receivers) = cluster.nodes.split_first_mut().unwrap();
    let file = &StoredFile::new(&publisher.caller().unwrap(), GIGABYTE, TRANSFER_TIMEOUT).unwrap();
    let parts = object_files(publisher);
    let callers: Vec<Caller> = receivers.iter().map(|node| node.caller().unwrap()).collect();
    let has_part = |node: &Node, part: &PathBuf| node.data().join(part).exists();

    // The last 32 MiB that a node has received stay in its memory, unseen by this test. Receivers
    // that share all parts at once would all get the same ones last.
    let limit_receivers = |rate| {
        for node in &*receivers {
            node.lan().limit(node.host(), rate);
        }
    };
    limit_receivers(SLOW_LINK_MBIT);

    let mut archives: Vec<_> = thread::scope(|scope| {
        let fetch_threads: Vec<_> = callers
            .iter()
            .map(|caller| scope.spawn(move || file.fetch(caller, TRANSFER_TIMEOUT).unwrap()))
            .collect();
        let mut unchecked_parts = &parts[..];
        eventually("the receivers have all parts together", TRANSFER_TIMEOUT, || {
            while let [part, later_parts @ ..] = unchecked_parts {
                if !receivers.iter().any(|node| has_part(node, part)) {
                    return Err(format!("{} parts are missing", unchecked_parts.len()));
                }
                unchecked_parts = later_parts;
            }
            Ok(())
        });
        publisher.kill();
        let counts: Vec<usize> = receivers
            .iter()
            .map(|node| parts.iter().filter(|part| has_part(node, part)).count())
            .collect();
        println!("of {} parts, the receivers had {counts:?}", parts.len());
        let is_under_way = fetch_threads.iter().any(|fetch_thread| !fetch_thread.is_finished());
        assert!(is_under_way, "the publisher left too late");

        limit_receivers(FAST_LINK_MBIT);
        fetch_threads
            .into_iter()
            .map(|fetch_thread| fetch_thread.join().unwrap())
            .collect()
    });

    // Comparing one archive is enough, because all receivers have verified the same hashes.
    file.compare(archives.pop().unwrap());
}

#[test]
fn full_disk_damage_and_quota_stop_nothing_else() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.nodes[2].kill();
    let _volume = Volume::under(&cluster.nodes[2].data(), VOLUME_MIB);
    cluster.nodes[2].start();
    cluster.await_all();
    let [source, provider, full_node] = &cluster.nodes[..] else {
        panic!("three nodes")
    };
    let [source_caller, provider_caller, full_caller] =
        [source, provider, full_node].map(|node| node.caller().unwrap());

    let large_file = StoredFile::new(&source_caller, LARGE_FILE_BYTES, TIMEOUT).unwrap();
    let error = large_file.fetch(&full_caller, TIMEOUT).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Other, "no answer: {error}");
    let status = full_node.status();
    assert!(status.writable, "{status:?}");
    await_ok("the node takes part in consensus", || increment_counter(full_node));

    let small_file = StoredFile::new(&source_caller, SMALL_FILE_BYTES, TIMEOUT).unwrap();
    drop(small_file.fetch(&provider_caller, TIMEOUT).unwrap());
    for part in object_files(provider) {
        let file = File::options()
            .read(true)
            .write(true)
            .open(provider.data().join(part))
            .unwrap();
        let mut byte = [0];
        file.read_exact_at(&mut byte, 0).unwrap();
        file.write_all_at(&[byte[0] ^ 1], 0).unwrap();
    }
    let address = format!("{}?from={}", small_file.address, provider.id());
    small_file.compare(full_caller.content("GET", &address, &[], TIMEOUT).unwrap());
    assert!(provider.log().contains("object of the content store is damaged"));

    source.cli_ok(&["setting", "set", &format!("content.quota={QUOTA_MIB}"), "--here"]);
    let check_quota = || match size(source) {
        size if size > QUOTA_MIB << 20 => Err(format!("{size} bytes")),
        _ => Ok(()),
    };
    eventually("unused files are deleted", TIMEOUT, check_quota);
    assert!(StoredFile::new(&source_caller, LARGE_FILE_BYTES, TIMEOUT).is_err());
    check_quota().unwrap();

    // The store protects the first small file for ten seconds after its upload.
    await_ok("another file displaces it", || {
        StoredFile::new(&source_caller, SMALL_FILE_BYTES, TIMEOUT)
    });
    check_quota().unwrap();
}

#[test]
fn chunks_of_old_snapshots_leave_room_for_a_film() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    cluster.nodes.iter_mut().for_each(Node::kill);
    let _volumes: Vec<Volume> = cluster
        .nodes
        .iter()
        .map(|node| Volume::under(&node.data(), 200))
        .collect();
    cluster.nodes.iter_mut().for_each(Node::start);
    cluster.await_all();
    let folder = start_with_data(&cluster.nodes[0]);

    for version in 0..14 {
        write_version(&folder, version, &cluster.nodes[1]);
    }

    for node in &cluster.nodes {
        let film = node.data().join("film");
        eventually("a film of 100 MiB fits", TIMEOUT, || {
            let write_result =
                fs::write(&film, vec![1; 100 << 20]).map_err(|error| error.to_string());
            fs::remove_file(&film).unwrap();
            write_result
        });
    }
}

#[test]
fn snapshot_of_a_stopped_agent_is_repaired_after_a_start() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    let [host_node, standby] = &mut cluster.nodes[..] else {
        panic!("two nodes")
    };
    let folder = start_with_data(host_node);
    let chunks = write_version(&folder, 1, standby);
    host_node.cli_ok(&["stop", "db", "--wait", "0s"]);
    standby.kill();
    let chunks: Vec<PathBuf> = chunks.iter().map(|chunk| standby.data().join(chunk)).collect();
    let intact_contents: Vec<Vec<u8>> =
        chunks.iter().map(|chunk| fs::read(chunk).unwrap()).collect();
    for (chunk, bytes) in chunks.iter().zip(&intact_contents) {
        fs::write(chunk, vec![0; bytes.len()]).unwrap();
    }

    host_node.kill();
    standby.start();
    standby.await_problem(ProblemKind::DataDamaged);
    host_node.start();

    standby.await_no_problem(ProblemKind::DataDamaged);
    eventually("all chunks are intact", TIMEOUT, || {
        let is_damaged =
            |(chunk, bytes): &(&PathBuf, &Vec<u8>)| fs::read(chunk).ok().as_ref() != Some(*bytes);
        chunks
            .iter()
            .zip(&intact_contents)
            .find(is_damaged)
            .map_or(Ok(()), |(chunk, _)| Err(format!("{chunk:?}")))
    });
}

/// Starts the agent `db`, which does nothing, on `node`. Returns its data folder.
fn start_with_data(node: &Node) -> PathBuf {
    let path_file = node.data().join("folder-of-db");
    let script = format!(r#"printf %s "$COVEY_DATA" > {}; exec sleep 3600"#, path_file.display());
    let start = ["start", "db", "--on", node.name(), "--keep-data", "--copy-every", "1s"];
    node.cli_ok(&[&start[..], &["--", "sh", "-c", &script]].concat());
    let read_path = || {
        fs::read_to_string(&path_file)
            .ok()
            .filter(|folder| !folder.is_empty())
    };
    await_ok("the program runs", || read_path().ok_or_else(String::new)).into()
}

/// Replaces the file in a data folder with random bytes, and waits until `standby` retains a
/// snapshot with them. Returns the chunks that are new on the standby.
fn write_version(folder: &Path, version: u32, standby: &Node) -> Vec<PathBuf> {
    let old_objects = object_files(standby);
    let next_file = folder.with_file_name(format!("next-{version}"));
    let mut random = File::open("/dev/urandom").unwrap().take(VERSION_BYTES);
    io::copy(&mut random, &mut File::create(&next_file).unwrap()).unwrap();
    let written_at = fs::metadata(&next_file).unwrap().modified().unwrap();
    fs::rename(next_file, folder.join("db")).unwrap();
    let check_retained = || {
        let stat = |file: &PathBuf| fs::metadata(standby.data().join(file)).ok();
        let mut new_objects = object_files(standby);
        new_objects.retain(|file| !old_objects.contains(file));
        let stats: Vec<_> = new_objects.iter().filter_map(stat).collect();
        let arrived_bytes: u64 = stats.iter().map(fs::Metadata::len).sum();
        let last_arrival = stats
            .iter()
            .map(|stat| stat.modified().unwrap())
            .max()
            .unwrap_or(written_at);
        // The snapshot is retained once a list of owned objects was written after the last new
        // object.
        let owners = fs::read_dir(standby.data().join("content/owners"))
            .into_iter()
            .flatten();
        let mut lists = owners.flatten().filter(|list| list.path().extension().is_none());
        let is_retained = lists.any(|list| {
            list.metadata()
                .and_then(|metadata| metadata.modified())
                .is_ok_and(|modified_at| modified_at >= last_arrival)
        });
        // Pages are smaller, and may belong to a snapshot that is not kept.
        new_objects.retain(|file| stat(file).is_some_and(|stat| stat.len() >= 16 << 10));
        if arrived_bytes > VERSION_BYTES && is_retained {
            Ok(new_objects)
        } else {
            Err(format!("{arrived_bytes} bytes"))
        }
    };
    await_ok("the standby keeps the version", check_retained)
}

/// Returns the files of all stored objects, relative to the data folder of the node.
fn object_files(node: &Node) -> Vec<PathBuf> {
    let data = node.data();
    let folders = fs::read_dir(data.join("content"))
        .unwrap()
        .map(|folder| folder.unwrap().path());
    // The first byte of the hashes names the folders of objects.
    let folders = folders.filter(|folder| folder.file_name().unwrap().len() == 2);
    let files = folders.flat_map(|folder| fs::read_dir(folder).unwrap());
    files
        .map(|file| file.unwrap().path().strip_prefix(&data).unwrap().to_owned())
        .collect()
}

/// Returns the size of the content store of a node, in bytes.
fn size(node: &Node) -> u64 {
    let files = object_files(node).into_iter().map(|file| node.data().join(file));
    // A file may be deleted meanwhile.
    files
        .map(|file| fs::metadata(file).map_or(0, |metadata| metadata.len()))
        .sum()
}
