//! Memory and descriptors of a node's process, as reported by the kernel.

use std::fs;

use crate::Node;

impl Node {
    /// Returns the resident memory of the process in KiB, and resets the peak that
    /// [`peak_memory_kib`](Self::peak_memory_kib) returns.
    ///
    /// # Panics
    ///
    /// If the process does not run.
    #[must_use]
    pub fn reset_peak(&self) -> u64 {
        // Writing "5" resets the peak; see `proc_pid_clear_refs(5)`.
        let reset = fs::write(format!("/proc/{}/clear_refs", self.pid()), "5");
        reset.unwrap_or_else(|error| panic!("{} has no peak to reset: {error}", self.name()));
        self.memory_kib("VmRSS:")
    }

    /// Peak resident memory since [`reset_peak`](Self::reset_peak), in KiB. The kernel
    /// records the peak, so no polling can miss it.
    ///
    /// # Panics
    ///
    /// If the process does not run.
    #[must_use]
    pub fn peak_memory_kib(&self) -> u64 {
        self.memory_kib("VmHWM:")
    }

    /// Returns the resident memory in KiB, without the mapped files, such as the program.
    #[must_use]
    pub fn anonymous_memory_kib(&self) -> u64 {
        self.memory_kib("RssAnon:")
    }

    /// Returns the number of open descriptors.
    ///
    /// # Panics
    ///
    /// If the process does not run.
    #[must_use]
    pub fn descriptors(&self) -> u64 {
        let entries = fs::read_dir(format!("/proc/{}/fd", self.pid()));
        entries
            .unwrap_or_else(|error| panic!("{} is gone: {error}", self.name()))
            .count() as u64
    }

    fn memory_kib(&self, field: &str) -> u64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.pid()));
        let status = status.unwrap_or_else(|error| panic!("{} is gone: {error}", self.name()));
        let line = status.lines().find_map(|line| line.strip_prefix(field));
        let kib = line.and_then(|line| line.trim().strip_suffix("kB")?.trim().parse().ok());
        kib.unwrap_or_else(|| panic!("{} has no {field} {status}", self.name()))
    }
}
