//! Command lines of the how-to guides: programs whose libraries `uv` and `npx` fetch, and a
//! Dask cluster.
//!
//! The nodes have no internet, so the tests install the packages and fill the caches first.

use std::{
    fs,
    io::{BufRead as _, BufReader},
    path::Path,
    process::{Command, Stdio},
};

use covey_cluster::{Cluster, Node};
use tempfile::TempDir;

use crate::servers::command_lines;

const SERVICES_GUIDE: &str = include_str!("../../docs/how-to/python-and-node.md");
const DASK_GUIDE: &str = include_str!("../../docs/how-to/run-dask.md");

/// Script that writes the code of the two services, and fills the caches.
const SERVICES: &str = r#"
set -eu
python3 -m venv tools
tools/bin/pip install --quiet uv==0.13.15
mkdir shop site
cat > pyproject.toml <<END
[project]
name = "shop"
version = "1.0"
requires-python = ">=3.11"
dependencies = ["flask"]
END
cat > shop/__init__.py <<END
from flask import Flask
app = Flask(__name__)
app.route("/")(lambda: "hello from shop")
END
echo hello from site > site/index.html
UV_CACHE_DIR=$PWD/uv-cache tools/bin/uv sync --quiet
npm_config_cache=$PWD/npm-cache npx --yes http-server@14.1.1 --version
"#;
const DASK: &str = "
set -eu
python3 -m venv tools
tools/bin/pip install --quiet 'dask[distributed]==2026.11.0'
";

#[test]
fn services_of_uv_and_npx_start_and_move_with_their_folders() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let folder = prepared_folder(SERVICES);
    let path = folder.path().display();
    let uv = format!("-- env UV_OFFLINE=1 UV_CACHE_DIR={path}/uv-cache {path}/tools/bin/uv ");
    let npx = format!("-- env npm_config_offline=true npm_config_cache={path}/npm-cache npx ");
    let first = &cluster.nodes[0];

    for line in command_lines(SERVICES_GUIDE) {
        run(first, folder.path(), &line.replace("-- uv ", &uv).replace("-- npx ", &npx));
    }

    for agent in ["shop", "site"] {
        await_greeting(first, agent);
        let host = cluster.host_index(agent);
        first.cli_ok(&["move", agent, cluster.nodes[1 - host].name()]);
        await_greeting(first, agent);
    }
}

#[test]
fn dask_finishes_a_computation_while_the_computer_of_a_worker_is_lost() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let folder = prepared_folder(DASK);
    let tools = folder.path().join("tools/bin");
    let dask = format!("-- {}/dask ", tools.display());
    let replacements = [
        ("-- dask ", dask.as_str()),
        ("--on kitchen", "--on a"),
        ("--on mini", "--on b"),
        ("--on attic", "--on c"),
    ];
    let first = &cluster.nodes[0];
    for line in command_lines(DASK_GUIDE) {
        let line = replacements
            .iter()
            .fold(line.to_owned(), |line, (from, to)| line.replace(from, to));
        run(first, folder.path(), &line);
    }
    let (_, rest) = DASK_GUIDE.split_once("```python\n").unwrap();
    // Each worker finishes one part, and then waits for a file. The computation thus cannot end
    // before the loss.
    let gate = folder.path().join("lost");
    let wait = format!(
        "def count_primes(start):\n    import os, time\n    \
         while os.getenv('BUSY') and not os.path.exists('{}'): time.sleep(0.1)\n    \
         os.environ['BUSY'] = '1'\n",
        gate.display()
    );
    let program = rest
        .split_once("```")
        .unwrap()
        .0
        .replace("def count_primes(start):\n", &wait);
    let mut command = Command::new("timeout");
    command
        .arg("300")
        .arg(tools.join("python"))
        .args(["-c", &program])
        .stdout(Stdio::piped());
    let mut client = cluster.lan.inside(first.host(), || command.spawn()).unwrap();
    let mut lines = BufReader::new(client.stdout.take().unwrap())
        .lines()
        .map(Result::unwrap);
    let first_line = lines.next();

    cluster.nodes[2].unplug();
    fs::write(gate, "").unwrap();

    let last_line = lines.last();
    assert!(client.wait().unwrap().success(), "{first_line:?} to {last_line:?}");
    assert_eq!(first_line.as_deref(), Some("1 of 50 parts"));
    assert_eq!(last_line.as_deref(), Some("78498 primes"));
}

/// Returns a new folder in which `script` has run.
fn prepared_folder(script: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let output = Command::new("sh")
        .args(["-c", script])
        .current_dir(&folder)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    folder
}

fn run(node: &Node, folder: &Path, line: &str) {
    let (is_success, output) = node.shell(folder, &format!("exec 2>&1\n{line}"));
    assert!(is_success, "{line}:\n{output}");
}

fn await_greeting(node: &Node, agent: &str) {
    node.await_page_that(agent, |body| body.contains(&format!("hello from {agent}")));
}
