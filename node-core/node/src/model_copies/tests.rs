//! Copies between two folders, through a pipe in place of a tunnel.

use std::{
    fmt::Debug,
    fs,
    path::{Path, PathBuf},
};

use covey_types::{NodeId, wire};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::json;
use tempfile::{TempDir, tempdir};
use tokio::io::{AsyncReadExt as _, copy, duplex, split};

use super::{
    gguf::{self, BLOCK_LEN, GgufDownload},
    layers,
    message::*,
    pull::is_digest_of,
    queue::{CopyQueue, CopyRecord},
    reader::SourceReader,
    registry::parse_range,
    source,
};
use crate::rpc::check_corpus;

/// Bytes that a source sends besides those of files: its listing and some hashes.
const OVERHEAD: u64 = 1_024;
const MEMBER: NodeId = NodeId([1; 32]);

#[tokio::test]
async fn cut_download_continues_after_its_last_block() {
    let site = Folders::new();
    let model = site.write("a.gguf", BLOCK_LEN + 100_000);

    let cut = site.download(&model, BLOCK_LEN + 50_000).await;
    assert!(matches!(cut, Err(CopyError::Interrupted(_))), "{cut:?}");
    assert!(!site.target("a.gguf").exists());
    site.download(&model, 100_000 + OVERHEAD).await.unwrap();

    assert!(fs::read(site.target("a.gguf")).unwrap() == fs::read(model).unwrap());
    assert!(!site.target("drafts/a.gguf").exists());
}

#[tokio::test]
async fn draft_with_wrong_or_surplus_bytes_is_repaired() {
    let site = Folders::new();
    let model = site.write("a.gguf", 5_000);
    fs::create_dir_all(site.target("drafts")).unwrap();
    fs::write(site.target("drafts/a.gguf"), [7; 9_000]).unwrap();

    site.download(&model, u64::MAX).await.unwrap();

    assert_eq!(fs::read(site.target("a.gguf")).unwrap(), fs::read(model).unwrap());
}

#[tokio::test]
async fn equal_file_is_not_sent_and_a_different_file_is_not_replaced() {
    let site = Folders::new();
    let model = site.write("a.gguf", 5_000);
    site.download(&model, u64::MAX).await.unwrap();

    site.download(&model, OVERHEAD).await.unwrap();
    fs::write(site.target("a.gguf"), [7; 5_000]).unwrap();
    let refusal = site.download(&model, u64::MAX).await;

    assert!(matches!(refusal, Err(CopyError::Refused(_))), "{refusal:?}");
    assert_eq!(fs::read(site.target("a.gguf")).unwrap(), [7; 5_000]);
}

#[tokio::test]
async fn split_model_arrives_with_all_its_parts() {
    let site = Folders::new();
    let second = site.write("a-00002-of-00002.gguf", 200);
    assert!(site.download(&second, u64::MAX).await.is_err(), "a part is missing");
    site.write("a-00001-of-00002.gguf", 100);

    site.download(&second, u64::MAX).await.unwrap();

    let size = |part| fs::metadata(site.target(&format!("a-0000{part}-of-00002.gguf"))).unwrap();
    assert_eq!([size(1).len(), size(2).len()], [100, 200]);
}

#[test]
fn only_gguf_files_leave_and_none_leaves_the_folder_of_the_receiver() {
    let site = Folders::new();
    let key = site.0.path().join("key.gguf");
    fs::write(&key, "a private key").unwrap();
    let named = |name: &str| [GgufFile { name: name.to_owned(), size: 4, modified_us: 0 }];

    assert!(source::open_gguf(&key).is_err());
    assert!(source::open_gguf(&site.write("notes.txt", 10)).is_err());
    assert_eq!(gguf::check_names(&named("Llama 3.GGUF")), Ok(()));
    for name in ["../a.gguf", "/a.gguf", "a\\b.gguf", "c:a.gguf", ".gguf", "identity", "a\n.gguf"] {
        assert!(gguf::check_names(&named(name)).is_err(), "{name}");
    }
}

