//! Finds import cycles, and imports that run against the order of the node's layers.
//!
//! Rust allows modules to import each other in a circle, so this check builds the import graph from
//! the source text: between the top-level modules of each crate, and within each of the [`GROUPS`].
//!
//! A module and its own submodules may refer to each other. Tests may import any module.

use std::collections::{BTreeMap, BTreeSet};

use super::imports::{imports, is_test, paths_in_code, without_tests};

/// Source folder of `covey-node`.
const NODE: &str = "node-core/node/src/";
/// Modules of `covey-node`; each imports only earlier ones.
const LAYERS: &[&str] = &[
    "base",
    "call_limits",
    "rpc",
    "blob_transfer",
    "settings",
    "former_cluster",
    "observe",
    "address",
    "client_keys",
    "reservations",
    "wake_on_lan",
    "gateway",
    "https",
    "paths",
    "domain",
    "notifications",
    "scrape",
    "messages",
    "tasks",
    "jobs",
    "maps",
    "schedules",
    "data_folders",
    "preflight",
    "images",
    "stack_services",
    "unused_secrets",
    "exec",
    "power",
    "retirement",
    "sessions",
    "questions",
    "auctions",
    "clock_sync",
    "driver",
    "handle",
    "operations",
    "control",
    "endpoints",
    "start",
    "fuzz",
];
/// Source folder of `covey-runner`.
const RUNNER: &str = "node-core/runner/src/";
/// Top-level modules that consist of several independent modules, by crate. Each is checked for
/// cycles among its modules.
const GROUPS: [(&str, &[&str]); 2] = [
    (NODE, &["base", "observe", "data_folders", "operations", "endpoints"]),
    (RUNNER, &["runtime"]),
];
/// Root files of crates.
const ROOTS: [&str; 2] = ["lib.rs", "main.rs"];

/// Modules, each with the modules that it imports.
type Graph<'f> = BTreeMap<&'f str, BTreeSet<String>>;

/// Use of an item of the same crate.
struct Import<'f> {
    file: &'f str,
    line: usize,
    /// Path of the importing module below the root of the crate.
    from: Vec<&'f str>,
    /// Path of the item below the root of the crate.
    to: Vec<String>,
}

/// Returns one import cycle of each crate that has any, and each import from a higher layer of the
/// node.
pub(super) fn findings(contents: &BTreeMap<String, String>) -> Vec<String> {
    let mut findings = Vec::new();
    let folders: BTreeSet<&str> = contents.keys().filter_map(|path| crate_folder(path)).collect();

    for folder in &folders {
        let imports = imports_of(folder, &folders, contents);
        if *folder == NODE {
            // The order of the layers also rules out cycles between them.
            let violations: BTreeSet<String> = imports.iter().filter_map(layer_violation).collect();
            findings.extend(violations);
        } else if let Some(cycle) = find_cycle(&graph_below(&[], &imports)) {
            findings.push(describe_cycle(folder, &cycle));
        }

        let Some((_, groups)) = GROUPS.iter().find(|(owner, _)| owner == folder) else {
            continue;
        };
        for group in *groups {
            if let Some(cycle) = find_cycle(&graph_below(&[group], &imports)) {
                findings.push(describe_cycle(&format!("{folder}{group}/"), &cycle));
            }
        }
    }

    findings
}

fn describe_cycle(folder: &str, cycle: &[String]) -> String {
    format!("{folder}: import cycle {}", cycle.join(" -> "))
}

/// Returns the folder of the root file of a crate; `None` for other files.
fn crate_folder(path: &str) -> Option<&str> {
    ROOTS
        .iter()
        .find_map(|root| path.strip_suffix(root))
        .filter(|folder| folder.ends_with('/'))
}

/// Returns the finding for an import of the node that runs against the order of its layers.
fn layer_violation(import: &Import<'_>) -> Option<String> {
    let Import { file, line, .. } = import;
    let from = *import.from.first()?;
    let to = import.to.first()?;

    let Some(from_rank) = layer_rank(from) else {
        return Some(format!("{file}: {from} is no layer: move it into one"));
    };
    if layer_rank(to)? <= from_rank {
        return None;
    }

    Some(format!("{file}:{line}: {from} imports the higher layer {to}"))
}

fn layer_rank(module: &str) -> Option<usize> {
    LAYERS.iter().position(|layer| *layer == module)
}

