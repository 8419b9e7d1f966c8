//! Thread that reads the CPU temperature and the GPUs.
//!
//! A slow or hung driver delays only this thread. The sampler takes the latest reading without
//! waiting, and discards its values once they are too old.

use std::{
    path::{Path, PathBuf},
    sync::{Arc, Weak},
    thread,
    time::{Duration, Instant},
};

use covey_types::node_summary::GpuReading;
use parking_lot::Mutex;

use super::{gpu::Gpus, sysfs};

/// Pause between two readings. A reading of NVIDIA cards starts a process.
const INTERVAL: Duration = Duration::from_secs(4);
/// Age from which a reading is no longer current: three missed intervals.
const MAX_AGE: Duration = Duration::from_secs(12);

/// Values of one reading.
#[derive(Clone, Debug)]
pub(super) struct SensorSnapshot {
    at: Instant,
    pub(super) temperature_c: Option<u32>,
    pub(super) gpus: Vec<GpuReading>,
}

/// Latest reading of the thread, which ends after this value is dropped.
#[derive(Debug)]
pub(super) struct Sensors(Arc<Mutex<SensorSnapshot>>);

impl Sensors {
    /// Finds the sensors, and starts the thread unless the machine has no sensor.
    pub(super) fn start() -> Self {
        let root = Path::new("/sys");
        let cpus = sysfs::cpu_sensors(root);
        let gpus = Gpus::of_this_machine(root);

        let first =
            SensorSnapshot { at: Instant::now(), temperature_c: None, gpus: gpus.hardware() };
        let sensors = Self(Arc::new(Mutex::new(first)));
        if cpus.is_empty() && gpus.is_empty() {
            return sensors;
        }

        let shared = Arc::downgrade(&sensors.0);
        let spawned = thread::Builder::new()
            .name("sensors".to_owned())
            .spawn(move || keep_reading(&shared, &cpus, gpus));
        if let Err(error) = spawned {
            tracing::warn!(%error, "cannot measure temperatures and GPUs");
        }

        sensors
    }

    /// Returns the latest reading. If it is outdated, only the description of the hardware is kept.
    pub(super) fn latest(&self) -> SensorSnapshot {
        let latest = self.0.lock();
        if latest.at.elapsed() <= MAX_AGE {
            return latest.clone();
        }

        let gpus = latest.gpus.iter().map(GpuReading::hardware).collect();
        SensorSnapshot { at: latest.at, temperature_c: None, gpus }
    }
}

/// Stores a new reading in `shared` after each interval, until the `Sensors` are dropped.
fn keep_reading(shared: &Weak<Mutex<SensorSnapshot>>, cpus: &[PathBuf], mut gpus: Gpus) {
    while let Some(latest) = shared.upgrade() {
        let readings = gpus.read(Instant::now());
        let temperature_c = sysfs::temperature(cpus);
        *latest.lock() = SensorSnapshot { at: Instant::now(), temperature_c, gpus: readings };

        thread::sleep(INTERVAL);
    }
}
