//! Slow links and slow CPUs.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::Duration,
};

use tempfile::TempDir;

use crate::{Lan, eventually, ip::in_namespace};

/// Delay on the cable of a host, in both directions. After the drop, the cable carries no frames at
/// all.
///
/// Not every kernel has `netem`, so the frames pass through `wirefilter`.
#[derive(Debug)]
pub struct Delay {
    processes: Vec<Child>,
    _folder: TempDir,
}

impl Delay {
    /// Delays the frames of `host`.
    ///
    /// # Panics
    ///
    /// If `vde_switch` or `wirefilter` is missing.
    #[must_use]
    pub fn on(lan: &Lan, host: u8, delay: Duration) -> Self {
        let switch = lan.switch();
        let commands = format!(
            "tuntap add near{host} mode tap\n\
             tuntap add far{host} mode tap\n\
             link add slow{host} up type bridge mcast_snooping 0 forward_delay 0\n\
             link set p{host} master slow{host}\n\
             link set near{host} master slow{host} up\n\
             link set far{host} master br0 up\n"
        );
        in_namespace(&switch, &commands);
        let folder = tempfile::tempdir().unwrap_or_else(|error| panic!("no folder: {error}"));
        let hub = folder.path().join("hub");
        // Both programs end with their standard input.
        let start = |line: String| {
            let mut command = Command::new("ip");
            command.args(["netns", "exec", &switch]).args(line.split(' '));
            let child = command.stdin(Stdio::piped()).stdout(Stdio::null()).spawn();
            child.unwrap_or_else(|error| panic!("cannot run `{line}`: {error}"))
        };
        let hub_process =
            start(format!("vde_switch --hub --tap near{host} --sock {}", hub.display()));
        eventually("the hub listens", Duration::from_secs(30), || {
            fs::metadata(hub.join("ctl")).map_err(|error| error.to_string())
        });
        let ms = delay.as_millis();
        let filter_process =
            start(format!("wirefilter -v {}:tap://far{host} -d {ms}", hub.display()));
        Self { processes: vec![hub_process, filter_process], _folder: folder }
    }
}

impl Drop for Delay {
    fn drop(&mut self) {
        for process in &mut self.processes {
            // The process may already have ended.
            drop(process.kill());
            drop(process.wait());
        }
    }
}

/// Control group with a share of one core; removed on drop, if its processes have ended.
#[derive(Debug)]
pub struct CpuShare(PathBuf);

impl CpuShare {
    /// Creates a group that gets `percent` of every 100 ms; `None` without a writable `cpu`
    /// controller of cgroup v1.
    #[must_use]
    pub fn new(name: &str, percent: u32) -> Option<Self> {
        let name = format!("covey-{}-{name}", std::process::id());
        let group = Self(Path::new("/sys/fs/cgroup/cpu").join(name));
        fs::create_dir(&group.0).ok()?;
        fs::write(group.0.join("cpu.cfs_quota_us"), (percent * 1_000).to_string()).ok()?;
        Some(group)
    }

    /// Returns the command by which a shell enters the group.
    #[must_use]
    pub fn entry(&self) -> String {
        format!("echo $$ > {}/cgroup.procs", self.0.display())
    }
}

impl Drop for CpuShare {
    fn drop(&mut self) {
        // The group can be removed only when it is empty, and the guard process of a killed node
        // needs a moment to end the node's jobs.
        for _ in 0..100 {
            if fs::remove_dir(&self.0).is_ok() || !self.0.exists() {
                return;
            }
            crate::hold(Duration::from_millis(100));
        }
    }
}
