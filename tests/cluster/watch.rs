//! Editing a running program: `covey start --watch`, and the reminder of `covey restart`.

use std::{
    fs::{self, File},
    path::Path,
    process::Child,
};

use covey_cluster::{Cluster, Node, api::GetStatus, await_state};
use rustix::process::{Pid, Signal, kill_process};
use tempfile::NamedTempFile;

/// Agent that counts its calls as its state, and answers with the word of a sibling module.
const COUNTER: &str = r#"
import json, sys
from words import WORD
count = 0
for line in sys.stdin:
    message = json.loads(line)
    method = message["method"]
    if method == "shutdown":
        break
    if "id" not in message:
        continue
    if method == "covey/restore":
        count = message["params"]["state"]
    count += method == "count"
    result = {"count": f"{WORD} {count}", "covey/snapshot": count}.get(method)
    print(json.dumps({"jsonrpc": "2.0", "id": message["id"], "result": result}), flush=True)
"#;
const SPEC: &str = r#"{ "name": "app", "handoff": { "state": true },
    "runtime": { "kind": "program", "command": ["python3", "app.py"], "stdio": "json_rpc" } }"#;

#[test]
fn saves_update_a_watched_agent_and_a_restart_names_unsent_edits() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = cluster.first();
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let count = || node.await_answer("app", "count").value;
    save(folder, "app.py", COUNTER);
    save(folder, "app.json", SPEC);
    save(folder, "words.py", "WORD = 'first'");
    let mut watch = Watch::start(node, folder, "--spec app.json");
    watch.await_text("version 1 of app runs");
    assert_eq!(count(), "first 1");

    save(folder, "words.py", "WORD = (");
    watch.await_text("words.py\", line 1");
    watch.await_text("version 2 failed");
    assert_eq!(count(), "first 2");
    await_state(
        "the failed update notifies nobody",
        || node.request(&GetStatus {}).problems,
        |problems| problems.iter().any(|problem| problem.dismissed),
    );

    save(folder, "words.py", "WORD = 'second'");
    watch.await_text("version 3 of app runs");
    kill_process(Pid::from_child(&watch.process), Signal::INT).unwrap();
    watch.await_text("app keeps running");
    assert!(watch.process.wait().unwrap().success());
    assert_eq!(count(), "second 3");

    let shell = |script: &str| node.shell(Path::new("/"), script);
    save(folder, "words.py", "WORD = 'third'");
    let (_, warning) = shell("covey restart app 2>&1");
    assert!(warning.contains("your changes to words.py"), "{warning}");
    assert!(shell(&format!("{} --detach", warning.lines().nth(1).unwrap())).0, "{warning}");
    assert_eq!(shell("covey restart app --wait 0s 2>&1").1, "restarting app\n");

    let (_, refusal) = shell("covey start idle --watch -- sleep 600 2>&1");
    assert!(refusal.contains("nothing to watch"), "{refusal}");
}

mod variants {
    use super::*;

    #[test]
    fn program_in_its_folder_is_watched_from_a_broken_start_to_its_removal() {
        let Some(cluster) = Cluster::new(1, 0) else { return };
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        save(folder, "app.sh", "exit 7");
        let watch = Watch::start(cluster.first(), folder, "app --folder . -- sh app.sh");
        watch.await_text("exited with code 7");

        for (saves, word) in [(1, "mended"), (2, "edited")] {
            save(folder, "app.sh", &format!("echo {word} | tee notes; exec sleep 600"));
            // An earlier restart may run the saved file before the save is noticed.
            covey_cluster::until("the save is noticed", || {
                watch.await_text(word).matches("changed: ").count() >= saves
            });
        }
        cluster.first().cli_ok(&["rm", "app"]);

        let output = watch.await_text("app was removed");
        assert_eq!(output.matches("changed: ").count(), 2, "{output}");
    }

    #[test]
    fn save_during_a_trial_keeps_the_data_on_another_computer() {
        let Some(cluster) = Cluster::new(2, 0) else { return };
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        save(folder, "app.sh", "echo $(ls *.txt), >> seen; echo $(cat seen); exec sleep 600");
        save(folder, "a.txt", "");
        let other = cluster.nodes[1].name();
        let arguments = format!("app --on {other} --keep-data --file . -- sh app.sh");
        let watch = Watch::start(cluster.first(), folder, &arguments);
        watch.await_text(&format!("runs on {other}"));
        watch.await_text("a.txt,");

        save(folder, "b.txt", "");
        watch.await_text("a.txt, a.txt b.txt,");
        fs::remove_file(folder.join("a.txt")).unwrap();

        watch.await_text("a.txt, a.txt b.txt, b.txt,");
    }
}

/// A running `covey start --watch`.
struct Watch {
    process: Child,
    /// Standard output and standard error.
    output: NamedTempFile,
}

impl Watch {
    fn start(node: &Node, folder: &Path, arguments: &str) -> Self {
        let output = NamedTempFile::new().unwrap();
        let file = File::options().append(true).open(output.path()).unwrap();

        let mut command = node.covey();
        command
            .args(["start", "--watch"])
            .args(arguments.split(' '))
            .current_dir(folder);
        command.stdout(file.try_clone().unwrap()).stderr(file);
        let process = node.lan().inside(node.host(), || command.spawn()).unwrap();
        Self { process, output }
    }

    /// Waits until the command has printed `text`, and returns all its output.
    fn await_text(&self, text: &str) -> String {
        let read = || fs::read_to_string(self.output.path()).unwrap();
        await_state(text, read, |output| output.contains(text))
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

/// Saves a file as many editors do, by renaming a new file over the old one.
fn save(folder: &Path, name: &str, text: &str) {
    let draft = folder.join(".draft");
    fs::write(&draft, text).unwrap();
    fs::rename(draft, folder.join(name)).unwrap();
}
