//! Generates the TypeScript bindings of the control interface.
//!
//! The panel imports the types of all commands and topics from a single file. `cargo xtask
//! bindings` runs this program to write that file, which is committed to the repository.

use std::io::{self, Write as _};

use covey_node::control::{ApiError, CommandEntry, Frame, to_json};
use covey_node_logic::{
    name_registry::ChangeView,
    node::{AgentView, NodeView, StatusView},
    pairing::PairingView,
};
use covey_types::{
    agent::{AgentSpec, LogLine},
    event::{EventKind, EventRecord, Repeats},
};
use ts_rs::{Declarations, TypeVisitor as _};

/// Name of a topic, with the TypeScript types of its parameters and its rows.
struct TopicSignature {
    name: &'static str,
    params: &'static str,
    row: &'static str,
}

const TOPICS: [TopicSignature; 8] = [
    TopicSignature { name: "status", params: "Nothing", row: "StatusView" },
    TopicSignature { name: "nodes", params: "Nothing", row: "NodeView" },
    TopicSignature { name: "agents", params: "Nothing", row: "AgentView" },
    TopicSignature { name: "pairing", params: "Nothing", row: "PairingView" },
    TopicSignature { name: "events", params: "Nothing", row: "EventView" },
    TopicSignature { name: "logs", params: "{ name: string }", row: "LogLine" },
    TopicSignature { name: "names", params: "{ prefix?: string }", row: "ChangeView" },
    TopicSignature {
        name: "settings",
        params: "{ after?: number | null }",
        row: "SettingsVersionView",
    },
];

fn main() -> io::Result<()> {
    io::stdout().write_all(generate().as_bytes())
}

/// Returns the content of the file.
fn generate() -> String {
    let mut types = Declarations::default();

    let mut commands = Vec::new();
    for entry in covey_extensions::commands() {
        let name = entry.name;
        let arguments = types.add(entry.arguments);
        let reply = types.add(entry.reply);
        commands.push(format!("  {name:?}: {{ args: {arguments}; reply: {reply} }};"));
    }
    declare_shared_types(&mut types);

    let topics = TOPICS.map(|TopicSignature { name, params, row }| {
        format!("  {name}: {{ params: {params}; row: {row} & {{ id: string }} }};")
    });
    let table: Vec<String> = covey_extensions::commands()
        .map(|entry| format!("  {},", to_json(entry)))
        .collect();

    format!(
        "// Generated from the tables of commands. Do not edit; run `cargo xtask bindings`.

{}

/** What must be given of a specification: the node fills in the rest. */
export type SpecDraft = Pick<AgentSpec, \"name\" | \"runtime\"> & Partial<Omit<AgentSpec, \"placement\">> & {{ placement?: Partial<Placement> }};

/** No parameters. */
export type Nothing = Record<string, never>;

/** Each command: its arguments and its reply. */
export type Commands = {{
{}
}};

/** Each topic: its parameters and its rows, which all have an `id`. */
export type Topics = {{
{}
}};

/** Every command, in the order in which people should meet them. */
export const COMMANDS = [
{}
] as const satisfies readonly CommandEntry[];
",
        types.into_text(),
        commands.join("\n"),
        topics.join("\n"),
        table.join("\n"),
    )
}

/// Declares the types that the panel needs whether or not a command refers to them.
fn declare_shared_types(types: &mut Declarations) {
    types.visit::<AgentSpec>();
    types.visit::<Frame>();
    types.visit::<ApiError>();
    types.visit::<CommandEntry>();
    types.visit::<StatusView>();
    types.visit::<NodeView>();
    types.visit::<AgentView>();
    types.visit::<PairingView>();
    types.visit::<EventRecord>();
    types.visit::<EventKind>();
    types.visit::<Repeats>();
    types.visit::<LogLine>();
    types.visit::<ChangeView>();
}
