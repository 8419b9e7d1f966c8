//! Every node offers all MCP servers as one server, which survives their restarts.

use std::{path::Path, slice, thread, time::Duration};

use covey_cluster::{Cluster, eventually, processes_of};

/// Longer than a server takes to start on another node.
const PATIENCE: Duration = Duration::from_secs(60);

#[test]
fn assistant_calls_a_tool_while_its_server_moves_restarts_and_loses_its_node() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let folder = tempfile::tempdir().unwrap();
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let spec = root.join("../../examples/agents/mcp/agent.json");
    let [home, second, other] = &mut *cluster.nodes else { panic!("three nodes") };
    home.does(&["start", "--spec", spec.to_str().unwrap(), "--on", "a"]);
    let script = format!("exec 2>&1; python3 {}", root.join("agents/assistant.py").display());

    thread::scope(|scope| {
        let assistant = scope.spawn(|| other.shell(folder.path(), &script));
        let answers_from = |place: &str| {
            eventually(&format!("{place} answers"), PATIENCE, || {
                let has_come = folder.path().join(place).exists() || assistant.is_finished();
                if has_come { Ok(()) } else { Err(String::new()) }
            });
        };
        answers_from("place-1");
        home.does(&["agent", "move", "dice", "b"]);
        answers_from("place-2");
        let server = |node| processes_of("dice", slice::from_ref(node)).first().map(|it| it.pid);
        let before = server(second);
        home.does(&["agent", "restart", "dice"]);
        eventually("the server has restarted", PATIENCE, || {
            let now = server(second);
            if now.is_some() && now != before { Ok(()) } else { Err(format!("{now:?}")) }
        });
        second.kill();

        let (is_done, output) = assistant.join().unwrap();
        assert!(is_done, "{output}");
    });
}