#[cfg(unix)]
#[test]
fn layer_that_links_out_of_the_store_is_refused() {
    let site = Folders::new();
    let store = site.0.path();
    let hash = "a".repeat(64);
    let layer = json!({ "digest": format!("sha256:{hash}"), "size": 10 });
    fs::write(store.join("m"), json!({ "config": layer, "layers": [layer] }).to_string()).unwrap();
    fs::create_dir(store.join("blobs")).unwrap();
    let (key, blob) = (site.write("key", 10), store.join(format!("blobs/sha256-{hash}")));

    std::os::unix::fs::symlink(&key, &blob).unwrap();
    assert!(source::open_layers(store, Path::new("m")).is_err());
    fs::rename(key, blob).unwrap();
    assert!(source::open_layers(store, Path::new("m")).is_ok());
}

#[cfg(unix)]
#[test]
fn names_and_paths_of_ollama_are_understood() {
    let path = |name| Some(layers::manifest_path(name)?.display().to_string());
    let modelfile = "# FROM smol:latest\n\nFROM /my models/blobs/sha256-ab\nTEMPLATE x\n";
    let stray_layer = json!({ "config": { "digest": "sha256:../key", "size": 1 }, "layers": [] });

    assert_eq!(path("smol:1b").unwrap(), "manifests/registry.ollama.ai/library/smol/1b");
    assert_eq!(path("ada/smol:1b").unwrap(), "manifests/registry.ollama.ai/ada/smol/1b");
    assert_eq!(path("nas:5000/ada/smol:1b").unwrap(), "manifests/nas:5000/ada/smol/1b");
    assert_eq!([path("../a:b"), path("a:.."), path("a/b/c/d:e"), path("a")], [const { None }; 4]);
    assert_eq!(layers::store_of(modelfile), Some(PathBuf::from("/my models")));
    assert_eq!(layers::store_of("FROM smol:latest"), None);
    assert!(layers::parse(&stray_layer.to_string()).is_err());
}

#[test]
fn pulled_manifest_without_its_line_break_is_the_same_model() {
    let digest = "44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a";

    assert!(is_digest_of(digest, "{}") && is_digest_of(digest, "{}\n"));
    assert!(!is_digest_of(digest, "[]\n"));
}

#[test]
fn range_stays_within_its_layer() {
    let ranges = ["bytes=2-5", "bytes=2-", "bytes=2-99", "bytes=10-", "bytes=5-2", "bytes=-3"];

    let parsed = ranges.map(|range| parse_range(range, 10));

    assert_eq!(parsed, [Some((2, 5)), Some((2, 9)), Some((2, 9)), None, None, None]);
}

#[tokio::test]
async fn copies_and_offers_outlast_a_restart_but_verified_bytes_do_not() {
    let site = Folders::new();
    let (queue, record) = (site.queue(), record());
    let listing = ModelListing::Gguf(Vec::new());
    queue.add(record.clone()).await.unwrap();
    queue.begin(&record, &listing, 10);
    queue.set_progress(&record, 4);
    queue.offer(MEMBER, "/b.gguf".to_owned()).await.unwrap();

    let restarted = site.queue();

    assert_eq!(restarted.views()[0].state, ModelCopyState::Queued);
    assert_eq!([&queue, &restarted].map(|queue| queue.begin(&record, &listing, 10)), [4, 0]);
    assert!(restarted.is_offered(MEMBER, "/b.gguf"));
    assert!(!restarted.is_offered(NodeId([2; 32]), "/b.gguf"));
    assert!(!restarted.is_offered(MEMBER, "/c.gguf"));
}

