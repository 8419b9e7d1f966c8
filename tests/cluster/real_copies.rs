//! Copies of models between computers: with real servers, and with a file of 5 GiB.

use std::{
    fs::{self, File},
    os::unix::fs::FileExt as _,
    path::Path,
    process::Command,
    time::Duration,
};

use covey_cluster::{
    Cluster, ModelSoftware, Node, RealServer,
    api::{
        CopyModel, ListModelCopies, ModelCopyState, ModelCopyView, ProblemKind, ProgramPolicy,
        SetPrograms,
    },
    eventually, read_to_end,
};
use serde_json::json;

use crate::models::ask;

const TIMEOUT: Duration = Duration::from_secs(180);
/// Timeout for the large file, which debug builds encrypt on a busy machine.
const LARGE_TIMEOUT: Duration = Duration::from_mins(20);
const LARGE_BYTES: u64 = 5 << 30;
/// Memory by which a node may grow during a copy, in KiB.
const MAX_GROWTH_KIB: u64 = 96 << 10;
/// Rate at which the small model takes half a minute, so that a cut falls within its transfer.
const SLOW_MBIT: u32 = 40;
const FAST_MBIT: u32 = 10_000;
const MODEL: &str = ModelSoftware::CHAT_MODEL;

#[test]
fn model_of_one_ollama_reaches_a_second_across_a_cut_and_answers_there() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    let [source, receiver] = &mut *cluster.nodes else {
        panic!("two nodes")
    };
    let software = ModelSoftware::install();
    let (mut full, empty) = (software.ollama(source), software.empty_ollama(receiver));
    full.share(source, "full");
    empty.share(receiver, "empty");
    source.await_models(2);
    let weights = fs::metadata(software.gguf()).unwrap().len();
    let data_before = folder_bytes(&receiver.data());
    source.lan().limit(source.host(), SLOW_MBIT);
    source.await_reply(&CopyModel { model: MODEL.to_owned(), from: None, to: Some(receiver.id()) });

    await_copy(receiver, TIMEOUT, |copy| copy.done_bytes > weights / 2);
    source.unplug();
    await_copy(receiver, TIMEOUT, |copy| copy.state == ModelCopyState::Waiting);
    receiver.kill();
    source.lan().limit(source.host(), FAST_MBIT);
    let received_before = received_bytes(receiver);
    source.plug();
    receiver.start();
    await_copy(receiver, TIMEOUT, |copy| copy.state == ModelCopyState::Done);

    let received = received_bytes(receiver) - received_before;
    assert!(received < weights * 3 / 4, "{received} of {weights} bytes came after the cut");
    let manifest = format!("manifests/registry.ollama.ai/library/{MODEL}/latest");
    let read = |server: &RealServer| fs::read(server.models_folder().join(&manifest)).unwrap();
    assert_eq!(read(&empty), read(&full));
    let stored = folder_bytes(&empty.models_folder()) + folder_bytes(&receiver.data());
    assert!(stored < data_before + weights * 3 / 2, "{stored} bytes hold a model of {weights}");
    full.kill();
    eventually("only the copy is listed for the second server", TIMEOUT, || {
        let rows = receiver.catalog().models;
        let own = rows.iter().filter(|row| row.agent.as_str() == "empty");
        let names: Vec<&str> = own.map(|row| row.model.as_str()).collect();
        if names == [format!("{MODEL}:latest")] {
            Ok(())
        } else {
            Err(format!("{rows:?}"))
        }
    });
    let messages = json!([{ "role": "user", "content": "Hello" }]);
    let chat = json!({ "model": MODEL, "messages": messages, "max_tokens": 4 });
    let response = ask(receiver, &chat, read_to_end).unwrap();
    assert!(response.starts_with("HTTP/1.1 200 "), "{response}");
}

#[test]
fn ollama_takes_no_damaged_model_and_none_against_the_policy_of_its_computer() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [source, receiver] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let software = ModelSoftware::install();
    let (full, empty) = (software.ollama(source), software.empty_ollama(receiver));
    damage_weights(&full, fs::metadata(software.gguf()).unwrap().len());
    receiver.request(&SetPrograms { programs: ProgramPolicy::Own });
    full.share(source, "full");
    empty.share(receiver, "empty");
    source.await_models(2);
    receiver.await_models(2);

    let refusal = source.cli(&["model", "copy", MODEL, "--to", receiver.name()]);
    receiver.await_reply(&CopyModel { model: MODEL.to_owned(), from: None, to: None });
    let copy = await_copy(receiver, TIMEOUT, |copy| copy.state == ModelCopyState::Failed);

    assert!(refusal.stderr.contains("start the copy on that computer"), "{refusal:?}");
    assert!(copy.reason.as_ref().unwrap().contains("damaged"), "{copy:?}");
    assert!(!empty.models_folder().join("manifests/registry.ollama.ai").exists());
    receiver.await_problem(ProblemKind::ModelCopyFailed);
}