/// Returns the imports between the modules directly below the module `parent`.
fn graph_below<'f>(parent: &[&str], imports: &[Import<'f>]) -> Graph<'f> {
    let mut graph = Graph::new();
    let depth = parent.len();

    for Import { from, to, .. } in imports {
        let is_below = from.starts_with(parent) && to.iter().take(depth).eq(parent);
        if !is_below {
            continue;
        }

        let Some(importer) = from.get(depth) else { continue };
        let Some(imported) = to.get(depth) else { continue };
        if importer != imported {
            graph.entry(importer).or_default().insert(imported.clone());
        }
    }

    graph
}

/// Returns the imports within the crate in `folder`, without the crates in its subfolders.
fn imports_of<'f>(
    folder: &str,
    folders: &BTreeSet<&str>,
    contents: &'f BTreeMap<String, String>,
) -> Vec<Import<'f>> {
    let exports = exports_of(folder, contents);

    let mut crate_imports = Vec::new();
    for (file, text) in contents {
        let Some(module) = file.strip_prefix(folder).and_then(|path| path.strip_suffix(".rs"))
        else {
            continue;
        };

        // The folders are sorted, so the last match is the innermost crate around the file.
        let innermost = folders.iter().rfind(|candidate| file.starts_with(**candidate));
        let is_in_this_crate = innermost == Some(&folder);
        let is_root = crate_folder(file).is_some();
        if !is_in_this_crate || is_root || is_test(module) {
            continue;
        }

        let from: Vec<&str> = module.split('/').collect();
        let code = without_tests(text);
        for (line, path) in imports(code).into_iter().chain(paths_in_code(code)) {
            let Some(mut to) = resolve(&from, &path) else { continue };
            // An item that the root re-exports counts as an import of the module that defines it.
            if let Some(export_path) = to.first().and_then(|item| exports.get(item)) {
                to.clone_from(export_path);
            }
            crate_imports.push(Import { file, line, from: from.clone(), to });
        }
    }

    crate_imports
}

/// Returns the items that the root of a crate imports from its modules, each with its path.
fn exports_of(folder: &str, contents: &BTreeMap<String, String>) -> BTreeMap<String, Vec<String>> {
    let is_module = |name: &str| contents.contains_key(&format!("{folder}{name}.rs"));

    let mut exports = BTreeMap::new();
    for root in ROOTS {
        let Some(text) = contents.get(&format!("{folder}{root}")) else {
            continue;
        };

        for (_, path) in imports(text) {
            let path = path.trim_start_matches("crate::").trim_start_matches("self::");
            let parts: Vec<String> = path.split_terminator("::").map(str::to_owned).collect();
            let (Some(first), Some(item)) = (parts.first(), parts.last()) else {
                continue;
            };

            if is_module(first) && !is_module(item) {
                exports.insert(item.clone(), parts);
            }
        }
    }

    exports
}

/// Resolves `path`, as written in the module `from`, to a path below the crate root. Returns `None`
/// unless `path` begins with `crate` or `super`.
fn resolve(from: &[&str], path: &str) -> Option<Vec<String>> {
    let parts: Vec<&str> = path.split_terminator("::").collect();

    let (prefix, suffix) = match parts.split_first()? {
        (&"crate", suffix) => ([].as_slice(), suffix),
        (&"super", _) => {
            // Each `super` removes one level from the path of the importing module.
            let supers = parts.iter().take_while(|part| **part == "super").count();
            let depth = from.len().checked_sub(supers)?;
            (from.get(..depth)?, parts.get(supers..)?)
        }
        _ => return None,
    };

    Some(prefix.iter().chain(suffix).map(|part| (*part).to_owned()).collect())
}

/// Returns the modules of a cycle in the order of their imports; the first is repeated at the end.
fn find_cycle(graph: &Graph<'_>) -> Option<Vec<String>> {
    let mut finished = BTreeSet::new();
    graph
        .keys()
        .find_map(|module| visit(module, graph, &mut Vec::new(), &mut finished))
}

