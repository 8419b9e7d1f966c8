//! Publication of sensor readings, and the label of a GPU.

use covey_types::node_summary::{GpuReading, MachineLoad, SensorReadings};

use super::TestNode;
use crate::node::{Command, Input, NodeView};

#[test]
fn only_significant_changes_are_published() {
    let mut node = TestNode::start();
    assert_eq!(view(&node).temperature_c, None);

    let published = [Some(50), Some(51), Some(60), None].map(|temperature_c| {
        report(&mut node, SensorReadings { temperature_c, ..SensorReadings::default() });
        view(&node).temperature_c
    });

    assert_eq!(published, [Some(50), Some(50), Some(60), None]);
}

#[test]
fn gpu_label_joins_the_labels_of_the_user() {
    let mut node = TestNode::start();
    let set_label = |node: &mut TestNode, key: &str, value: &str| {
        node.command(Command::SetLabels { labels: [(key.to_owned(), value.to_owned())].into() });
    };
    let gpus = vec![GpuReading::default()];
    report(&mut node, SensorReadings { gpus, ..SensorReadings::default() });

    set_label(&mut node, "room", "lab");
    let labels = view(&node).labels;
    assert_eq!((labels["gpu"].as_str(), labels["room"].as_str()), ("yes", "lab"));

    set_label(&mut node, "gpu", "large");
    assert_eq!(view(&node).labels["gpu"], "large");
}

fn report(node: &mut TestNode, sensors: SensorReadings) {
    node.run_for_ms(1_000);
    node.input(Input::Sensors(sensors));
    node.input(Input::Sampled(MachineLoad::default()));
}

fn view(node: &TestNode) -> NodeView {
    node.node.nodes().remove(0)
}
