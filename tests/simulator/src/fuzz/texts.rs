//! Parsers of text and JSON in the logic: specifications, settings, events, ids and MCP.

use covey_cluster_logic::{settings::SCHEMA, workflows::StepCondition};
use covey_types::{
    NodeId,
    account::Account,
    agent::{AgentSpec, Catalog, LogLine},
    ansi,
    event::{EventId, EventKind},
    mcp::{self, McpLifecycle, Members, headers},
    trace::TraceContext,
};
use serde::{Serialize, de::DeserializeOwned};

use super::{Parser, consume, fixtures, json_round_trip, must, seeds_of, text_round_trip};
use crate::corpus;

/// Parsers of this module.
pub const PARSERS: &[Parser] = &[
    Parser::new("specification", check_specification, || fixtures("examples/agents", "agent.json")),
    Parser::new("catalog-file", json_round_trip::<Catalog>, json_samples::<Catalog>),
    Parser::new("log-file", json_round_trip::<LogLine>, json_samples::<LogLine>),
    Parser::new("event-row", check_event, || seeds_of(EVENTS)),
    Parser::new("setting", check_setting, settings),
    Parser::new("word", check_word, words),
    Parser::new("mcp", check_mcp, || seeds_of(&[TOOL_CALL, "=?base64?w6Q=?="])),
];

const EVENTS: &[&str] = &[
    r#"{"kind":"agent_started","name":"a"}"#,
    r#"{"kind":"node_started","version":"1","later":[1]}"#,
    r#"{"kind":"of_a_later_version"}"#,
];
/// Parameters of a call, with the schema of its tool in the member `schema`.
const TOOL_CALL: &str = r#"{"name":"a","arguments":{"b":"c"},"_meta":{"progressToken":1},
"schema":{"properties":{"b":{"type":"string","x-mcp-header":"B"}}}}"#;

fn json_samples<T: Serialize + DeserializeOwned>() -> Vec<Vec<u8>> {
    corpus::samples::<T>()
        .iter()
        .map(|value| must(serde_json::to_vec(value)))
        .collect()
}

fn check_specification(bytes: &[u8]) {
    json_round_trip::<AgentSpec>(bytes);
    if let Ok(spec) = serde_json::from_slice::<AgentSpec>(bytes) {
        consume(spec.check());
    }
}

fn check_event(bytes: &[u8]) {
    if let Ok(kind) = EventKind::from_json(&String::from_utf8_lossy(bytes)) {
        consume((kind.subject(), kind.repeats()));
        must(EventKind::from_json(&must(serde_json::to_string(&kind))));
    }
}

/// Parses a text as each setting. The form in which a value is stored must parse again.
fn check_setting(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    for setting in SCHEMA {
        if let Ok(value) = setting.kind.parse(&text) {
            let stored = value.to_string();
            assert_eq!(must(setting.kind.parse(&stored)).to_string(), stored, "{}", setting.key);
        }
    }
}

fn settings() -> Vec<Vec<u8>> {
    let defaults = SCHEMA
        .iter()
        .map(|setting| setting.kind.default().to_string().into_bytes());
    let examples = ["smtp://user:word@mail.lan:587", "https://ntfy.lan/a", "web-*, db", "1h 30m"];
    defaults.chain(seeds_of(&examples)).collect()
}

fn check_word(bytes: &[u8]) {
    text_round_trip::<NodeId>(bytes);
    text_round_trip::<EventId>(bytes);
    text_round_trip::<Account>(bytes);
    text_round_trip::<TraceContext>(bytes);
    let text = String::from_utf8_lossy(bytes);
    consume(text.parse::<StepCondition>());
    assert!(!ansi::strip(&text).contains('\x1b'));
}

fn words() -> Vec<Vec<u8>> {
    let node = NodeId([7; 32]);
    seeds_of(&[
        &node.to_string(),
        &format!("{node}/7"),
        &format!("owner/{node}"),
        "agent/a",
        "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
        "${a.stdout} == b",
        "\x1b[31mred\x1b]0;title\x07",
    ])
}

fn check_mcp(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    consume(headers::decode(&text));
    assert_eq!(headers::decode(&headers::encode(&text)).as_deref(), Some(&*text));
    consume(mcp::parse_progress(bytes));
    for lifecycle in [McpLifecycle::Session, McpLifecycle::Stateless] {
        consume(mcp::for_server(bytes, lifecycle, 1));
    }
    if let Ok(params) = serde_json::from_slice::<Members>(bytes) {
        consume(headers::for_request("tools/call", &params, |_| params.get("schema").cloned()));
    }
}