#[tokio::test]
async fn failed_copy_keeps_its_bytes_until_it_is_cancelled() {
    let site = Folders::new();
    let (queue, record) = (site.queue(), record());
    queue.add(record.clone()).await.unwrap();
    fs::create_dir_all(queue.drafts("a.gguf")).unwrap();

    queue.settle(&record, Err(CopyError::interrupted("asleep"))).await;
    assert_eq!(queue.views()[0].state, ModelCopyState::Waiting);
    queue.settle(&record, Err(CopyError::refused("no room"))).await;
    queue.sweep().await;
    assert_eq!(queue.views()[0].state, ModelCopyState::Failed);
    assert!(queue.drafts("a.gguf").exists());

    queue.remove("a.gguf").await.unwrap();
    queue.withdrawn(&record).await;
    queue.sweep().await;
    assert!(!queue.drafts("a.gguf").exists());
}

#[test]
fn start_query_keeps_its_encoding() {
    check_corpus::<StartCopyQuery>();
}

#[test]
fn cancel_query_keeps_its_encoding() {
    check_corpus::<CancelCopyQuery>();
}

#[test]
fn list_query_keeps_its_encoding() {
    check_corpus::<CopiesQuery>();
}

#[test]
fn messages_of_the_tunnel_keep_their_encoding() {
    check_messages::<(ModelFilesRequest, ListingResponse, FileRequest)>("model_files");
}

fn check_messages<T: Debug + Serialize + DeserializeOwned>(name: &str) {
    let write = |message: &T| wire::to_bytes(message).unwrap();
    let read = |bytes| wire::from_bytes(bytes).ok();
    covey_simulator::corpus::check(name, |from| T::deserialize(from), write, read);
}

fn record() -> CopyRecord {
    let view = ModelCopyView {
        model: "a.gguf".to_owned(),
        from: MEMBER,
        to: NodeId([2; 32]),
        state: ModelCopyState::Queued,
        done_bytes: 0,
        total_bytes: 10,
        reason: None,
        path: None,
    };
    CopyRecord::new(view, SourceItem::File { path: "/a.gguf".to_owned() }, MEMBER)
}

/// Folder of a source, with the folder `models` of a receiver in it.
struct Folders(TempDir);

impl Folders {
    fn new() -> Self {
        Self(tempdir().unwrap())
    }

    fn target(&self, name: &str) -> PathBuf {
        self.0.path().join("models").join(name)
    }

    fn queue(&self) -> CopyQueue {
        CopyQueue::open(self.0.path().join("copies.json"), self.target(""))
    }

    /// Writes a file that begins like a GGUF file, and repeats no block.
    fn write(&self, name: &str, size: u64) -> PathBuf {
        let mut bytes = vec![0; size.try_into().unwrap()];
        blake3::Hasher::new().finalize_xof().fill(&mut bytes);
        bytes[..4].copy_from_slice(b"GGUF");
        let path = self.0.path().join(name);
        fs::write(&path, bytes).unwrap();
        path
    }

    /// Downloads a model through a pipe that breaks after the source has sent `budget` bytes.
    async fn download(&self, model: &Path, budget: u64) -> Result<(), CopyError> {
        let (source_end, upstream) = duplex(1 << 16);
        let (receiver_end, downstream) = duplex(1 << 16);
        let relay = async move {
            let (from_source, mut to_source) = split(upstream);
            let (mut from_receiver, mut to_receiver) = split(downstream);
            let mut from_source = from_source.take(budget);
            tokio::select! {
                _ = copy(&mut from_source, &mut to_receiver) => {}
                _ = copy(&mut from_receiver, &mut to_source) => {}
            }
        };
        let (folder, drafts) = (self.target(""), self.target("drafts"));
        let download = async {
            let (reader, listing) = SourceReader::start(Box::new(receiver_end)).await?;
            let ModelListing::Gguf(files) = listing else {
                panic!("{listing:?}")
            };
            let progress = |_: u64| {};
            let (folder, drafts) = (folder.as_path(), drafts.as_path());
            GgufDownload { reader, folder, drafts, verified: 0, progress: &progress }
                .run(&files)
                .await
        };
        let source = source::send(source::open_gguf(model), Box::new(source_end));
        tokio::join!(Box::pin(download), Box::pin(source), relay).0
    }
}
