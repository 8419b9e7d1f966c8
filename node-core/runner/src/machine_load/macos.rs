//! Load of a Mac beyond CPU and memory: disk, network and GPU.

use std::{path::Path, process, sync::LazyLock, time::Duration};

use covey_types::node_summary::GpuReading;
use parking_lot::Mutex;
use sysinfo::{Disk, DiskRefreshKind, Disks, Gpu, Gpus, Networks};

use super::percent;
use crate::macos::processes;

/// Returns the CPU time and resident KiB of this process.
pub(super) fn own_usage() -> Option<(Duration, u64)> {
    let usage = processes::usage_of(process::id().cast_signed())?;
    Some((usage.cpu?, usage.kib))
}

/// Returns the bytes read from and written to the startup disk since the machine booted.
///
/// Each volume reports the counters of its whole disk, so a sum over the volumes would count them
/// several times.
pub(super) fn disks() -> Option<(u64, u64)> {
    static STARTUP_DISK: LazyLock<Option<Mutex<Disk>>> = LazyLock::new(|| {
        let disks = Disks::new_with_refreshed_list_specifics(DiskRefreshKind::nothing()).ok()?;
        Vec::from(disks)
            .into_iter()
            .find(|disk| disk.mount_point() == Path::new("/"))
            .map(Mutex::new)
    });

    let mut disk = STARTUP_DISK.as_ref()?.lock();
    disk.refresh_specifics(DiskRefreshKind::nothing().with_io_usage());
    let usage = disk.usage();

    // Missing counters read as zero.
    if usage.total_read_bytes == 0 {
        return None;
    }
    Some((usage.total_read_bytes, usage.total_written_bytes))
}

/// Returns the bytes received and sent since the machine booted, without loopback.
pub(super) fn network() -> Option<(u64, u64)> {
    let networks = Networks::new_with_refreshed_list().ok()?;

    networks
        .iter()
        .filter(|(name, _)| *name != "lo0")
        .map(|(_, counters)| (counters.total_received(), counters.total_transmitted()))
        .reduce(|(total_received, total_sent), (received, sent)| {
            (total_received.saturating_add(received), total_sent.saturating_add(sent))
        })
}

/// Reads the GPU of Apple silicon, which has no separate memory.
pub(super) fn gpus() -> Vec<GpuReading> {
    if !cfg!(target_arch = "aarch64") {
        return Vec::new();
    }

    Gpus::new_with_refreshed_list()
        .iter()
        .flatten()
        .map(read_gpu)
        .collect()
}

fn read_gpu(gpu: &Gpu) -> GpuReading {
    GpuReading {
        name: gpu.model().unwrap_or("Apple GPU").to_owned(),
        percent: gpu.usage().map(percent),
        ..GpuReading::default()
    }
}
