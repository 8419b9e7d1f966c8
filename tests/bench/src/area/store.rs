//! Stored files of a gibibyte: time until a fourth node has them, from one holder and from three.
//!
//! Each holder sends at most 500 Mbit/s, as over a good wireless link. Without the limit, all nodes
//! would share the CPUs of this machine, and several holders could save no time.

use std::{
    fs::{self, File},
    io::{self, Read as _},
    sync::Arc,
    time::Instant,
};

use covey_cluster::Lan;
use serde_json::Value;

use super::{RUNS, supervision::together};
use crate::{
    error::BenchError,
    figure::{Report, ratios},
    machine::ms,
    node::{Node, Place},
    site::{Discovery, Site},
};

const SIZE: u64 = 1 << 30;
/// Maximum rate at which a holder sends, in Mbit/s.
const RATE: u32 = 500;

pub(super) async fn measure(report: &mut Report, private: bool) -> Result<(), BenchError> {
    let Some(lan) = (if private { Lan::new(4) } else { None }) else {
        report.absent("fetch", "limited links take a network in namespaces");
        return Ok(());
    };
    let site = Site::new()?;
    let mut nodes = Vec::new();
    for (name, host) in ["one", "two", "three", "four"].into_iter().zip(1..) {
        let place = Place::Host(Arc::clone(&lan), host);
        let mut node = Node::new(&site, name, Discovery::KeyedMulticast, place)?;
        node.start().await?;
        nodes.push(node);
    }
    together(&nodes).await?;
    let mut from_one = Vec::new();
    let mut from_three = Vec::new();
    let [source, second, third, _] = nodes.as_slice() else { return Ok(()) };
    let [single, shared] =
        [store(&site, source, "single").await?, store(&site, source, "shared").await?];
    for holder in [second, third] {
        fetch(holder, &shared).await?;
    }
    for host in 1..=3 {
        lan.limit(host, RATE);
    }
    for run in 0..=RUNS {
        let [.., reader] = nodes.as_mut_slice() else { return Ok(()) };
        let times = (fetch(reader, &single).await?, fetch(reader, &shared).await?);
        if run > 0 {
            from_one.push(times.0);
            from_three.push(times.1);
        }
        reader.kill()?;
        let content = site.path().join("four/content");
        fs::remove_dir_all(content).map_err(BenchError::io("empty a store"))?;
        reader.start().await?;
        together(&nodes).await?;
    }
    report.median("fetch_one", "ms", &from_one);
    report.median("fetch_three", "ms", &from_three);
    report.median("fetch", "ratio", &ratios(&from_three, &from_one));
    Ok(())
}

/// Stores a file of random bytes at `node`, as the files of a job there. Returns its id.
async fn store(site: &Site, node: &Node, name: &str) -> Result<String, BenchError> {
    let path = site.path().join(name);
    let written = File::open("/dev/urandom")
        .and_then(|source| io::copy(&mut source.take(SIZE), &mut File::create(&path)?));
    written.map_err(BenchError::io("write a file"))?;
    let sent = path.to_string_lossy();
    let job = node.covey(&["--json", "run", "--on", "one", "--send", &sent, "--", "true"]).await?;
    let job: Value = serde_json::from_slice(&job).unwrap_or_default();
    let id = job.pointer("/spec/send").and_then(Value::as_str).map(str::to_owned);
    id.ok_or_else(|| BenchError::Refused { command: "run".to_owned(), answer: job.to_string() })
}

/// Fetches stored files to a node, and returns the time in milliseconds. The answer begins once all of
/// them are there.
async fn fetch(node: &Node, id: &str) -> Result<f64, BenchError> {
    let begun = Instant::now();
    node.get(&format!("content/tree/{id}")).await?;
    Ok(ms(begun.elapsed()))
}
