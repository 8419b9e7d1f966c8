//! Headless mode: the node alone, for machines without a display.

use std::{process::ExitCode, sync::mpsc};

use covey_api::pipe::End;

use crate::{node_process::Core, print_error};

/// Runs the node until a signal, a command or a fault stops it.
pub(crate) fn run(profile: &str) -> ExitCode {
    covey_os::logging::to_stderr();

    let (end_sender, end_receiver) = mpsc::sync_channel(1);
    let started = Core::start(profile, move |end| {
        // The send cannot fail, because the receiver outlives the reading thread.
        let _ = end_sender.send(end);
    });
    let core = match started {
        Ok(core) => core,
        Err(error) => {
            print_error(&error.detail);
            return ExitCode::FAILURE;
        }
    };

    #[cfg(unix)]
    let _listeners = core.stop_at_signals(|| ());

    print_line(&format!("panel: {}", core.panel()));
    core.wait();

    let Some(fault) = fault_of(end_receiver.try_recv().ok()) else {
        return ExitCode::SUCCESS;
    };
    print_error(&format!("the node stopped: {fault}"));
    ExitCode::FAILURE
}

/// Describes an end that was not requested. `end` is `None` if the reading thread panicked.
fn fault_of(end: Option<End>) -> Option<String> {
    match end {
        Some(End::Requested) => None,
        Some(End::Duplicate(detail) | End::Fault(detail)) => Some(detail),
        None => Some("its thread panicked".to_owned()),
    }
}

#[expect(clippy::print_stdout, reason = "the address is the output of a headless start")]
fn print_line(text: &str) {
    println!("{text}");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_requested_end_is_a_success() {
        let detail = || "disk full".to_owned();

        assert_eq!(fault_of(Some(End::Requested)), None);
        assert_eq!(fault_of(Some(End::Fault(detail()))), Some(detail()));
        assert_eq!(fault_of(Some(End::Duplicate(detail()))), Some(detail()));
        assert!(fault_of(None).is_some());
    }
}
