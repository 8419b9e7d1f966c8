//! Counters of a container in its control group, which every user of a Linux system may read.
//!
//! The place of a group depends on the engine, its cgroup driver and its settings, but the name
//! always has the container's id. So the groups are searched by name.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

/// Levels of groups that are searched. The deepest are those of a pod of rootless Podman, at six.
const MAX_DEPTH: usize = 8;
/// Number of hexadecimal digits in the id of a container.
const ID_LEN: usize = 64;

/// Control group of a container.
#[derive(Debug)]
pub(super) enum Cgroup {
    /// Folders in the hierarchies of two controllers.
    V1 { cpu: PathBuf, memory: PathBuf },
    /// Folder in the unified hierarchy.
    V2(PathBuf),
}

impl Cgroup {
    /// Returns the groups of all containers under the mount point `root`, by container id.
    pub(super) fn find_all(root: &Path) -> BTreeMap<String, Self> {
        let is_unified = root.join("cgroup.controllers").exists();
        let hierarchy = if is_unified {
            root.to_owned()
        } else {
            root.join("cpuacct")
        };

        let mut groups = BTreeMap::new();
        let mut unsearched = vec![PathBuf::new()];
        while let Some(parent) = unsearched.pop() {
            for name in folder_names(&hierarchy.join(&parent)) {
                let path = parent.join(&name);
                if let Some(id) = container_id(&name) {
                    let group = if is_unified {
                        Self::V2(root.join(path))
                    } else {
                        Self::V1 {
                            cpu: hierarchy.join(&path),
                            memory: root.join("memory").join(path),
                        }
                    };
                    groups.insert(id.to_owned(), group);
                } else if path.components().count() < MAX_DEPTH {
                    unsearched.push(path);
                }
            }
        }

        groups
    }

    /// Returns the CPU time since the start of the container; `None` after its end.
    pub(super) fn cpu_time(&self) -> Option<Duration> {
        match self {
            Self::V1 { cpu, .. } => number(&cpu.join("cpuacct.usage")).map(Duration::from_nanos),
            Self::V2(folder) => {
                field(&folder.join("cpu.stat"), "usage_usec").map(Duration::from_micros)
            }
        }
    }

    /// Returns the memory as `docker stats` counts it, without the inactive file cache; `None` if
    /// the kernel's memory controller is off.
    pub(super) fn memory_kib(&self) -> Option<u64> {
        let (folder, usage_file, cache_key) = match self {
            Self::V1 { memory, .. } => (memory, "memory.usage_in_bytes", "total_inactive_file"),
            Self::V2(folder) => (folder, "memory.current", "inactive_file"),
        };

        let used = number(&folder.join(usage_file))?;
        let cached = field(&folder.join("memory.stat"), cache_key).unwrap_or(0);
        Some(used.saturating_sub(cached) / 1_024)
    }
}

fn folder_names(parent: &Path) -> Vec<String> {
    let Ok(entries) = fs::read_dir(parent) else {
        return Vec::new();
    };
    entries
        .flatten()
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .filter_map(|entry| entry.file_name().into_string().ok())
        .collect()
}

/// Extracts the id from a name such as `ID`, `docker-ID.scope` or `libpod-ID`.
fn container_id(name: &str) -> Option<&str> {
    let id = name
        .trim_start_matches("docker-")
        .trim_start_matches("libpod-")
        .trim_end_matches(".scope");
    let is_id = id.len() == ID_LEN && id.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_id.then_some(id)
}

/// Reads a file that holds one number.
fn number(file: &Path) -> Option<u64> {
    fs::read_to_string(file).ok()?.trim().parse().ok()
}

/// Reads a number from a file with lines of the form `KEY NUMBER`.
fn field(file: &Path, key: &str) -> Option<u64> {
    fs::read_to_string(file)
        .ok()?
        .lines()
        .find_map(|line| line.strip_prefix(key)?.strip_prefix(' ')?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_of_docker_and_rootless_podman_are_found_without_podmans_monitor() {
        let [docker, podman] = ["a", "b"].map(|digit| digit.repeat(ID_LEN));
        let user = "user.slice/user-1000.slice/user@1000.service/user.slice";
        let scope = format!("system.slice/docker-{docker}.scope");

        let usage = usage_in(&[
            ("cgroup.controllers".to_owned(), "cpu memory"),
            (format!("{scope}/cpu.stat"), "usage_usec 2000000\nuser_usec 5"),
            (format!("{scope}/memory.current"), "10240\n"),
            (format!("{scope}/memory.stat"), "active_file 1024\ninactive_file 2048"),
            (format!("{user}/libpod-{podman}.scope/cpu.stat"), "usage_usec 3000000"),
            (format!("{user}/libpod-conmon-{podman}.scope/cpu.stat"), "usage_usec 9000000"),
        ]);

        assert_eq!(usage, [(docker, Some(2), Some(8)), (podman, Some(3), None)]);
    }

    #[test]
    fn group_of_the_first_version_is_read_from_two_hierarchies() {
        let id = "c".repeat(ID_LEN);

        let usage = usage_in(&[
            (format!("cpuacct/docker/{id}/cpuacct.usage"), "4000000000\n"),
            (format!("memory/docker/{id}/memory.usage_in_bytes"), "10240\n"),
            (format!("memory/docker/{id}/memory.stat"), "total_inactive_file 4096"),
        ]);

        assert_eq!(usage, [(id, Some(4), Some(6))]);
    }

    /// Returns the id, the CPU seconds and the KiB of each container in a tree of `files`.
    fn usage_in(files: &[(String, &str)]) -> Vec<(String, Option<u64>, Option<u64>)> {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }

        Cgroup::find_all(root.path())
            .into_iter()
            .map(|(id, group)| {
                (id, group.cpu_time().map(|time| time.as_secs()), group.memory_kib())
            })
            .collect()
    }
}