#[test]
fn model_of_llama_server_arrives_as_a_file() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [source, receiver] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let software = ModelSoftware::install();
    let server = software.llama_server(source, "small", &[]);
    server.share(source, "llama");
    receiver.await_models(1);

    let copies: Vec<ModelCopyView> = receiver.cli_as(&["model", "copy", "small"]);

    assert_equal_files(&software.gguf(), &copies[0]);
}

#[test]
fn file_of_five_gibibytes_resumes_and_passes_with_flat_memory() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [source, receiver] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("large.gguf");
    let file = File::create(&path).unwrap();
    file.set_len(LARGE_BYTES).unwrap();
    for offset in (0..LARGE_BYTES).step_by(1 << 20) {
        file.write_all_at(format!("GGUF{offset}").as_bytes(), offset).unwrap();
    }
    let memory_before = [source, receiver].map(Node::reset_peak);

    source.cli_ok(&["model", "copy", path.to_str().unwrap(), "--to", receiver.name(), "--detach"]);
    await_copy(receiver, LARGE_TIMEOUT, |copy| copy.done_bytes > LARGE_BYTES / 2);
    source.unplug();
    await_copy(receiver, TIMEOUT, |copy| copy.state == ModelCopyState::Waiting);
    let received_before = received_bytes(receiver);
    source.plug();
    let copy = await_copy(receiver, LARGE_TIMEOUT, |copy| copy.state == ModelCopyState::Done);

    assert_equal_files(&path, &copy);
    assert!(received_bytes(receiver) - received_before < LARGE_BYTES * 3 / 4);
    assert!(folder_bytes(&receiver.data()) < LARGE_BYTES * 5 / 4);
    for (node, before) in [source, receiver].into_iter().zip(memory_before) {
        let growth = node.peak_memory_kib().saturating_sub(before);
        assert!(growth < MAX_GROWTH_KIB, "{} grew by {growth} KiB", node.name());
    }
}

/// Waits until the only copy of the cluster meets a condition, and returns that copy.
fn await_copy(
    receiver: &Node,
    timeout: Duration,
    is_met: impl Fn(&ModelCopyView) -> bool,
) -> ModelCopyView {
    let check = || {
        let copy = receiver.request(&ListModelCopies {}).copies.pop().ok_or("no copy")?;
        assert!(is_met(&copy) || copy.state != ModelCopyState::Failed, "{copy:?}");
        if is_met(&copy) {
            Ok(copy)
        } else {
            Err(format!("{copy:?}"))
        }
    };
    eventually("the copy reaches the expected state", timeout, check).0
}

/// Returns the bytes that the host of a node has received from the LAN.
fn received_bytes(node: &Node) -> u64 {
    let read = || fs::read_to_string("/proc/thread-self/net/dev").unwrap();
    let devices = node.lan().inside(node.host(), read);
    let counters = devices
        .lines()
        .find_map(|line| line.trim().strip_prefix("eth0:"))
        .unwrap();
    counters.split_whitespace().next().unwrap().parse().unwrap()
}

/// Returns the space that the files in a folder take on the disk.
fn folder_bytes(folder: &Path) -> u64 {
    let output = Command::new("du")
        .args(["-s", "--block-size=1"])
        .arg(folder)
        .output()
        .unwrap();
    String::from_utf8(output.stdout)
        .unwrap()
        .split('\t')
        .next()
        .unwrap()
        .parse()
        .unwrap()
}

fn assert_equal_files(original: &Path, copy: &ModelCopyView) {
    let status = Command::new("cmp")
        .arg(original)
        .arg(copy.path.as_ref().unwrap())
        .status();
    assert!(status.unwrap().success());
}

/// Flips the last byte of the layer with `size` bytes. The layer is a hard link to the
/// installation, so it is replaced and not changed.
fn damage_weights(server: &RealServer, size: u64) {
    let mut blobs = fs::read_dir(server.models_folder().join("blobs")).unwrap().flatten();
    let blob = blobs
        .find(|blob| blob.metadata().unwrap().len() == size)
        .unwrap()
        .path();
    let mut bytes = fs::read(&blob).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::remove_file(&blob).unwrap();
    fs::write(blob, bytes).unwrap();
}
