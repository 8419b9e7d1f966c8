//! Streamed chats with a model server: directly at its port, and through a node's address for all
//! models.
//!
//! The server runs in this process, and responds at once. `LiteLLM` proxies the same requests to
//! the server; its runs alternate with those of the node.

mod litellm;

use std::{
    net::{Ipv4Addr, SocketAddr},
    path::Path,
    time::{Duration, Instant},
};

use serde_json::json;
use tokio::task::JoinSet;

use super::{NO_PEERS, RUNS, cluster, consensus::refused_error};
use crate::{
    backend::{self, CHAT_END, CHAT_PATH, MODEL},
    error::BenchError,
    event_stream::{EventRequest, EventStreamClient},
    figure::{Report, differences, median, ratios},
    machine::{float, ms},
    site::Site,
    wait::until,
};

/// Ports of the model server, and of `LiteLLM`.
const SERVER_PORT: u16 = 18_004;
const LITELLM_PORT: u16 = 18_005;
/// Key that `LiteLLM` demands, and that other servers ignore.
const KEY: &str = "sk-key-of-the-bench";
/// Time limit for the first answer of a server: each worker of `LiteLLM` loads hundreds of modules.
const START_TIMEOUT: Duration = Duration::from_secs(120);
/// Sequential chats in a run.
const SEQUENTIAL_CHATS: usize = 100;
/// Concurrent streams.
const STREAMS: usize = 64;
/// Time during which new chats are started; long enough for several rounds even on a slow server.
const RUN_DURATION: Duration = Duration::from_secs(2);
/// Names of the time to the first event and of the rate: for the model server, the node and `LiteLLM`.
const NAMES: [[&str; 2]; 3] = [
    ["server_first_byte", "server_64"],
    ["first_byte", "streams_64"],
    ["litellm_first_byte", "litellm_64"],
];

/// Address for chats, with a sample for each run.
#[derive(Debug)]
struct ChatServer {
    chat: EventRequest,
    /// Time to the first event, in milliseconds.
    first_events: Vec<f64>,
    /// Chats a second.
    rates: Vec<f64>,
}

pub(super) async fn measure(report: &mut Report, peers: Option<&Path>) -> Result<(), BenchError> {
    let site = Site::new()?;
    // Dropping the `JoinSet` at the end of this function stops the server.
    let mut server_task = JoinSet::new();
    server_task.spawn(backend::serve(SERVER_PORT));
    let nodes = cluster(&site, &["one", "two", "three"]).await?;
    let Some(node) = nodes.first() else { return Ok(()) };
    let spec = json!({
        "name": "model",
        "runtime": { "kind": "endpoint", "port": SERVER_PORT },
        "ports": [{ "protocol": "openai" }],
        "placement": { "strategy": "pinned" },
    });
    node.ask("agent.start", &json!({ "spec": spec, "pin": null })).await?;
    let mut servers = vec![
        ChatServer::await_model(loopback_address(SERVER_PORT)).await?,
        ChatServer::await_model(node.address()?).await?,
    ];
    let litellm = match peers {
        Some(folder) => litellm::start(&site, folder, LITELLM_PORT, SERVER_PORT)?,
        None => None,
    };
    if litellm.is_some() {
        match ChatServer::await_model(loopback_address(LITELLM_PORT)).await {
            Ok(server) => servers.push(server),
            Err(error) => report.absent("rate", &error.to_string()),
        }
    } else {
        report.absent("rate", NO_PEERS);
    }

    let result = measure_in_turns(&mut servers).await;
    report_figures(report, &servers);
    result
}

async fn measure_in_turns(servers: &mut [ChatServer]) -> Result<(), BenchError> {
    for run in 0..=RUNS {
        for server in &mut *servers {
            server.measure(run > 0).await?;
        }
    }
    Ok(())
}

/// Reports the figures of the model server, of the node, and of `LiteLLM` if measured.
fn report_figures(report: &mut Report, servers: &[ChatServer]) {
    for (server, [first_event, rate]) in servers.iter().zip(NAMES) {
        report.median(first_event, "ms", &server.first_events);
        report.median(rate, "1/s", &server.rates);
    }
    let [server, node, peers @ ..] = servers else { return };
    let overhead = |proxy: &ChatServer| differences(&proxy.first_events, &server.first_events);
    report.median("first_byte_overhead", "ms", &overhead(node));
    if let [litellm] = peers {
        report.median("litellm_overhead", "ms", &overhead(litellm));
        report.median("rate", "ratio", &ratios(&node.rates, &litellm.rates));
    }
}

impl ChatServer {
    /// Waits until a server has the model.
    async fn await_model(address: SocketAddr) -> Result<Self, BenchError> {
        let messages = json!([{ "role": "user", "content": "Count." }]);
        let body = json!({ "model": MODEL, "stream": true, "messages": messages });
        let chat = EventRequest {
            address,
            path: CHAT_PATH,
            authorization: format!("Bearer {KEY}"),
            body: body.to_string(),
            expected: CHAT_END,
        };
        until(format!("{address} has the model"), START_TIMEOUT, async || {
            let client = EventStreamClient::connect(&chat).await;
            let mut client = client.map_err(|error| error.to_string())?;
            client.ask().await.map_err(|error| error.to_string())
        })
        .await?;
        Ok(Self { chat, first_events: Vec::new(), rates: Vec::new() })
    }

    /// Measures a run, and keeps the samples unless it is the warm-up.
    async fn measure(&mut self, is_counted: bool) -> Result<(), BenchError> {
        let first_event = self.first_event().await?;
        let rate = self.rate().await?;
        if is_counted {
            self.first_events.push(first_event);
            self.rates.push(rate);
        }
        Ok(())
    }

    /// Median time to the first event, in milliseconds.
    async fn first_event(&self) -> Result<f64, BenchError> {
        let mut client = EventStreamClient::connect(&self.chat).await?;
        let mut times = Vec::new();
        for _ in 0..SEQUENTIAL_CHATS {
            times.push(ms(client.ask().await?));
        }
        Ok(median(times))
    }

    /// Chats a second over concurrent streams.
    async fn rate(&self) -> Result<f64, BenchError> {
        let mut clients = Vec::new();
        for _ in 0..STREAMS {
            clients.push(EventStreamClient::connect(&self.chat).await?);
        }
        let started_at = Instant::now();
        let mut streams = JoinSet::new();
        for mut client in clients {
            streams.spawn(async move {
                let mut chats = 0_usize;
                while started_at.elapsed() < RUN_DURATION {
                    client.ask().await?;
                    chats += 1;
                }
                Ok::<_, BenchError>(chats)
            });
        }
        let mut chats = 0;
        while let Some(stream) = streams.join_next().await {
            chats += stream.map_err(|error| refused_error("a client", &error))??;
        }
        Ok(float(chats) / started_at.elapsed().as_secs_f64())
    }
}

fn loopback_address(port: u16) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, port))
}
