//! Priority, terminal and CPU limit of a program's process.
//!
//! The node starts each program through the [guard](crate::process_guard), a helper executable. It
//! passes the setup as command-line options. The guard applies them to its own process, and then
//! executes the program.

#[cfg(unix)]
use std::{ffi::OsString, io, iter::Peekable};

#[cfg(unix)]
use rustix::process::{ioctl_tiocsctty, nice, setsid};

#[cfg(unix)]
use crate::cpu_limit;

/// Increment of the nice value for a low priority: the default of `nice(1)`. When such a process
/// shares a CPU with a normal process, it gets about a tenth of the time.
#[cfg(unix)]
const NICE_INCREMENT: i32 = 10;
/// Value of `oom_score_adj` for a low priority. When memory runs out, the kernel adds half of all
/// memory to the process's usage before it picks a victim (`proc_pid_oom_score_adj(5)`).
#[cfg(target_os = "linux")]
const OOM_SCORE_ADJUSTMENT: &str = "500";

/// Setup of the process of a program, which all its children inherit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ProcessSetup {
    /// The program yields the CPU to others, and is killed first if memory runs out.
    pub(crate) has_low_priority: bool,
    /// The program leads a session, whose controlling terminal is its standard input.
    pub(crate) has_terminal: bool,
    /// CPU limit in percent of one CPU.
    pub(crate) cpu_percent: Option<u32>,
}

#[cfg(unix)]
impl ProcessSetup {
    /// Returns the options of the guard for this setup.
    pub(crate) fn options(self) -> impl Iterator<Item = String> {
        let mut options = Vec::new();
        if self.has_low_priority {
            options.push("--low-priority".to_owned());
        }
        if self.has_terminal {
            options.push("--terminal".to_owned());
        }
        if let Some(percent) = self.cpu_percent {
            options.push(format!("--cpu={percent}"));
        }

        options.into_iter()
    }

    /// Reads the options before the path of the program; `None` if an option is unknown.
    pub(crate) fn parse(args: &mut Peekable<impl Iterator<Item = OsString>>) -> Option<Self> {
        let mut setup = Self::default();
        while let Some(option) = args.next_if(|word| word.as_encoded_bytes().starts_with(b"--")) {
            match option.to_str()? {
                "--low-priority" => setup.has_low_priority = true,
                "--terminal" => setup.has_terminal = true,
                other => {
                    let percent = other.strip_prefix("--cpu=")?;
                    setup.cpu_percent = Some(percent.parse().ok()?);
                }
            }
        }

        Some(setup)
    }

    /// Applies the setup to this process. After an error the program must not be executed.
    pub(crate) fn apply(self) -> io::Result<()> {
        // The allocator of the node has turned huge pages off, and a child inherits that. Programs
        // such as model servers are faster with them.
        #[cfg(target_os = "linux")]
        let _unsupported = rustix::thread::disable_transparent_huge_pages(false);

        if let Some(percent) = self.cpu_percent {
            cpu_limit::enter_scope(percent)?;
        }

        if self.has_terminal {
            setsid()?;
            ioctl_tiocsctty(io::stdin())?;
        }

        if self.has_low_priority {
            // A program is useful at the normal priority too, so failures are ignored.
            let _unchanged = nice(NICE_INCREMENT);
            #[cfg(target_os = "linux")]
            let _unadjusted = std::fs::write("/proc/self/oom_score_adj", OOM_SCORE_ADJUSTMENT);
        }

        Ok(())
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    #[test]
    fn options_end_at_the_path_of_the_program() {
        let setup =
            ProcessSetup { has_low_priority: true, has_terminal: true, cpu_percent: Some(150) };
        let words = setup.options().chain(["/bin/ls", "--cpu=1"].map(str::to_owned));
        let mut args = words.map(OsString::from).peekable();

        assert_eq!(ProcessSetup::parse(&mut args), Some(setup));
        assert_eq!(args.count(), 2);
    }
}
