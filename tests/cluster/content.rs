//! Stored files reach every member, also after the loss of the node that got them first.

use std::{
    fs::{self, File},
    io::{self, Read as _},
    net::TcpStream,
    thread,
    time::Duration,
};

use covey_cluster::{Caller, Cluster, Node, TIMEOUT, api::StoredTree, eventually};
use tar::{Archive, Builder, Header};

const FILE_BYTES: usize = 64 << 20;
/// Number of the store's 256 chunk folders whose existence shows that a transfer is under way.
const FOLDERS_MID_TRANSFER: usize = 8;
/// Bytes that are compared at once.
const COMPARE_BYTES: usize = 1 << 20;

#[test]
fn files_arrive_although_their_source_is_killed_half_way() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let [source, provider, reader] = &mut cluster.nodes[..] else {
        panic!("three nodes")
    };
    let file = StoredFile::new(&source.caller().unwrap(), FILE_BYTES, TIMEOUT).unwrap();
    drop(file.fetch(&provider.caller().unwrap(), TIMEOUT).unwrap());

    let caller = reader.caller().unwrap();
    let fetch_result = thread::scope(|scope| {
        let fetch_thread = scope.spawn(|| file.fetch(&caller, TIMEOUT));
        eventually("a part has arrived", TIMEOUT, || match count_chunk_folders(reader) {
            count if count < FOLDERS_MID_TRANSFER => Err(format!("{count} folders")),
            _ => Ok(()),
        });
        source.kill();
        fetch_thread.join().unwrap()
    });

    file.compare(fetch_result.unwrap());
}

fn count_chunk_folders(node: &Node) -> usize {
    fs::read_dir(node.data().join("content")).unwrap().count()
}

/// File of random bytes in the content store.
pub(crate) struct StoredFile {
    bytes: Vec<u8>,
    /// Path of the file in the content API, equal on all nodes.
    pub(crate) address: String,
}

impl StoredFile {
    /// Stores a file at the node of `caller`.
    pub(crate) fn new(caller: &Caller, size: usize, timeout: Duration) -> io::Result<Self> {
        let mut bytes = vec![0; size];
        File::open("/dev/urandom")?.read_exact(&mut bytes)?;
        let mut archive = Builder::new(Vec::new());
        let mut header = Header::new_gnu();
        header.set_size(size as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, "file", &*bytes)?;
        let response = caller.content("POST", "tree", &archive.into_inner()?, timeout)?;
        let tree: StoredTree = serde_json::from_reader(response)?;
        assert_eq!(tree.size, size as u64);
        Ok(Self { bytes, address: format!("tree/{}", tree.id) })
    }

    /// Fetches the file to the node of `caller`. The response is an archive, and begins once the
    /// whole file has arrived.
    pub(crate) fn fetch(&self, caller: &Caller, timeout: Duration) -> io::Result<TcpStream> {
        caller.content("GET", &self.address, &[], timeout)
    }

    /// Checks that an archive contains this file.
    pub(crate) fn compare(&self, archive: TcpStream) {
        let mut archive = Archive::new(archive);
        let mut file = archive.entries().unwrap().next().unwrap().unwrap();
        assert_eq!(file.size(), self.bytes.len() as u64);
        let mut part = vec![0; COMPARE_BYTES];
        for expected in self.bytes.chunks(COMPARE_BYTES) {
            let part = &mut part[..expected.len()];
            file.read_exact(part).unwrap();
            assert!(part == expected, "the file has other bytes");
        }
    }
}
