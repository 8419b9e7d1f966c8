//! Implements `covey demo`: a throwaway cluster of three real nodes on loopback.
//!
//! The process of the demo starts the nodes, and uses them through the control interface alone. Its
//! proxy gives the cluster one address that outlasts each node. To clients, the folder of the demo
//! looks like the data folder of a node, so every command of Covey works with it.

mod auction;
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
        Some(DemoVerb::Off { computer }) => switch(out, computer, false).await,
        Some(DemoVerb::On { computer }) => switch(out, computer, true).await,
        Some(DemoVerb::End) => end(out, &folder::client()?).await,
        Some(DemoVerb::Other(words)) => run_other(out, words).await,
        Some(DemoVerb::Process(process)) => match process {
            DemoProcess::Computer { folder, name } => computer::run_node(&folder, name).await,
            DemoProcess::Guestbook => guestbook::serve().await,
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

async fn switch(out: &Out, computer: String, on: bool) -> CliResult<()> {
    let outcome = format!("{computer} is {}", if on { "on" } else { "off" });
    let request = json!(SwitchComputer { computer, on });
    folder::client()?.call("demo.switch", &request, MAX_TIMEOUT).await?;
    out.done(&outcome);
    Ok(())
}

async fn end(out: &Out, client: &Client) -> CliResult<()> {
    client.call("demo.end", &Value::Null, MAX_TIMEOUT).await?;
    out.done(terminal::ENDED);
    Ok(())
}

/// Runs another command of Covey against the demo.
async fn run_other(out: &Out, words: Vec<OsString>) -> CliResult<()> {
    let mut arguments = vec![OsString::from("covey")];
    arguments.extend(words);
    let mut covey = crate::parse(&arguments).map_err(|error| {
        // clap also reports `--help` as an error. Printing fails if the output is closed.
        let _ = error.print();
        CliError::Exit(if error.use_stderr() { 2 } else { 0 })
    })?;

    refuse_selection(&covey.place)?;
    if matches!(covey.verb, Verb::Service { .. } | Verb::Demo(_)) {
        return Err(CliError::Usage("this command doesn't work inside the demo".to_owned()));
    }

    // Without a running demo, fail here with a message about the demo and not about a node.
    drop(folder::client()?);
    covey.place.data = Some(folder::path());

    let json_out = Out::new(true);
    let out = if covey.json { &json_out } else { out };

    // The future is boxed because the call is recursive.
    Box::pin(crate::run(covey, out)).await
}

/// Returns the conversion of an I/O error that occurred while trying to do `what`.
fn cannot(what: &'static str) -> impl Fn(io::Error) -> CliError {
    move |source| CliError::Io { what, source }
}
