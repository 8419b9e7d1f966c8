//! Limits the CPU time of a program by running it in a transient systemd scope
//! (`systemd.scope(5)`).
//!
//! The [guard](crate::process_guard), a helper process, moves itself into the scope before it
//! executes the program, so no child of the program starts outside. `systemd-run` would not do: it
//! closes the descriptor by which the guard is executed, and needs variables that the program must
//! not inherit.

use std::{
    fs, io,
    path::Path,
    process::{self, Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use rustix::process::getuid;

/// Client of D-Bus that comes with systemd.
const BUSCTL: &str = "/usr/bin/busctl";
/// Mount point of the unified hierarchy of control groups.
const CGROUP_ROOT: &str = "/sys/fs/cgroup";
/// Timeout for systemd to start the scope, which takes milliseconds on an idle machine.
const START_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval of the checks that the scope has started.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// Checks that this computer can limit the CPU time of programs. The error states the remedy.
pub(crate) fn check_support() -> Result<(), String> {
    // Root uses the system's instance of systemd. Any other user has an instance of their own.
    let user = getuid().as_raw();
    let (bus, group) = if user == 0 {
        ("/run/dbus/system_bus_socket".to_owned(), CGROUP_ROOT.to_owned())
    } else {
        let group = format!("{CGROUP_ROOT}/user.slice/user-{user}.slice/user@{user}.service");
        (format!("/run/user/{user}/bus"), group)
    };

    let has_systemd = ["/run/systemd/system", BUSCTL, bus.as_str()]
        .iter()
        .all(|path| Path::new(path).exists());
    let controllers = fs::read_to_string(format!("{group}/cgroup.controllers")).unwrap_or_default();
    let has_cpu_controller = controllers.split_whitespace().any(|name| name == "cpu");
    if has_systemd && has_cpu_controller {
        return Ok(());
    }

    Err("this computer cannot limit the CPU time of programs, which needs systemd 252 or later with \
         a session for the user of Covey: remove the limit, or use a container"
        .to_owned())
}

/// Moves this process into a new scope that gets `percent` of one CPU. Returns once the kernel
/// enforces the limit.
pub(crate) fn enter_scope(percent: u32) -> io::Result<()> {
    let user = getuid().as_raw();
    let id = process::id();
    // The uptime keeps the name unique if the process id is reused while an earlier scope remains.
    let unit = format!("covey-{id}-{}.scope", covey_os::clock::uptime().as_millis());

    let output = Command::new(BUSCTL)
        .env_clear()
        .env("XDG_RUNTIME_DIR", format!("/run/user/{user}"))
        .arg(if user == 0 { "--system" } else { "--user" })
        .args(scope_request(&unit, id, percent).split_whitespace())
        .stdin(Stdio::null())
        .output()?;
    if !output.status.success() {
        let reason = String::from_utf8_lossy(&output.stderr);
        return Err(io::Error::other(format!("systemd refuses the CPU limit: {}", reason.trim())));
    }

    // The call only queues the start of the scope, so the limit may not apply yet.
    let deadline = Instant::now() + START_TIMEOUT;
    while !is_limited_by(&unit) {
        if Instant::now() > deadline {
            return Err(io::Error::other("systemd has not applied the CPU limit"));
        }
        thread::sleep(CHECK_INTERVAL);
    }

    Ok(())
}

/// Returns the arguments of `busctl` that start the scope `unit` around `process`; see
/// `org.freedesktop.systemd1(5)`.
fn scope_request(unit: &str, process: u32, percent: u32) -> String {
    let microseconds_per_second = u64::from(percent) * 10_000;

    // The signature is followed by the unit's name, the mode `fail` (on a conflict), three
    // properties (each as name, type and value), and zero auxiliary units.
    format!(
        "call org.freedesktop.systemd1 /org/freedesktop/systemd1 org.freedesktop.systemd1.Manager \
         StartTransientUnit ssa(sv)a(sa(sv)) {unit} fail 3 PIDs au 1 {process} \
         CPUQuotaPerSecUSec t {microseconds_per_second} CollectMode s inactive-or-failed 0"
    )
}

/// Returns `true` if this process is in the control group of `unit`, and that group has a quota.
fn is_limited_by(unit: &str) -> bool {
    // The line that begins with `0::` names the group in the unified hierarchy.
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let Some(group) = groups.lines().find_map(|line| line.strip_prefix("0::")) else {
        return false;
    };
    if !group.ends_with(unit) {
        return false;
    }

    // A quota of `max` means that there is no limit.
    let quota = fs::read_to_string(format!("{CGROUP_ROOT}{group}/cpu.max"));
    quota.is_ok_and(|quota| !quota.starts_with("max"))
}
