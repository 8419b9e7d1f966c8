//! Wrappers for iproute2 and nftables.

use std::{
    io::Write as _,
    process::{Command, Stdio},
};

/// Runs `ip`, and returns its output.
pub(crate) fn ip(args: &[&str]) -> String {
    let output = Command::new("ip").args(args).output();
    let output = output.unwrap_or_else(|error| panic!("cannot run `ip`: {error}"));
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "`ip {}` failed: {stderr}", args.join(" "));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Runs `ip` commands, one per line, in a namespace.
pub(crate) fn in_namespace(namespace: &str, commands: &str) {
    run_with_input(Command::new("ip").args(["-n", namespace, "-batch", "-"]), commands);
}

/// Loads `rules` into the packet filter of a namespace.
pub(crate) fn filter(namespace: &str, rules: &str) {
    run_with_input(Command::new("ip").args(["netns", "exec", namespace, "nft", "-f", "-"]), rules);
}

/// Runs `tc` commands, one per line, in a namespace.
pub(crate) fn shape(namespace: &str, commands: &str) {
    run_with_input(Command::new("tc").args(["-n", namespace, "-batch", "-"]), commands);
}

/// Runs `command` with `input` on its standard input, and panics if the command fails.
fn run_with_input(command: &mut Command, input: &str) {
    let child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn();
    let mut child = child.unwrap_or_else(|error| panic!("cannot run {command:?}: {error}"));
    if let Some(mut stdin) = child.stdin.take() {
        let write_result = stdin.write_all(input.as_bytes());
        write_result.unwrap_or_else(|error| panic!("cannot write to {command:?}: {error}"));
    }
    let output = child.wait_with_output();
    let output = output.unwrap_or_else(|error| panic!("cannot wait for {command:?}: {error}"));
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?} failed: {stderr}\nits input was:\n{input}");
}
