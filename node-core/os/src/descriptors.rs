//! Limit on the open files of this process.
//!
//! Each agent process needs four descriptors, for its pipes and for the watch on its exit, and each
//! member of the cluster needs a few. Many systems start processes with a soft limit of 512 or
//! 1,024 but permit far more.

#[cfg(unix)]
mod unix {
    use std::sync::OnceLock;

    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    /// Limit to ask for if the maximum is refused. Some versions of macOS report a maximum that
    /// they do not accept, and allow only `OPEN_MAX` (setrlimit(2)).
    const FALLBACK: u64 = 10_240;

    /// Limit with which this process started; set when the limit is raised.
    static INHERITED: OnceLock<u64> = OnceLock::new();

    /// Raises the limit to the maximum that the system permits.
    pub fn raise() {
        let limit = getrlimit(Resource::Nofile);
        // A soft limit of `None` means that there is no limit.
        let Some(inherited) = limit.current else { return };
        if limit.current == limit.maximum {
            return;
        }

        let highest = Rlimit { current: limit.maximum, ..limit };
        let fallback = Rlimit { current: Some(inherited.max(FALLBACK)), ..limit };
        if setrlimit(Resource::Nofile, highest).is_err()
            && let Err(error) = setrlimit(Resource::Nofile, fallback)
        {
            tracing::debug!(%error, "cannot raise the limit on open files");
            return;
        }

        // Only the first call sees the original limit, so a later call must not replace it.
        let _ = INHERITED.set(inherited);
    }

    /// Returns the original limit of this process; `None` if it was not raised.
    pub fn inherited() -> Option<u64> {
        INHERITED.get().copied()
    }

    /// Lowers the limit before this process executes another program. That program may use
    /// `select(2)`, which accepts no descriptor above 1,023.
    pub fn lower(to: u64) {
        let limit = getrlimit(Resource::Nofile);
        // Failure is harmless: the program runs with the higher limit.
        let _ = setrlimit(Resource::Nofile, Rlimit { current: Some(to), ..limit });
    }
}

#[cfg(unix)]
pub use unix::{inherited, lower, raise};

/// Does nothing on systems without such a limit.
#[cfg(not(unix))]
pub fn raise() {}
