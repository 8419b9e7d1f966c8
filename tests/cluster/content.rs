//! Stored files reach every member, also after the loss of the node that got them first.

use std::{
    fs::{self, File},
    io::{self, Read as _},
    net::TcpStream,
    thread,
    time::Duration,
};

use covey_cluster::{Caller, Cluster, Node, eventually};
use serde_json::Value;
use tar::{Archive, Builder, Header};

const PATIENCE: Duration = Duration::from_secs(60);
const SIZE: usize = 64 << 20;
/// Number of the store's 256 folders that shows that some chunks have arrived.
const SOME: usize = 8;
/// Bytes that are compared at once.
const PART: usize = 1 << 20;

#[test]
fn files_arrive_although_their_source_is_killed_half_way() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let [source, holder, reader] = &mut cluster.nodes[..] else { panic!("three nodes") };
    let file = StoredFile::new(&source.caller().unwrap(), SIZE, PATIENCE).unwrap();
    drop(file.fetch(&holder.caller().unwrap(), PATIENCE).unwrap());

    let caller = reader.caller().unwrap();
    let found = thread::scope(|scope| {
        let reading = scope.spawn(|| file.fetch(&caller, PATIENCE));
        eventually("a part has arrived", PATIENCE, || match folders(reader) {
            count if count < SOME => Err(format!("{count} folders")),
            _ => Ok(()),
        });
        source.kill();
        reading.join().unwrap()
    });

    file.compare(found.unwrap());
}

fn folders(node: &Node) -> usize {
    fs::read_dir(node.data().join("content")).unwrap().count()
}

/// File of random bytes in the content store.
pub(crate) struct StoredFile {
    bytes: Vec<u8>,
    /// Address of the file at each node.
    pub(crate) address: String,
}

impl StoredFile {
    /// Stores a file at the node of `caller`.
    pub(crate) fn new(caller: &Caller, size: usize, limit: Duration) -> io::Result<Self> {
        let mut bytes = vec![0; size];
        File::open("/dev/urandom")?.read_exact(&mut bytes)?;
        let mut archive = Builder::new(Vec::new());
        let mut header = Header::new_gnu();
        header.set_size(size as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, "file", &*bytes)?;
        let stored = caller.content("POST", "tree", &archive.into_inner()?, limit)?;
        let stored: Value = serde_json::from_reader(stored)?;
        assert_eq!(stored["size"], size);
        Ok(Self { bytes, address: format!("tree/{}", stored["id"].as_str().unwrap()) })
    }

    /// Fetches the file to the node of `caller`. The response is an archive, and begins once the
    /// whole file has arrived.
    pub(crate) fn fetch(&self, caller: &Caller, limit: Duration) -> io::Result<TcpStream> {
        caller.content("GET", &self.address, &[], limit)
    }

    /// Checks that an archive contains this file.
    pub(crate) fn compare(&self, archive: TcpStream) {
        let mut archive = Archive::new(archive);
        let mut file = archive.entries().unwrap().next().unwrap().unwrap();
        assert_eq!(file.size(), self.bytes.len() as u64);
        let mut part = vec![0; PART];
        for expected in self.bytes.chunks(PART) {
            let part = &mut part[..expected.len()];
            file.read_exact(part).unwrap();
            assert!(part == expected, "the file has other bytes");
        }
    }
}
