//! Lock that reserves a data folder for one process.
//!
//! The lock is a file lock of the operating system, so it ends with its process, also after a
//! crash. The file names that process and its machine, so that others can tell a person which
//! process is in the way.

use std::{
    fmt,
    fs::{File, OpenOptions, TryLockError},
    io::{self, Read as _, Seek as _, Write as _},
    path::Path,
    thread,
    time::Duration,
};

use covey_os::volume;

/// Name of the lock file in the data folder.
const FILE: &str = "lock";
/// Number of attempts to take a lock that is held. One attempt is not enough, because
/// [`Holder::find`] holds the lock briefly.
const LOCK_ATTEMPTS: usize = 5;
/// Pause between two attempts.
const RETRY_DELAY: Duration = Duration::from_millis(20);
/// Maximum length of the file, in bytes: a process id and a machine name of at most 253 bytes.
const MAX_LEN: u64 = 512;

/// Lock of a data folder; released on drop, or by the operating system if the process dies.
#[derive(Debug)]
pub struct Lock {
    _file: File,
}

/// Process that holds the lock of a data folder, according to the lock file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Holder {
    /// Process id on the holder's machine.
    pub pid: Option<u32>,
    pub machine: Option<String>,
}

/// Reason why the lock was not taken.
#[derive(Debug)]
pub enum LockFailure {
    /// Another process holds the lock.
    Held(Holder),
    /// The lock file is unusable.
    Io(io::Error),
}

impl Lock {
    /// Takes the lock of the folder `data`.
    ///
    /// # Errors
    ///
    /// See [`LockFailure`].
    pub fn take(data: &Path) -> Result<Self, LockFailure> {
        // The file is not truncated yet, because it may name the process that holds the lock.
        let mut file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(data.join(FILE))
            .map_err(LockFailure::Io)?;

        for attempts_left in (0..LOCK_ATTEMPTS).rev() {
            match file.try_lock() {
                Ok(()) => break,
                Err(TryLockError::WouldBlock) if attempts_left > 0 => thread::sleep(RETRY_DELAY),
                Err(TryLockError::WouldBlock) => return Err(LockFailure::Held(Holder::read(file))),
                Err(TryLockError::Error(error)) => return Err(LockFailure::Io(error)),
            }
        }

        write_holder(&mut file).map_err(LockFailure::Io)?;
        Ok(Self { _file: file })
    }
}

/// Replaces the content of the lock file with the id and the machine of this process.
fn write_holder(file: &mut File) -> io::Result<()> {
    let machine = sysinfo::System::host_name().unwrap_or_default();

    file.set_len(0)?;
    file.rewind()?;
    writeln!(file, "{} {machine}", std::process::id())
}

impl Holder {
    /// Returns the process that holds the lock of the folder `data`; `None` if unlocked.
    #[must_use]
    pub fn find(data: &Path) -> Option<Self> {
        let file = match volume::open_regular(&data.join(FILE)) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return None,
            // A lock that cannot be checked counts as held by an unknown process.
            Err(_) => return Some(Self::default()),
        };

        // Test the lock by trying to take it. If that works, nobody held it, and closing the file
        // releases it again.
        if file.try_lock_shared().is_ok() {
            None
        } else {
            Some(Self::read(file))
        }
    }

    /// Returns the name of the holder's machine; `None` for this machine.
    #[must_use]
    pub fn remote_machine(&self) -> Option<&str> {
        let machine = self.machine.as_deref().filter(|machine| !machine.is_empty())?;
        let local_machine = sysinfo::System::host_name().ok()?;
        if machine == local_machine { None } else { Some(machine) }
    }

    /// Parses the output of `write_holder`, as far as it is readable.
    fn read(file: File) -> Self {
        let mut text = String::new();
        if file.take(MAX_LEN).read_to_string(&mut text).is_err() {
            return Self::default();
        }

        let line = text.trim();
        let (pid, machine) = line.split_once(' ').unwrap_or((line, ""));
        Self { pid: pid.parse().ok(), machine: Some(machine.to_owned()) }
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.pid {
            Some(pid) => write!(f, "process {pid}")?,
            None => f.write_str("another process")?,
        }

        match self.remote_machine() {
            Some(machine) => write!(f, " on the computer {machine}"),
            None => Ok(()),
        }
    }
}
