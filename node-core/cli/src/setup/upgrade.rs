//! Switch of a running service to another program, with a trial.
//!
//! The caller has put the new program in place, and puts the previous one back if the switch fails:
//! dpkg for the packages, and `install` for the archive.
//!
//! During a restart, a stack that another computer could take over has an extended lease of 60
//! seconds, or 46 with synchronous replication. [`READY_TIMEOUT`] and [`TRIAL`] use 30 of them, and
//! leave the rest to the previous program.

use std::{fs, path::Path, time::Duration};

use tokio::time::{Instant, sleep};

use super::service::{Service, State};
use crate::{CliError, CliResult, out::Out, tool::run_tool};

/// Time from the end of the old process until the new one must be ready.
const READY_TIMEOUT: Duration = Duration::from_secs(25);
/// The same time for a service that was off, and so has no leases to keep. The unit's own limit is
/// shorter.
const COLD_START_TIMEOUT: Duration = Duration::from_mins(20);
/// Time for which the new process must stay up. It attaches to its stacks in these seconds.
const TRIAL: Duration = Duration::from_secs(5);
/// Each poll starts a `systemctl`.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Stage of a restart.
#[derive(Debug, PartialEq, Eq)]
enum Progress {
    /// The old process still hands over.
    Stopping,
    Starting,
    Ready,
    Failed,
}

/// Lets `program` check the data folder of `service`, whose node may be running.
pub(super) fn check(service: &Service, program: &Path, variables: &[String]) -> CliResult<()> {
    let report = service.run(program, variables, &["node", "store", "check"])?;
    if report.has_succeeded {
        return Ok(());
    }

    Err(CliError::Failed(format!(
        "this version can't start with the data folder {}:\n{}",
        service.data_folder_with(variables).display(),
        report.text
    )))
}

/// Restarts or starts `service`, and waits until the new process has passed its trial.
pub(super) async fn restart(service: &Service) -> CliResult<()> {
    let before = service.state()?;
    service.systemctl(&["restart", "--no-block"])?;

    let limit = if before.is_wanted() {
        READY_TIMEOUT
    } else {
        COLD_START_TIMEOUT
    };
    let mut deadline = Instant::now() + limit;
    let ready = loop {
        sleep(POLL_INTERVAL).await;
        let state = service.state()?;
        match progress(&before, &state) {
            // The old node limits this time itself, and renews the leases until it exits.
            Progress::Stopping => deadline = Instant::now() + limit,
            Progress::Starting if Instant::now() < deadline => {}
            Progress::Starting => {
                // SIGTERM could make it hand the stacks over.
                service.kill();
                return Err(too_slow(service, &state, limit));
            }
            Progress::Ready => break state,
            Progress::Failed => return Err(failure("didn't start", &state)),
        }
    };

    let end = Instant::now() + TRIAL;
    while Instant::now() < end {
        sleep(POLL_INTERVAL).await;
        if service.state()? != ready {
            return Err(failure("stopped right after its start", &ready));
        }
    }
    Ok(())
}

/// Judges a restart by the state of its unit `before` the request, and `now`.
fn progress(before: &State, now: &State) -> Progress {
    let is_new = !now.invocation.is_empty() && now.invocation != before.invocation;
    match is_new {
        false if now.pid != 0 => Progress::Stopping,
        true if now.is_ready() => Progress::Ready,
        true if now.has_ended() => Progress::Failed,
        _ => Progress::Starting,
    }
}

/// Brings `service` back with `program`, the previous one. A node that the failed switch has not
/// touched keeps running, and one that an admin has stopped stays off.
pub(super) fn resume(service: &Service, program: &Path, out: &Out) -> CliResult<()> {
    let state = service.state()?;
    if state.active == "inactive" {
        return Ok(());
    }

    if runs(&state, program) {
        out.note("the previous version of Covey keeps running");
        return Ok(());
    }

    // A new program that got ready may have migrated the folder for good.
    let check =
        || check(service, program, &service.variables()).map_err(|error| no_way_back(&error));
    if state.is_ready() {
        check()?;
    } else {
        service.kill();
    }

    if let Err(error) = service.systemctl(&["restart"]) {
        check()?;
        return Err(error);
    }
    out.note("the previous version of Covey runs again");
    Ok(())
}

fn no_way_back(cause: &CliError) -> CliError {
    CliError::Failed(format!(
        "the previous version is installed again, but {cause}\n\
         Your stacks will NOT start on this computer after a reboot. If the new version has changed \
         the data folder, install it again, or a later one"
    ))
}

/// Returns `true` if the node is ready, and has started from a file like `program`.
pub(super) fn runs(state: &State, program: &Path) -> bool {
    state.is_ready() && has_same_content(Path::new(&format!("/proc/{}/exe", state.pid)), program)
}

/// Returns `true` if both files are readable, and equal.
pub(super) fn has_same_content(one: &Path, other: &Path) -> bool {
    matches!((fs::read(one), fs::read(other)), (Ok(one), Ok(other)) if one == other)
}

fn too_slow(service: &Service, state: &State, limit: Duration) -> CliError {
    let what = format!(
        "wasn't ready after {} seconds. If this computer is just slow, run `sudo systemctl stop \
         {}`, which moves your stacks away where it can, and then try again",
        limit.as_secs(),
        service.unit.trim_end_matches(".service")
    );
    failure(&what, state)
}

/// Returns the error for a start that has failed, with the end of its log.
fn failure(what: &str, state: &State) -> CliError {
    let start = format!("_SYSTEMD_INVOCATION_ID={}", state.invocation);
    let log = run_tool("journalctl", &["--quiet", "--lines=8", "--output=cat", &start]);

    CliError::Failed(match log {
        Ok(log) if !log.is_empty() => format!("Covey {what}. Its log ends with:\n{log}"),
        _ => format!("Covey {what}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_new_process_can_pass_or_fail_a_restart() {
        let before = state("active running 7 old");
        let judge = |now| progress(&before, &state(now));

        assert_eq!(judge("active running 7 old"), Progress::Stopping);
        assert_eq!(judge("deactivating stop-sigterm 7 old"), Progress::Stopping);
        assert_eq!(judge("inactive dead 0 old"), Progress::Starting);
        assert_eq!(judge("inactive dead 0 "), Progress::Starting);
        assert_eq!(judge("activating start 8 new"), Progress::Starting);
        assert_eq!(judge("active running 8 new"), Progress::Ready);
        assert_eq!(judge("activating auto-restart 0 new"), Progress::Failed);
        assert_eq!(judge("failed failed 0 new"), Progress::Failed);
    }

    fn state(words: &str) -> State {
        let names = ["ActiveState", "SubState", "MainPID", "InvocationID"];
        let lines = names
            .iter()
            .zip(words.split(' '))
            .map(|(name, word)| format!("{name}={word}"));
        State::parse(&lines.collect::<Vec<_>>().join("\n"))
    }
}
