//! Formats the sensor readings of a member. A dash stands for a value that is not measured.

use covey_node_logic::node::NodeView;

/// Returns the load of the busiest GPU.
pub(super) fn gpu_load(node: &NodeView) -> String {
    let highest = node.gpus.iter().filter_map(|gpu| gpu.percent).max();
    or_dash(highest.map(u64::from), "%")
}

/// Returns the used percentage of the disk that holds the data folder.
pub(super) fn disk_share(node: &NodeView) -> String {
    let percent = match (node.disk_used_mib, node.disk_mib) {
        (Some(used), Some(total)) => (u64::from(used) * 100).checked_div(u64::from(total)),
        _ => None,
    };
    or_dash(percent, "%")
}

pub(super) fn temperature(degrees: Option<u32>) -> String {
    or_dash(degrees.map(u64::from), "°C")
}

/// Returns a line for the disk, for the network, and for each GPU.
pub(super) fn lines(node: &NodeView) -> Vec<String> {
    let mut lines = Vec::new();
    if node.disk_mib.is_some() {
        lines.push(format!("disk     {}", usage(node.disk_used_mib, node.disk_mib)));
    }
    if let Some(rate) = node.network_bytes_per_s {
        lines.push(format!("network  {} KiB/s", rate >> 10));
    }

    for gpu in &node.gpus {
        let load = or_dash(gpu.percent.map(u64::from), "%");
        let memory = usage(gpu.used_mib, gpu.memory_mib);
        let degrees = temperature(gpu.temperature_c);
        lines.push(format!("gpu      {}: {load}, {memory}, {degrees}", gpu.name));
    }

    lines
}

fn usage(used_mib: Option<u32>, total_mib: Option<u32>) -> String {
    let used = crate::text::or_dash(used_mib);
    let total = crate::text::or_dash(total_mib);
    format!("{used} of {total} MiB")
}

fn or_dash(value: Option<u64>, unit: &str) -> String {
    match value {
        Some(value) => format!("{value}{unit}"),
        None => "-".to_owned(),
    }
}
