//! Implements `covey event append`, which adds an application's own events to the event log.

use std::{fs, io};

use covey_node::control::{AppendEvents, NewEvent};
use covey_types::event::EventClass;

use crate::{CliError, CliResult, args::AppendArgs, client::Client, out::Out};

pub(super) async fn append(client: &Client, out: &Out, args: AppendArgs) -> CliResult<()> {
    let class = if args.replicated {
        EventClass::Replicated
    } else {
        EventClass::Local
    };
    let receipt = client
        .request(&AppendEvents { events: read_events(args)?, class })
        .await?;

    out.result(&receipt, || {
        let copies = match receipt.copies {
            1 => "on this disk".to_owned(),
            copies => format!("on {copies} disks"),
        };
        match receipt.count {
            1 => format!("{}, {copies}", receipt.first),
            count => format!("{count} events from {} on, {copies}", receipt.first),
        }
    });
    Ok(())
}

/// Returns the single event that the arguments describe. If they describe none, reads one JSON
/// event per line from the file or from standard input.
fn read_events(args: AppendArgs) -> CliResult<Vec<NewEvent>> {
    let AppendArgs { kind, body, correlation, parent, file, .. } = args;
    if let Some(kind) = kind {
        let body = serde_json::from_str(&body)
            .map_err(|error| CliError::Usage(format!("the body is not a JSON object: {error}")))?;
        return Ok(vec![NewEvent { kind, body, correlation, parent }]);
    }

    let input = match file {
        Some(path) if path.as_os_str() != "-" => fs::read_to_string(path),
        _ => io::read_to_string(io::stdin()),
    };
    let text = input.map_err(|source| CliError::Io { what: "read the events", source })?;

    let mut events = Vec::new();
    for (number, line) in (1_u32..).zip(text.lines()) {
        if line.trim().is_empty() {
            continue;
        }

        let event: NewEvent = serde_json::from_str(line)
            .map_err(|error| CliError::Usage(format!("line {number} is not an event: {error}")))?;
        events.push(event);
    }

    Ok(events)
}
