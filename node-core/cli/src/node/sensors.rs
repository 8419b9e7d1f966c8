//! Formats the sensor readings of a member. A dash stands for a value that is not measured.

use covey_node_logic::node::NodeView;

/// Returns the load of the busiest GPU.
pub(super) fn gpu_load(node: &NodeView) -> String {
    or_dash(node.gpus.iter().filter_map(|gpu| gpu.percent).max().map(u64::from), "%")
}

/// Returns the used share of the volume of the data folder.
pub(super) fn disk_share(node: &NodeView) -> String {
    let share = |(used, total): (u32, u32)| (u64::from(used) * 100).checked_div(total.into());
    or_dash(node.disk_used_mib.zip(node.disk_mib).and_then(share), "%")
}

pub(super) fn temperature(degrees: Option<u32>) -> String {
    or_dash(degrees.map(u64::from), "°C")
}

/// Returns a line for the disk, for the network, and for each GPU.
pub(super) fn lines(node: &NodeView) -> Vec<String> {
    let usage = |used: Option<u32>, total: Option<u32>| {
        format!("{} of {} MiB", or_dash(used.map(u64::from), ""), or_dash(total.map(u64::from), ""))
    };
    let disk =
        node.disk_mib.map(|total| format!("disk     {}", usage(node.disk_used_mib, Some(total))));
    let network = node.network_bytes_per_s.map(|rate| format!("network  {} KiB/s", rate >> 10));
    let gpus = node.gpus.iter().map(|gpu| {
        let load = or_dash(gpu.percent.map(u64::from), "%");
        let memory = usage(gpu.used_mib, gpu.memory_mib);
        format!("gpu      {}: {load}, {memory}, {}", gpu.name, temperature(gpu.temperature_c))
    });
    disk.into_iter().chain(network).chain(gpus).collect()
}

fn or_dash(value: Option<u64>, unit: &str) -> String {
    value.map_or_else(|| "-".to_owned(), |value| format!("{value}{unit}"))
}
