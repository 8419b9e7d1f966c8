//! Generates the TypeScript bindings of the control interface.
//!
//! The panel imports the types of all commands and topics from a single file. `covey bindings`
//! prints that file in a debug build, and the result is committed to the repository.

use std::{
    any::TypeId,
    collections::{BTreeMap, BTreeSet},
};

use covey_node_logic::{
    name_registry::ChangeView,
    node::{AgentView, NodeView, StatusView},
    pairing::PairingView,
};
use covey_types::{
    agent::{AgentSpec, LogLine},
    event::{EventKind, EventRecord, Repeats},
};
use ts_rs::{Config, TS, TypeVisitor};

use super::{ApiError, COMMANDS, CommandEntry, Frame, command::CommandSignature, commands};
use crate::base::json::to_json;

/// Path of the generated file in the repository.
pub const FILE: &str = "ui/src/lib/ipc/bindings.ts";

/// Command that generates the file.
pub const GENERATE: &str = "cargo run --bin covey -- bindings > ui/src/lib/ipc/bindings.ts";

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

/// Returns the content of the file.
#[must_use]
pub fn generate() -> String {
    let config = Config::new().with_large_int("number");
    let declarations = type_declarations(&config);

    let mut commands = Vec::new();
    for CommandSignature { name, arguments, reply } in commands::signatures(&config) {
        commands.push(format!("  {name:?}: {{ args: {arguments}; reply: {reply} }};"));
    }

    let topics = TOPICS.map(|TopicSignature { name, params, row }| {
        format!("  {name}: {{ params: {params}; row: {row} & {{ id: string }} }};")
    });
    let table: Vec<String> = COMMANDS
        .iter()
        .map(|entry| format!("  {},", to_json(entry)))
        .collect();

    format!(
        "// Generated from the list of commands in node-core/node/src/control. Do not edit; run
// {GENERATE}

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
        declarations.join("\n\n"),
        commands.join("\n"),
        topics.join("\n"),
        table.join("\n"),
    )
}

/// Returns the declaration of every type that the panel needs, ordered by name.
fn type_declarations(config: &Config) -> Vec<String> {
    let mut types =
        Types { config, declarations_by_name: BTreeMap::new(), seen_std_types: BTreeSet::new() };
    commands::visit_types(&mut types);

    // The panel needs these types whether or not a command refers to them.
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

    types.declarations_by_name.into_values().collect()
}

/// Collects the declaration of every visited type once, by name.
struct Types<'a> {
    config: &'a Config,
    declarations_by_name: BTreeMap<String, String>,
    /// Types of the standard library that were visited. Prevents endless recursion through `Box`.
    seen_std_types: BTreeSet<TypeId>,
}

impl TypeVisitor for Types<'_> {
    fn visit<T: TS + 'static + ?Sized>(&mut self) {
        if T::output_path().is_none() {
            // Types of the standard library need no declaration, but their parameters may be types
            // of Covey.
            if self.seen_std_types.insert(TypeId::of::<T>()) {
                T::visit_generics(self);
                T::visit_dependencies(self);
            }
            return;
        }

        let name = T::ident(self.config);
        if self.declarations_by_name.contains_key(&name) {
            return;
        }

        let docs = T::docs().unwrap_or_default();
        let declaration = format!("{docs}export {}", T::decl(self.config));
        self.declarations_by_name.insert(name, declaration);

        T::visit_dependencies(self);
        T::visit_generics(self);
    }
}
