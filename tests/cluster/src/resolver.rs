//! A private `/etc/resolv.conf` for a node and its container engine.

use std::{
    fs,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    process::Command,
};

use crate::Node;

impl Node {
    /// Makes `server` the DNS server of the node and of its engine, from their next start.
    ///
    /// # Panics
    ///
    /// If the file cannot be written.
    pub fn set_resolver(&self, server: Ipv4Addr) {
        fs::write(self.resolver_file(), format!("nameserver {server}\n"))
            .unwrap_or_else(|error| panic!("{} has no resolver: {error}", self.name()));
    }

    /// Returns a command that runs `program` with the DNS server of [`Self::set_resolver`], if any.
    pub(crate) fn command_with_resolver(&self, program: &str) -> Command {
        if !self.resolver_file().exists() {
            return Command::new(program);
        }

        command_with_resolv_conf(&self.resolver_file(), program)
    }

    fn resolver_file(&self) -> PathBuf {
        self.data().with_file_name("resolv.conf")
    }
}

/// Returns a command that runs `program` in a mount namespace where `file` is `/etc/resolv.conf`.
pub(crate) fn command_with_resolv_conf(file: &Path, program: &str) -> Command {
    let script = r#"mount --bind "$0" /etc/resolv.conf && exec "$@""#;
    let mut command = Command::new("unshare");
    command.args(["--mount", "--propagation", "slave", "sh", "-c", script]);
    command.arg(file).arg(program);
    command
}
