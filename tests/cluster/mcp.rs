//! Every node offers all MCP servers as one server, which survives their restarts.

use std::{path::Path, slice, thread};

use covey_cluster::{
    Cluster, TIMEOUT,
    api::{EventKind, EventView},
    await_some, eventually, named, processes_of,
};

#[test]
fn assistant_calls_a_tool_while_its_server_moves_restarts_and_loses_its_node() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let folder = tempfile::tempdir().unwrap();
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let spec = root.join("../../examples/agents/mcp/agent.json");
    let [host_node, second, assistant_node] = &mut *cluster.nodes else {
        panic!("three nodes")
    };
    host_node.cli_ok(&["start", "--spec", spec.to_str().unwrap(), "--on", "a"]);
    let script = format!("exec 2>&1; python3 {}", root.join("agents/assistant.py").display());

    thread::scope(|scope| {
        let assistant = scope.spawn(|| assistant_node.shell(folder.path(), &script));
        // The assistant creates the file `place-N` when the Nth node has answered a call.
        let await_marker = |marker: &str| {
            eventually(&format!("{marker} answers"), TIMEOUT, || {
                let has_appeared = folder.path().join(marker).exists() || assistant.is_finished();
                if has_appeared { Ok(()) } else { Err(String::new()) }
            });
        };
        await_marker("place-1");
        host_node.cli_ok(&["agent", "move", "dice", "b"]);
        await_marker("place-2");
        let server_pid = |node| {
            processes_of("dice", slice::from_ref(node))
                .first()
                .map(|process| process.pid)
        };
        let old_pid = server_pid(second);
        host_node.cli_ok(&["agent", "restart", "dice", "--wait", "0s"]);
        eventually("the server has restarted", TIMEOUT, || {
            let new_pid = server_pid(second);
            if new_pid.is_some() && new_pid != old_pid {
                Ok(())
            } else {
                Err(format!("{new_pid:?}"))
            }
        });
        second.kill();

        let (is_done, output) = assistant.join().unwrap();
        assert!(is_done, "{output}");
        let (agent, tool) = await_some("a call is recorded", || {
            let calls: Vec<EventView> = assistant_node.cli_as(&["assistant", "calls", "editor"]);
            let kind = calls.first()?.record.payload.base_kind();
            let EventKind::AssistantCalled { agent, tool, .. } = kind else {
                panic!("{kind:?}")
            };
            Some((agent.clone(), tool.clone()))
        });
        assert_eq!((agent, tool.as_str()), (Some(named("dice")), "where"));
    });
}