/// Searches depth-first for a cycle from `module`. `path` holds the modules that lead to `module`,
/// and `finished` the modules that were searched already.
fn visit(
    module: &str,
    graph: &Graph<'_>,
    path: &mut Vec<String>,
    finished: &mut BTreeSet<String>,
) -> Option<Vec<String>> {
    if let Some(start) = path.iter().position(|visited| visited == module) {
        let mut cycle: Vec<String> = path.iter().skip(start).cloned().collect();
        cycle.push(module.to_owned());
        return Some(cycle);
    }
    if finished.contains(module) {
        return None;
    }

    // A module without imports cannot be part of a cycle.
    let imported = graph.get(module)?;

    path.push(module.to_owned());
    let cycle = imported.iter().find_map(|next| visit(next, graph, path, finished));
    path.pop();

    finished.insert(module.to_owned());
    cycle
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cycle_between_modules_is_found_also_through_the_root() {
        let files = [
            ("lib.rs", "pub use node::Node;\n"),
            ("gossip/push.rs", "use crate::{Node, records::Key};\n"),
            ("node.rs", "use crate::gossip::Gossip;\n"),
            ("records.rs", ""),
        ];

        assert_eq!(
            findings_in("node-core/node-logic/src/", &files),
            ["node-core/node-logic/src/: import cycle gossip -> node -> gossip"]
        );
    }

    #[test]
    fn cycle_is_found_in_any_crate_also_through_super_and_in_code() {
        let files = [
            ("main.rs", ""),
            ("tray/menu.rs", "use super::super::{window::{self, Size}};\n"),
            ("window.rs", "fn hide() {\n    crate::tray::update();\n}\n"),
        ];

        for folder in ["src-tauri/src/", "xtask/src/", "tests/cluster/", "a/new/crate/"] {
            let finding = format!("{folder}: import cycle tray -> window -> tray");
            assert_eq!(findings_in(folder, &files), [finding]);
        }
    }

    #[test]
    fn modules_may_import_their_own_submodules_and_lower_modules() {
        let files = [
            ("lib.rs", ""),
            ("gossip.rs", "use crate::{gossip::push::Push, records::Key};\n"),
            ("gossip/push.rs", "use crate::gossip::Gossip;\n// crate::node::Node\n"),
            ("gossip/tests/a.rs", "use crate::node::Node;\n"),
            ("node.rs", "use crate::gossip::Gossip;\n"),
            ("records.rs", "#[cfg(test)]\nmod tests {\n    use crate::node::Node;\n}\n"),
        ];

        assert_eq!(findings_in("node-core/node-logic/src/", &files), [""; 0]);
    }

    #[test]
    fn upward_import_is_found_without_a_cycle() {
        let files = [
            ("lib.rs", "pub use handle::NodeHandle;\n"),
            ("handle.rs", ""),
            ("gateway.rs", "use crate::{\n    base::{Base, ticks},\n    jobs::{Jobs},\n};\n"),
            ("auctions.rs", "use crate::NodeHandle;\n"),
        ];

        assert_eq!(
            findings_in(NODE, &files),
            [
                "node-core/node/src/auctions.rs:1: auctions imports the higher layer handle",
                "node-core/node/src/gateway.rs:3: gateway imports the higher layer jobs",
            ]
        );
    }

    #[test]
    fn control_lies_between_operations_and_endpoints() {
        let files = [
            ("lib.rs", ""),
            ("control/tool.rs", "use crate::{endpoints::mcp, operations::apply};\n"),
            ("operations/apply.rs", "use crate::{control::ApiError, handle::NodeHandle};\n"),
        ];

        assert_eq!(
            findings_in(NODE, &files),
            [
                "node-core/node/src/control/tool.rs:1: control imports the higher layer endpoints",
                "node-core/node/src/operations/apply.rs:1: operations imports the higher layer control",
            ]
        );
    }

    #[test]
    fn module_outside_the_layers_and_cycle_within_a_layer_are_found() {
        let files = [
            ("lib.rs", ""),
            ("backup.rs", "use crate::base::Base;\n"),
            ("observe/doctor.rs", "use super::metrics::Monitor;\n"),
            ("observe/metrics/store.rs", "use crate::observe::doctor::Facts;\n"),
        ];

        assert_eq!(
            findings_in(NODE, &files),
            [
                "node-core/node/src/backup.rs: backup is no layer: move it into one",
                "node-core/node/src/observe/: import cycle doctor -> metrics -> doctor",
            ]
        );
    }

    #[test]
    fn cycle_between_runtimes_of_the_host_is_found() {
        let files = [
            ("lib.rs", ""),
            ("runtime/instance.rs", "struct Instance {\n    mcp: super::mcp::McpServer,\n}\n"),
            ("runtime/mcp/stdio.rs", "use crate::{log, runtime::{instance::Instance, lines}};\n"),
        ];

        assert_eq!(
            findings_in(RUNNER, &files),
            ["node-core/runner/src/runtime/: import cycle instance -> mcp -> instance"]
        );
    }

    fn findings_in(folder: &str, files: &[(&str, &str)]) -> Vec<String> {
        let file = |(path, text): &(&str, &str)| (format!("{folder}{path}"), (*text).to_owned());
        findings(&files.iter().map(file).collect())
    }
}
