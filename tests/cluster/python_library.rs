//! The Python library on real nodes. The checks are in `agents/library/client.py`.

use std::path::Path;

use covey_cluster::Cluster;

#[test]
fn mistakes_get_a_result_or_a_clear_error_and_state_survives() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [here, there] = &cluster.nodes[..] else {
        unreachable!()
    };
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("agents/library");

    // Only the script gets this path. The agents must find the library by themselves.
    let python = "PYTHONPATH=../../../../libraries/python python3 -B";
    let script = format!("{python} client.py {} {} 2>&1", here.name(), there.name());
    let (has_passed, output) = here.shell(&folder, &script);

    assert!(has_passed, "{output}");
}
