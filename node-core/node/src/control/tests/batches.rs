//! Batches that the node drives.

use std::{fs, path::Path};

use serde_json::{Value, json};

use super::{Control, Site, eventually};

/// Logs each input, and holds every input but `a` until the file `$GATE` exists.
const COMMAND: &str = r#"echo {} >> "$LOG"
until test {} = a || test -e "$GATE" || ! test -e "$LOG"; do sleep 0.05; done
cp {} {}.out"#;

#[tokio::test]
async fn map_continues_after_a_restart_and_repeats_no_finished_input() {
    let site = Site::new();
    let folder = site.0.path();
    let control = start_map(&site).await;
    control.node.kill().await;
    drop(control);
    fs::write(folder.join("gate"), "").unwrap();

    let control = site.start("otter").await;

    await_successes(&control, 2).await;
    assert_eq!([read(folder, "results/a.out"), read(folder, "results/b.out")], ["a", "b"]);
    assert_eq!(fs::read_dir(folder.join("results")).unwrap().count(), 2);
    assert_eq!(read(folder, "log").lines().filter(|input| *input == "a").count(), 1);
    control.node.stop("test").await;
}

/// Starts a node with a map of the inputs `a` and `b`, and waits for the results of `a`.
async fn start_map(site: &Site) -> Control {
    let path = |name: &str| site.0.path().join(name);
    for input in ["a", "b"] {
        fs::write(path(input), input).unwrap();
    }
    let control = site.start("otter").await;
    let map = json!({
        "command": COMMAND,
        "inputs": [path("a"), path("b")],
        "results": path("results"),
        "env": { "LOG": path("log"), "GATE": path("gate") },
    });
    control.call("batch.start", map).await.unwrap();
    await_successes(&control, 1).await;
    control
}

async fn await_successes(control: &Control, count: u64) {
    let has_count = |batches: &Value| batches[0]["succeeded"] == count;
    eventually(control, async || {
        control.call("batch.list", json!({})).await.ok().filter(has_count)
    })
    .await;
}

fn read(folder: &Path, name: &str) -> String {
    fs::read_to_string(folder.join(name)).unwrap()
}
