//! The tour in a terminal: the steps with their commands, and a prompt for those commands.

use std::{future::pending, io, path::Path, process::Command, thread};

use covey_node::control::{DemoStarted, endpoint::Endpoint};
use tokio::sync::{oneshot, watch};

use super::{
    guestbook,
    view::{Action, Step, SwitchComputer},
};
use crate::out::Out;

pub(super) const ENDED: &str = "the demo has ended, and its files are deleted";

/// Prints the addresses of the demo, and its steps.
pub(super) fn introduce(out: &Out, endpoint: &Endpoint, steps: &[Step]) {
    let url = format!("{}/?demo#token={}", endpoint.url, endpoint.token);
    if out.json {
        return out.json_line(&DemoStarted { url });
    }

    let guestbook = endpoint
        .url
        .replace("127.0.0.1", &format!("{}.localhost", guestbook::NAME));
    out.line(&format!(
        "This is a demo: three computers (desk, attic, studio) that all run on this one.\n\
         It doesn't touch your own cluster, and everything is deleted when it ends.\n\n  \
         panel:       {url}\n  \
         guest book:  {guestbook}\n\n\
         Open the panel in a browser, or use these commands:"
    ));

    for (number, step) in (1..).zip(steps) {
        out.line(&describe(number, step));
    }

    out.line(
        "\nAlso:  covey demo off NAME, covey demo on NAME   switch a computer\n       \
         covey demo status                         or any other command of Covey\n       \
         covey demo                                show your next steps\n       \
         covey demo end                            end the demo",
    );
}

/// Introduces the demo, and prints each step that changes. Returns when the user leaves the prompt.
pub(super) async fn guide(
    out: &Out,
    program: &Path,
    endpoint: &Endpoint,
    mut steps: watch::Receiver<Vec<Step>>,
) {
    let mut shown = steps.borrow_and_update().clone();
    introduce(out, endpoint, &shown);
    if out.json {
        // There is no prompt with `--json`, and returning would end the demo.
        return pending().await;
    }

    let has_prompt = is_in_foreground();
    let place = if has_prompt {
        "here, or in another terminal"
    } else {
        "in another terminal"
    };
    out.line(&format!("\nType the commands {place}. Ctrl-C ends the demo too."));
    out.line("In another terminal, always write `covey demo`: plain `covey` is your own cluster.");

    let print_changes = async {
        while steps.changed().await.is_ok() {
            let current = steps.borrow_and_update().clone();
            for (number, step) in (1..).zip(&current) {
                if !shown.contains(step) {
                    out.line(&describe(number, step));
                }
            }
            shown = current;
        }
    };

    tokio::select! {
        () = print_changes => {}
        () = prompt(program), if has_prompt => {}
    }
}

fn describe(number: u32, step: &Step) -> String {
    let mark = if step.done { " (done)" } else { "" };
    let command = match &step.action {
        Some(action) => format!("\n     {}", command_line(action)),
        None => String::new(),
    };
    format!("\n{number}. {}{mark}: {}{command}", step.title, step.text)
}

fn command_line(action: &Action) -> String {
    let words = match action {
        Action::Sign => "sign \"I was here\"".to_owned(),
        Action::Read => "read".to_owned(),
        Action::Switch(SwitchComputer { computer, on: true }) => format!("on {computer}"),
        Action::Switch(SwitchComputer { computer, on: false }) => format!("off {computer}"),
        Action::Vote { question, .. } => format!("question answer {question} approve"),
        Action::Bid { computer, minutes, credits, .. } => {
            format!("reserve {computer} --for {minutes}m --bid {credits}")
        }
    };
    format!("covey demo {words}")
}

/// Runs each typed line as a command of the demo, until the user leaves.
async fn prompt(program: &Path) {
    let program = program.to_owned();
    let (sender, user_has_left) = oneshot::channel();

    // This is a plain thread, because a blocking task would keep the runtime from shutting down.
    thread::spawn(move || {
        for line in io::stdin().lines().map_while(Result::ok) {
            if line.trim().is_empty() {
                continue;
            }

            let words = words_of(&line);
            if let [word] = words.as_slice()
                && matches!(word.as_str(), "end" | "exit" | "quit")
            {
                break;
            }

            // The command prints its own errors.
            let _ = Command::new(&program).arg("demo").args(words).status();
        }

        sender.send(())
    });

    // An error means that the thread is gone, which ends the prompt too.
    let _ = user_has_left.await;
}

/// Splits a typed line, in which `covey demo` is optional.
fn words_of(line: &str) -> Vec<String> {
    // A line with an unbalanced quote, such as an apostrophe, is split at whitespace instead.
    let words =
        shlex::split(line).unwrap_or_else(|| line.split_whitespace().map(str::to_owned).collect());
    words
        .into_iter()
        .skip_while(|word| word == "covey" || word == "demo")
        .collect()
}

/// Whether this process may read from its terminal. A background job, as in `covey demo &`, would
/// be suspended if it tried.
fn is_in_foreground() -> bool {
    #[cfg(unix)]
    return rustix::termios::tcgetpgrp(io::stdin()) == Ok(rustix::process::getpgrp());
    #[cfg(not(unix))]
    return io::IsTerminal::is_terminal(&io::stdin());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_line_needs_neither_the_prefix_nor_quotes() {
        assert_eq!(words_of(&command_line(&Action::Sign)), ["sign", "I was here"]);
        assert_eq!(words_of("covey status"), ["status"]);
        assert_eq!(words_of("sign it's a demo"), ["sign", "it's", "a", "demo"]);
    }
}
