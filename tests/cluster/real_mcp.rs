//! A real MCP client gets a second opinion from real models.

use covey_cluster::{Cluster, ModelSoftware};
use serde_json::Value;

const CLIENT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/mcp_interop/second_opinion.py");

#[test]
fn client_gets_a_second_opinion_from_a_different_computer() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [host_node, client_node] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let folder = tempfile::tempdir().unwrap();
    let software = ModelSoftware::install();
    let ollama = software.ollama(host_node);
    ollama.share(host_node, "ollama");
    client_node.await_models(2);

    let script = format!("{} {CLIENT} 2>&1", software.python().display());
    let (is_done, output) = client_node.shell(folder.path(), &script);

    assert!(is_done, "{output}");
    let reply: Value = serde_json::from_str(output.lines().last().unwrap()).unwrap();
    let answers = reply["answers"].as_array().unwrap();
    // The model is too weak for a certain majority.
    assert!(reply["state"] == "settled" || reply["state"] == "unsettled", "{reply}");
    assert_eq!(answers.len(), 5, "{reply}");
    assert!(
        answers
            .iter()
            .any(|answer| answer["answer"].as_str().is_some_and(|text| !text.is_empty())),
        "{reply}"
    );
}
