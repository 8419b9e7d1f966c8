//! Finds bare spawns in the product, which create asynchronous tasks without an owner.
//!
//! Such a task keeps running after its handle is dropped. The product uses `Task`, `TaskSet` or
//! `JoinSet` instead, so that every task ends with its owner.

use std::collections::BTreeSet;

use super::imports::{imports, is_test, paths_in_code, without_tests};

/// Folders of the product.
const PRODUCT: [&str; 2] = ["node-core/", "src-tauri/"];
/// Files that may spawn: the owners of tasks, and the root task of a node.
const EXEMPT: [&str; 2] = ["node-core/os/src/task.rs", "node-core/node/src/driver/supervise.rs"];
/// Functions whose task outlives its handle.
const FUNCTIONS: [&str; 3] = ["tokio::spawn", "task::spawn", "async_runtime::spawn"];
/// Calls of the same method on the handle of a runtime.
const METHODS: [&str; 3] = ["runtime.spawn(", "handle.spawn(", "current().spawn("];

/// Returns the bare spawns of one file.
pub(super) fn findings(path: &str, content: &str) -> Vec<String> {
    let is_product = path.ends_with(".rs") && PRODUCT.iter().any(|folder| path.starts_with(folder));
    if !is_product || is_test(path) || EXEMPT.contains(&path) {
        return Vec::new();
    }

    let code = without_tests(content);
    let mut line_numbers = BTreeSet::new();

    for (number, name) in imports(code).into_iter().chain(paths_in_code(code)) {
        let name = name.trim_end_matches(':');
        if FUNCTIONS.iter().any(|function| name.ends_with(function)) {
            line_numbers.insert(number);
        }
    }

    for (number, line) in (1..).zip(code.lines()) {
        if METHODS.iter().any(|call| line.contains(call)) {
            line_numbers.insert(number);
        }
    }

    line_numbers
        .into_iter()
        .map(|line| format!("{path}:{line}: a task needs an owner: `Task`, `TaskSet` or `JoinSet`"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "node-core/net/src/lobby.rs";

    #[test]
    fn bare_spawn_is_found_in_each_form() {
        for code in [
            "drop(tokio::spawn(run()));",
            "use tokio::{select, task::{spawn}};",
            "self.runtime.spawn(run());",
        ] {
            assert_eq!(findings(FILE, code).len(), 1, "{code}");
        }
    }

    #[test]
    fn owned_tasks_and_tests_may_spawn() {
        let code = "Task::spawn(a);\ntasks.spawn(b);\ntask::spawn_blocking(c);\n";

        assert_eq!(findings(FILE, code), [""; 0]);
        assert_eq!(findings("node-core/net/src/tests/lobby.rs", "tokio::spawn(a);"), [""; 0]);
    }
}
