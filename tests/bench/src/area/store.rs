//! Stored files of a gibibyte: time until a fourth node has them, from one provider and from three.
//!
//! Each provider sends at most 500 Mbit/s, as over a good wireless link. Without the limit, all
//! nodes would share the CPUs of this machine, and several providers could save no time.

use std::{
    fs::{self, File},
    io::{self, Read as _},
    sync::Arc,
    time::Instant,
};

use covey_cluster::Lan;
use serde_json::Value;

use super::{RUNS, supervision::await_convergence};
use crate::{
    error::BenchError,
    figure::{Report, ratios},
    machine::ms,
    node::{Node, NodeNetwork},
    site::{Discovery, Site},
};

const FILE_BYTES: u64 = 1 << 30;
/// Maximum rate at which a provider sends, in Mbit/s.
const LINK_RATE_MBIT: u32 = 500;

pub(super) async fn measure(report: &mut Report, private: bool) -> Result<(), BenchError> {
    let Some(lan) = (if private { Lan::new(4) } else { None }) else {
        report.absent("fetch", "rate-limited links require network namespaces");
        return Ok(());
    };
    let site = Site::new()?;
    let mut nodes = Vec::new();
    for (name, host) in ["one", "two", "three", "four"].into_iter().zip(1..) {
        let place = NodeNetwork::Host(Arc::clone(&lan), host);
        let mut node = Node::new(&site, name, Discovery::KeyedMulticast, place)?;
        node.start().await?;
        nodes.push(node);
    }
    await_convergence(&nodes).await?;
    let mut one_provider_times = Vec::new();
    let mut three_provider_times = Vec::new();
    let [source, second, third, _] = nodes.as_slice() else {
        return Ok(());
    };
    let [single_provider_id, three_provider_id] =
        [store(&site, source, "single").await?, store(&site, source, "shared").await?];
    for provider in [second, third] {
        fetch(provider, &three_provider_id).await?;
    }
    for host in 1..=3 {
        lan.limit(host, LINK_RATE_MBIT);
    }
    for run in 0..=RUNS {
        let [.., reader] = nodes.as_mut_slice() else {
            return Ok(());
        };
        let times =
            (fetch(reader, &single_provider_id).await?, fetch(reader, &three_provider_id).await?);
        if run > 0 {
            one_provider_times.push(times.0);
            three_provider_times.push(times.1);
        }
        reader.kill()?;
        let content = site.path().join("four/content");
        fs::remove_dir_all(content).map_err(BenchError::io("empty a store"))?;
        reader.start().await?;
        await_convergence(&nodes).await?;
    }
    report.median("fetch_one", "ms", &one_provider_times);
    report.median("fetch_three", "ms", &three_provider_times);
    report.median("fetch", "ratio", &ratios(&three_provider_times, &one_provider_times));
    Ok(())
}

/// Stores a file of random bytes on `node` by sending it with a job. Returns the id of the stored
/// files.
async fn store(site: &Site, node: &Node, name: &str) -> Result<String, BenchError> {
    let path = site.path().join(name);
    let write_result = File::open("/dev/urandom")
        .and_then(|source| io::copy(&mut source.take(FILE_BYTES), &mut File::create(&path)?));
    write_result.map_err(BenchError::io("write a file"))?;
    let path_text = path.to_string_lossy();
    let job = node
        .covey(&["--json", "run", "--on", "one", "--send", &path_text, "--", "true"])
        .await?;
    let job: Value = serde_json::from_slice(&job).unwrap_or_default();
    let id = job.pointer("/spec/send").and_then(Value::as_str).map(str::to_owned);
    id.ok_or_else(|| BenchError::Refused { command: "run".to_owned(), answer: job.to_string() })
}

/// Fetches stored files to `node`, and returns the time in milliseconds. The response begins only
/// once the node has all files.
async fn fetch(node: &Node, id: &str) -> Result<f64, BenchError> {
    let started_at = Instant::now();
    node.get(&format!("content/tree/{id}")).await?;
    Ok(ms(started_at.elapsed()))
}
