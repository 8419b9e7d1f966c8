//! Runs the benchmark in a separate network namespace.

use std::{
    env,
    process::{Command, ExitCode, Stdio},
};

/// Shell script that runs inside the namespace: activates loopback and executes the benchmark.
const NAMESPACE_SCRIPT: &str = r#"ip link set lo up && exec "$0" --private "$@""#;

/// Runs this program again in a new network namespace, and returns its exit code. Returns `None`
/// and prints the reason if no namespace can be created.
pub(crate) fn rerun_in_namespace() -> Option<ExitCode> {
    let unshare = || {
        let mut command = Command::new("unshare");
        command.args(["--net", "--", "sh", "-c"]);
        command
    };
    let succeeds_quietly = |command: &mut Command| {
        let command = command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        command.status().is_ok_and(|status| status.success())
    };
    let Some(bench) = env::current_exe().ok().filter(|_| {
        rustix::process::geteuid().is_root() && succeeds_quietly(unshare().arg("ip link set lo up"))
    }) else {
        eprintln!(
            "no network namespace (it takes Linux, root, `unshare` and `ip`): figures that count \
             bytes or use multicast are absent"
        );
        return None;
    };
    let status = unshare()
        .arg(NAMESPACE_SCRIPT)
        .arg(bench)
        .args(env::args_os().skip(1))
        .status();
    let code = status.ok().and_then(|status| u8::try_from(status.code()?).ok());
    Some(code.map_or(ExitCode::FAILURE, ExitCode::from))
}
