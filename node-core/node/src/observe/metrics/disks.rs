//! Space on the disks that the agents of this node use, besides the disk of the data folder.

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
use covey_os::volume;
use covey_types::{Name, agent::Requirement};
use parking_lot::Mutex;
use tokio::task::spawn_blocking;

use super::gather::percent;
use crate::base::{Base, ticks::Ticks};

/// Interval between two readings. Disks fill slowly.
const INTERVAL: Duration = Duration::from_secs(20);
/// Age from which a reading is no longer current: three missed intervals.
const MAX_AGE: Duration = Duration::from_mins(1);
/// Folders of file systems that are not disks.
const VIRTUAL_FOLDERS: [&str; 4] = ["/dev", "/proc", "/run", "/sys"];
/// Folder among these in which desktops mount removable disks.
const MEDIA_FOLDER: &str = "/run/media";

/// Latest sample of each disk, with its time; cheap to clone. A separate task reads the disks,
/// because a lost network share blocks its reader.
#[derive(Clone, Debug, Default)]
pub(super) struct UsedDisks(Arc<Mutex<BTreeMap<MetricSource, (Instant, Sample)>>>);

impl UsedDisks {
    /// Returns the current samples.
    pub(super) fn samples(&self) -> Vec<Sample> {
        let mut disks = self.0.lock();
        disks.retain(|_, (at, _)| at.elapsed() < MAX_AGE);
        disks.values().map(|(_, sample)| sample.clone()).collect()
    }

    /// Reads the disks until the node stops.
    pub(super) async fn watch(self, base: Base, data_dir: PathBuf) {
        let mut ticks = Ticks::new(INTERVAL, &base.inputs);
        let mut engine_folder = None;

        while ticks.next().await {
            let agents: Vec<Name> =
                base.host.active_agents().into_iter().map(|agent| agent.name).collect();
            let read = move |node: &Node| requirements_of(node, &agents);
            let Ok(requirements) = base.requests.read(read).await else { return };
            if engine_folder.is_none() && requirements.contains(&Requirement::EngineSpace) {
                engine_folder = covey_runner::engine_folder().await;
            }

            let paths = requirements.into_iter().filter_map(path_of).chain(engine_folder.clone());
            let data_dir = data_dir.clone();
            let samples =
                spawn_blocking(move || measure(paths, &data_dir)).await.unwrap_or_default();
            let entry = |sample: Sample| (sample.source.clone(), (Instant::now(), sample));
            *self.0.lock() = samples.into_iter().map(entry).collect();
        }
    }
}

fn requirements_of(node: &Node, agents: &[Name]) -> BTreeSet<Requirement> {
    let specs = agents.iter().filter_map(|name| node.spec(name));
    specs.flat_map(|spec| [spec.space_requirements(), spec.requirements()]).flatten().collect()
}

fn path_of(requirement: Requirement) -> Option<String> {
    let (Requirement::Space(path) | Requirement::Path(path) | Requirement::Folder(path)) =
        requirement
    else {
        return None;
    };
    Some(path)
}

/// Returns a sample for each disk of `paths`, except for the disk of `data_dir`.
fn measure(paths: impl Iterator<Item = String>, data_dir: &Path) -> Vec<Sample> {
    let mut points: BTreeSet<PathBuf> =
        paths.filter_map(|path| mount_point(Path::new(&path))).collect();
    let own = mount_point(data_dir);
    points.retain(|point| {
        let is_virtual = VIRTUAL_FOLDERS.iter().any(|folder| point.starts_with(folder));
        Some(point) != own.as_ref() && (!is_virtual || point.starts_with(MEDIA_FOLDER))
    });

    let sample = |point: PathBuf| {
        let (free, capacity) = volume::usable_room(&point)?;
        let share = percent(capacity.saturating_sub(free), capacity)?;
        let values = vec![(Metric::DiskShare, share)];
        // Canonical paths of Windows have a prefix that people do not write.
        let name = point.to_string_lossy().trim_start_matches(r"\\?\").to_owned();
        Some(Sample { source: MetricSource::Disk(name), values, latency: None })
    };
    points.into_iter().filter_map(sample).collect()
}

/// Returns the topmost folder on the disk of `path`; `None` if the path does not exist.
fn mount_point(path: &Path) -> Option<PathBuf> {
    // The node may not enter a folder of another user, whose parent is usually on the same disk.
    let path = path.ancestors().find(|path| path.try_exists().is_ok())?.canonicalize().ok()?;
    path.ancestors().take_while(|folder| is_same_disk(folder, &path)).last().map(Path::to_owned)
}

#[cfg(unix)]
fn is_same_disk(folder: &Path, path: &Path) -> bool {
    use std::os::unix::fs::MetadataExt as _;

    let device = |path: &Path| path.metadata().ok().map(|metadata| metadata.dev());
    device(folder) == device(path)
}

/// A canonical path begins with its drive.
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
