//! Traces of requests across nodes, and their export.

use std::{
    collections::BTreeSet,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{Ipv4Addr, TcpListener, TcpStream},
};

use covey_cluster::{
    Address, Cluster, Lan, TIMEOUT,
    api::{GetTrace, TraceSpan},
    await_state, eventually, front, read_to_end,
};
use serde_json::Value;

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
/// Id of the client's span, which is the parent of the root span.
const CLIENT_SPAN: &str = "00f067aa0ba902b7";

/// Sends a request through the cluster, and checks that a collector receives all of its spans.
pub(crate) fn request_is_one_trace(cluster: &Cluster) {
    let collector = open_collector(cluster);
    let ids = spans_of_request(cluster);
    let mut exported_ids = BTreeSet::new();
    eventually("the collector has every span", TIMEOUT, || {
        let (stream, _) = collector.accept().map_err(|error| error.to_string())?;
        exported_ids.extend(receive_span_ids(&stream));
        if exported_ids == ids {
            Ok(())
        } else {
            Err(format!("{exported_ids:?}"))
        }
    });
}

/// A service on the first node calls `m2` and `m3` on the others, and submits a task. `m2` calls
/// `m3` without a trace context. Returns the ids of the spans.
pub(crate) fn spans_of_request(cluster: &Cluster) -> BTreeSet<String> {
    let first = &cluster.nodes[0];
    first.start_agent(front("front").on(first));
    first.await_running("front");

    let context = format!("traceparent: 00-{TRACE}-{CLIENT_SPAN}-01");
    let head = format!("GET /shop?key=secret HTTP/1.1\r\nConnection: close\r\n{context}\r\n");
    let response = Address::of(first, "front").exchange(&head, read_to_end).unwrap();

    assert!(response.starts_with("HTTP/1.1 200 ") && !response.contains("error"), "{response}");
    let expected = [
        ("GET /shop", ""),
        ("agent.call ask", "GET /shop"),
        ("agent.call who", "GET /shop"),
        ("agent.call who", "agent.call ask"),
        ("task", "GET /shop"),
    ];
    let query = GetTrace { trace: TRACE.parse().unwrap() };
    let spans = await_state(
        "every step is known",
        || cluster.nodes[2].request(&query).spans,
        |spans| spans.len() == expected.len(),
    );
    let mut links: Vec<(&str, &str)> =
        spans.iter().map(|span| (name(span), parent(span, &spans))).collect();
    links.sort_unstable();
    assert_eq!(links, expected);
    assert_eq!((spans[0].parent, spans[0].node), (Some(CLIENT_SPAN.parse().unwrap()), first.id()));
    let m2_span = spans.iter().find(|span| span.agent.as_str() == "m2").unwrap();
    assert_eq!(m2_span.node, cluster.nodes[1].id());

    spans.iter().map(|span| span.id.to_string()).collect()
}

/// Opens a collector on the host of the first node, to which all nodes send their spans.
fn open_collector(cluster: &Cluster) -> TcpListener {
    let first = &cluster.nodes[0];
    let listen = || TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0));
    let collector = first.lan().inside(first.host(), listen).unwrap();
    collector.set_nonblocking(true).unwrap();
    let port = collector.local_addr().unwrap().port();
    export_to(cluster, &format!("http://{}:{port}", Lan::address(first.host())));
    collector
}

/// Sets the collector of all nodes.
pub(crate) fn export_to(cluster: &Cluster, endpoint: &str) {
    cluster.nodes[0].cli_ok(&["setting", "set", &format!("traces.endpoint={endpoint}")]);
    for node in &cluster.nodes {
        node.await_setting("traces.endpoint", endpoint);
    }
}

/// Reads one export request from `stream`, acknowledges it, and returns the ids of the spans that
/// belong to `TRACE`.
fn receive_span_ids(stream: &TcpStream) -> Vec<String> {
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let mut reader = BufReader::new(stream);
    let mut line = String::new();
    let mut length = 0;
    // The head ends with an empty line, which has only the two bytes of its line ending.
    while reader.read_line(&mut line).unwrap() > 2 {
        if let Some(value) = line.to_lowercase().strip_prefix("content-length:") {
            length = value.trim().parse().unwrap();
        }
        line.clear();
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body).unwrap();
    let mut stream = stream;
    stream
        .write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}")
        .unwrap();
    let document: Value = serde_json::from_slice(&body).unwrap();
    let resources = document["resourceSpans"].as_array().unwrap().iter();
    let spans =
        resources.flat_map(|resource| resource["scopeSpans"][0]["spans"].as_array().unwrap());
    let spans = spans.filter(|span| span["traceId"] == TRACE);
    spans
        .map(|span| span["spanId"].as_str().unwrap().to_owned())
        .collect()
}

/// Name of a span, without the number of a task.
fn name(span: &TraceSpan) -> &str {
    if span.name.starts_with("task ") {
        "task"
    } else {
        &span.name
    }
}

/// Returns the name of the parent span; empty for a root.
fn parent<'a>(span: &TraceSpan, spans: &'a [TraceSpan]) -> &'a str {
    spans
        .iter()
        .find(|candidate| Some(candidate.id) == span.parent)
        .map_or("", name)
}
