//! Properties and load of this machine.
//!
//! The node calls the [`Sampler`] periodically, and uses the results for placement and metrics.
//! CPU and memory come from `sysinfo`, and disk and network counters from a module for each system.
//! Temperatures and GPUs can be slow to read, so a separate thread provides them.

pub(crate) mod gpu;
#[cfg(target_os = "macos")]
mod macos;
#[cfg(target_os = "linux")]
pub(crate) mod proc;
mod sensors;
mod sysfs;

use std::{path::Path, time::Duration};

use covey_node_logic::{message::LogVersion, node::Machine};
use covey_os::volume;
use covey_types::node_summary::{GpuReading, MachineLoad};
use sysinfo::{CpuRefreshKind, MemoryRefreshKind, RefreshKind, System};

use self::sensors::Sensors;

const MIB: u64 = 1 << 20;

/// The operating system does not report its load. The node can run without samples.
#[derive(Debug, thiserror::Error)]
#[error("the load of this machine cannot be read")]
pub struct SampleError(#[from] sysinfo::Error);

/// Samples this machine. Each sample reads a few system files (some 0.3 ms on Linux).
#[derive(Debug)]
pub struct Sampler {
    system: System,
    sensors: Sensors,
}

/// Returns the log versions that a test gives a debug build, as `WRITES/APPLIES`.
fn simulated_log_version() -> Option<LogVersion> {
    if !cfg!(debug_assertions) {
        return None;
    }

    let text = std::env::var("COVEY_TEST_LOG_VERSION").ok()?;
    let (writes, applies) = text.split_once('/')?;
    Some(LogVersion { writes: writes.parse().ok()?, applies: applies.parse().ok()? })
}

impl Sampler {
    /// Creates a sampler, and describes this machine.
    ///
    /// # Errors
    ///
    /// See [`SampleError`].
    pub fn new() -> Result<(Self, Machine), SampleError> {
        let kinds = RefreshKind::nothing()
            .with_cpu(CpuRefreshKind::nothing().with_usage())
            .with_memory(MemoryRefreshKind::nothing().with_ram());
        let system = System::new_with_specifics(kinds)?;
        let sensors = Sensors::start();

        let machine = Machine {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            log: simulated_log_version().unwrap_or(LogVersion::CURRENT),
            os: std::env::consts::OS.to_owned(),
            arch: std::env::consts::ARCH.to_owned(),
            cpus: u16::try_from(system.cpus().len().max(1)).unwrap_or(u16::MAX),
            memory_mib: mib(system.total_memory()),
            gpu: !sensors.latest().gpus.is_empty(),
            can_confine: crate::sandbox::can_confine(),
            ..Machine::default()
        };
        Ok((Self { system, sensors }, machine))
    }

    /// Measures the load since the last call; calls should be at least 0.2 s apart. Free disk space
    /// is measured on the volume that contains `folder`.
    #[must_use]
    pub fn sample(&mut self, folder: &Path) -> MachineMeasure {
        self.system.refresh_cpu_usage();
        self.system
            .refresh_memory_specifics(MemoryRefreshKind::nothing().with_ram());

        let busy: f32 = self.system.cpus().iter().map(sysinfo::Cpu::usage).sum();
        let used_bytes = self.system.used_memory();
        let SampleTotals { own_usage, disks, network } = totals();
        let snapshot = self.sensors.latest();

        MachineMeasure {
            load: MachineLoad {
                cpu_percent: percent(busy),
                used_mib: mib(used_bytes),
                messages_per_s: 0,
            },
            busy,
            cpus: self.system.cpus().len(),
            memory: (used_bytes, self.system.total_memory()),
            volume: volume::room(folder),
            own_usage,
            disks,
            network,
            temperature_c: snapshot.temperature_c,
            gpus: snapshot.gpus,
        }
    }
}

/// Load of the machine and of this process. Values that cannot be measured are `None`.
#[derive(Clone, Debug, PartialEq)]
pub struct MachineMeasure {
    /// Load, without [`MachineLoad::messages_per_s`], which the host does not know.
    pub load: MachineLoad,
    /// CPU usage, in percent of one CPU.
    pub busy: f32,
    pub cpus: usize,
    /// Used and total memory, in bytes.
    pub memory: (u64, u64),
    /// Available and total bytes of the volume.
    pub volume: Option<(u64, u64)>,
    /// CPU time and resident KiB of this process.
    pub own_usage: Option<(Duration, u64)>,
    /// Bytes read from and written to disks since the machine booted.
    pub disks: Option<(u64, u64)>,
    /// Bytes received and sent since the machine booted.
    pub network: Option<(u64, u64)>,
    /// CPU temperature in degrees Celsius.
    pub temperature_c: Option<u32>,
    pub gpus: Vec<GpuReading>,
}

/// The fields of [`MachineMeasure`] that each operating system provides in its own way.
struct SampleTotals {
    own_usage: Option<(Duration, u64)>,
    disks: Option<(u64, u64)>,
    network: Option<(u64, u64)>,
}

#[cfg(target_os = "linux")]
fn totals() -> SampleTotals {
    SampleTotals { own_usage: proc::own_usage(), disks: proc::disks(), network: proc::network() }
}

#[cfg(target_os = "macos")]
fn totals() -> SampleTotals {
    SampleTotals { own_usage: macos::own_usage(), disks: macos::disks(), network: macos::network() }
}

#[cfg(windows)]
fn totals() -> SampleTotals {
    SampleTotals { own_usage: None, disks: None, network: None }
}

fn mib(bytes: u64) -> u32 {
    u32::try_from(bytes / MIB).unwrap_or(u32::MAX)
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "rounded and not negative; a float beyond u32 becomes its greatest value"
)]
fn percent(busy: f32) -> u32 {
    busy.round().max(0.0) as u32
}

#[cfg(test)]
mod tests {
    use super::Sampler;

    #[test]
    fn machine_reports_a_cpu_and_used_memory() {
        let (mut sampler, machine) = Sampler::new().unwrap();

        let measure = sampler.sample(std::path::Path::new("."));

        let load = measure.load;
        assert!(machine.cpus > 0);
        assert!(load.used_mib > 0 && load.used_mib < machine.memory_mib);
        assert!(load.cpu_percent <= 100 * u32::from(machine.cpus));
        assert!(measure.volume.is_none_or(|(free, total)| free <= total && total > 0));
    }
}
