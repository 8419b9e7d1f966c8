//! Space on the disks that the agents of this node use, besides the disk of the data folder.
//!
//! The *requirements* of an agent name the folders that it needs. A task finds the mount points of
//! these folders and measures them, and the collection of metrics picks up the latest readings.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};

use covey_node_logic::{
    Node,
    metrics::{Metric, MetricSource, Sample},
};
use covey_os::{task::spawn_blocking, volume};
use covey_types::{Name, agent::Requirement};
use parking_lot::Mutex;

use super::gather::percent;
use crate::base::{Base, ticks::Ticks};

/// Interval between two readings. Disks fill slowly.
const INTERVAL: Duration = Duration::from_secs(20);
/// Age from which a reading is no longer current: three missed intervals.
const MAX_AGE: Duration = Duration::from_mins(1);
/// Folders under which virtual file systems are mounted.
const VIRTUAL_FOLDERS: [&str; 4] = ["/dev", "/proc", "/run", "/sys"];
/// Exception to `VIRTUAL_FOLDERS`: desktops mount removable disks here.
const MEDIA_FOLDER: &str = "/run/media";

/// Latest sample of each disk; cheap to clone. A separate task takes the samples, because reading
/// an unreachable network share blocks, which must not hold up the other metrics.
#[derive(Clone, Debug, Default)]
pub(super) struct UsedDisks {
    readings: Arc<Mutex<BTreeMap<MetricSource, DiskReading>>>,
}

#[derive(Debug)]
struct DiskReading {
    taken_at: Instant,
    sample: Sample,
}

impl UsedDisks {
    /// Returns the current samples.
    pub(super) fn samples(&self) -> Vec<Sample> {
        let mut readings = self.readings.lock();
        readings.retain(|_, reading| reading.taken_at.elapsed() < MAX_AGE);
        readings.values().map(|reading| reading.sample.clone()).collect()
    }

    /// Reads the disks until the node stops.
    pub(super) async fn watch(self, base: Base, data_dir: PathBuf) {
        let mut ticks = Ticks::new(INTERVAL, &base.inputs);
        let mut engine_folder = None;

        while ticks.next().await {
            let agents: Vec<Name> = base
                .host
                .active_agents()
                .into_iter()
                .map(|agent| agent.name)
                .collect();
            let request = base.requests.read(move |node| requirements_of(node, &agents));
            let Ok(requirements) = request.await else { return };

            // The container engine is asked for its folder only once an agent needs space there.
            if engine_folder.is_none() && requirements.contains(&Requirement::EngineSpace) {
                engine_folder = covey_runner::engine_folder().await;
            }

            let paths = requirements
                .into_iter()
                .filter_map(path_of)
                .chain(engine_folder.clone())
                .chain([base.host.snapshot_disk().folder.display().to_string()]);
            let data_dir = data_dir.clone();
            let samples = spawn_blocking(move || measure(paths, &data_dir))
                .await
                .unwrap_or_default();

            let taken_at = Instant::now();
            let mut readings = BTreeMap::new();
            for sample in samples {
                readings.insert(sample.source.clone(), DiskReading { taken_at, sample });
            }
            *self.readings.lock() = readings;
        }
    }
}

fn requirements_of(node: &Node, agents: &[Name]) -> BTreeSet<Requirement> {
    let mut requirements = BTreeSet::new();
    for spec in agents.iter().filter_map(|name| node.spec(name)) {
        requirements.extend(spec.space_requirements());
        requirements.extend(spec.requirements());
    }
    requirements
}

fn path_of(requirement: Requirement) -> Option<String> {
    match requirement {
        Requirement::Space(path) | Requirement::Path(path) | Requirement::Folder(path) => {
            Some(path)
        }
        _ => None,
    }
}

/// Returns a sample for each disk of `paths`, except for the disk of `data_dir`.
fn measure(paths: impl Iterator<Item = String>, data_dir: &Path) -> Vec<Sample> {
    let mut points: BTreeSet<PathBuf> =
        paths.filter_map(|path| mount_point(Path::new(&path))).collect();
    if let Some(data_disk) = mount_point(data_dir) {
        points.remove(&data_disk);
    }
    points.retain(|point| !is_virtual(point));

    points.iter().filter_map(|point| sample_disk(point)).collect()
}

/// Returns `true` if the file system at this mount point is not a disk.
fn is_virtual(point: &Path) -> bool {
    VIRTUAL_FOLDERS.iter().any(|folder| point.starts_with(folder))
        && !point.starts_with(MEDIA_FOLDER)
}

/// Measures the used share of the disk at this mount point.
fn sample_disk(point: &Path) -> Option<Sample> {
    let (free, capacity) = volume::usable_room(point)?;
    let share = percent(capacity.saturating_sub(free), capacity)?;
    let values = vec![(Metric::DiskShare, share)];

    // On Windows, a canonical path begins with `\\?\`, which would only confuse the user.
    let name = point.to_string_lossy().trim_start_matches(r"\\?\").to_owned();
    Some(Sample { source: MetricSource::Disk(name), values, latency: None })
}

/// Returns the topmost folder on the disk of `path`; `None` if the path does not exist.
fn mount_point(path: &Path) -> Option<PathBuf> {
    // The node may be unable to enter a folder of another user. It then uses the nearest accessible
    // parent, which is usually on the same disk.
    let accessible = path.ancestors().find(|ancestor| ancestor.try_exists().is_ok())?;
    let canonical = accessible.canonicalize().ok()?;

    let topmost = canonical
        .ancestors()
        .take_while(|folder| is_same_disk(folder, &canonical))
        .last()?;
    Some(topmost.to_owned())
}

#[cfg(unix)]
fn is_same_disk(folder: &Path, path: &Path) -> bool {
    use std::os::unix::fs::MetadataExt as _;

    let folder_device = folder.metadata().ok().map(|metadata| metadata.dev());
    let path_device = path.metadata().ok().map(|metadata| metadata.dev());
    folder_device == path_device
}

/// On Windows, a canonical path begins with its drive, so we take all its ancestors to be on it.
#[cfg(windows)]
fn is_same_disk(_folder: &Path, _path: &Path) -> bool {
    true
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    #[test]
    fn each_disk_is_measured_once_except_that_of_the_data_folder() {
        let disks = |data_dir: &str| {
            let paths = ["/", "/etc", "/dev/null", "/no/such"].map(str::to_owned);
            let samples = measure(paths.into_iter(), Path::new(data_dir));
            samples.into_iter().map(|sample| sample.source).collect::<Vec<_>>()
        };

        assert_eq!(disks("/proc"), [MetricSource::Disk("/".to_owned())]);
        assert_eq!(disks("/etc"), []);
    }
}
