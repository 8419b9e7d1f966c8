//! Implements `covey demo`: a throwaway cluster of three real nodes on loopback.
//!
//! The demo's main process starts the nodes, and uses them through the control interface alone. Its
//! proxy gives the cluster one address that keeps working when a node is switched off. To clients,
//! the demo's folder looks like a node's data folder, so ordinary Covey commands work with it.

mod auction;
mod cafe;
mod cluster;
mod computer;
mod failover;
mod folder;
mod guestbook;
mod http;
mod lifetime;
mod primes;
mod process;
mod proxy;
mod terminal;
mod tour;
mod view;
mod vote;

use std::{ffi::OsString, io};

use serde_json::{Value, json};

use self::{guestbook::Book, view::SwitchComputer};
use crate::{
    CliError, CliResult,
    args::{DemoArgs, DemoProcess, DemoVerb, NodeSelector, Verb},
    client::{Client, MAX_TIMEOUT},
    out::Out,
};

pub(super) async fn run(selector: &NodeSelector, out: &Out, args: DemoArgs) -> CliResult<()> {
    refuse_selection(selector)?;

    match args.verb {
        None => lifetime::run(out, args.attached).await,
        Some(DemoVerb::Sign { text }) => {
            print_book(out, &guestbook::sign(folder::port()?, &text.join(" ")).await?);
            Ok(())
        }
        Some(DemoVerb::Read) => {
            print_book(out, &guestbook::read(folder::port()?).await?);
            Ok(())
        }
        Some(DemoVerb::Off { computer }) => {
            switch(out, SwitchComputer { computer, on: false }).await
        }
        Some(DemoVerb::On { computer }) => switch(out, SwitchComputer { computer, on: true }).await,
        Some(DemoVerb::End) => end(out, &folder::client()?).await,
        Some(DemoVerb::Other(words)) => run_other(out, words).await,
        // Users don't type these: the demo runs `covey demo process ROLE` for its own programs.
        Some(DemoVerb::Process(process)) => match process {
            DemoProcess::Computer { folder, name } => computer::run_node(&folder, name).await,
            DemoProcess::Guestbook => guestbook::serve(&selector.client()?).await,
            DemoProcess::Cafe { role } => Box::pin(cafe::run(&role)).await,
            DemoProcess::Primes => {
                primes::count(out).await;
                Ok(())
            }
            DemoProcess::Cleanup => folder::clean_up_after_parent().await,
        },
    }
}

/// Fails if `--profile` or `--data` selects a node, which the demo would not use.
fn refuse_selection(selector: &NodeSelector) -> CliResult<()> {
    if selector.profile.is_none() && selector.data.is_none() {
        return Ok(());
    }
    Err(CliError::Usage("the demo has its own folder: leave out --profile and --data".to_owned()))
}

fn print_book(out: &Out, book: &Book) {
    out.result(book, || {
        let mut lines = vec![format!("Guest book, served by {}:", book.computer)];
        for entry in &book.entries {
            lines.push(format!("  {} (signed on {})", entry.text, entry.computer));
        }
        lines.join("\n")
    });
}

/// Asks the running demo to switch one of its computers on or off.
async fn switch(out: &Out, request: SwitchComputer) -> CliResult<()> {
    let outcome = format!("{} is {}", request.computer, if request.on { "on" } else { "off" });
    let arguments = json!(request);
    folder::client()?.call("demo.switch", &arguments, MAX_TIMEOUT).await?;
    out.done(&outcome);
    Ok(())
}

async fn end(out: &Out, client: &Client) -> CliResult<()> {
    client.call("demo.end", &Value::Null, MAX_TIMEOUT).await?;
    out.done(terminal::ENDED);
    Ok(())
}

/// Runs an ordinary Covey command against the demo: `covey demo status` becomes `covey status` with
/// `--data` set to the demo's folder.
async fn run_other(out: &Out, words: Vec<OsString>) -> CliResult<()> {
    let mut arguments = vec![OsString::from("covey")];
    arguments.extend(words);
    let mut covey = crate::parse(&arguments).map_err(|error| {
        // clap also reports `--help` as an error, which must exit with 0. Real usage errors go to
        // standard error and exit with 2. Printing only fails if the output is closed.
        let _ = error.print();
        CliError::Exit(if error.use_stderr() { 2 } else { 0 })
    })?;

    refuse_selection(&covey.place)?;
    if matches!(covey.verb, Verb::Autostart { .. } | Verb::Demo(_)) {
        return Err(CliError::Usage("this command doesn't work inside the demo".to_owned()));
    }

    // Without a running demo, fail here with a message about the demo and not about a node.
    drop(folder::client()?);
    covey.place.data = Some(folder::path());

    // A `--json` among `words` was not parsed until now, so `out` doesn't know about it.
    let json_out = Out::new(true);
    let out = if covey.json { &json_out } else { out };

    // The future is boxed because the call is recursive.
    Box::pin(crate::run(covey, out)).await
}

/// Returns a function for `map_err` that turns an I/O error into the message "cannot `what`".
fn cannot(what: &'static str) -> impl Fn(io::Error) -> CliError {
    move |source| CliError::Io { what, source }
}
