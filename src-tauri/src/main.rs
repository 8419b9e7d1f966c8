//! Covey in a window: the node in a child process, and the panel.
//!
//! Start reading at `app`, which ties together the node (`node_process`), the `window` and the
//! `tray`. With `--headless`, the program runs the node alone.

#![cfg_attr(not(debug_assertions), windows_subsystem = "windows")]

mod app;
mod arguments;
mod autostart;
mod client;
mod environment;
mod failure;
mod files;
mod headless;
mod ipc;
mod links;
mod node_process;
mod notification;
mod preferences;
mod subscriptions;
mod switches;
mod tray;
mod tray_support;
mod window;

use std::process::ExitCode;

use arguments::Arguments;
use covey_os::desktop;

fn main() -> ExitCode {
    let arguments = Arguments::read();
    if arguments.headless {
        return headless::run(&arguments.profile);
    }

    // Without a display, GTK ends the process instead of returning an error.
    if !desktop::has_display() {
        print_error(
            "There is no display to open a window on. Start the node alone with `covey node`, \
             which prints the address of its panel, or this program with --headless.",
        );
        return ExitCode::FAILURE;
    }

    environment::choose_renderer();
    covey_os::logging::to_stderr();

    match app::run(&arguments) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            print_error(&format!("the window did not open: {error}"));
            ExitCode::FAILURE
        }
    }
}

#[expect(clippy::print_stderr, reason = "there is no window in which to show the error")]
fn print_error(text: &str) {
    eprintln!("{text}");
}
