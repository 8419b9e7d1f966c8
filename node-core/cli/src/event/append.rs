//! Implements `covey event append`.

use std::io::Read as _;

use covey_node::control::{AppendEvents, NewEvent};
use covey_types::event::EventClass;

use crate::{CliError, CliResult, args::AppendArgs, client::Client, out::Out};

pub(super) async fn append(client: &Client, out: &Out, args: AppendArgs) -> CliResult<()> {
    let class = if args.replicated { EventClass::Replicated } else { EventClass::Local };
    let receipt = client.request(&AppendEvents { events: read_events(args)?, class }).await?;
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

/// Returns the event of the arguments, or else the events in the file or on standard input.
fn read_events(args: AppendArgs) -> CliResult<Vec<NewEvent>> {
    let AppendArgs { kind, body, correlation, parent, file, .. } = args;
    if let Some(kind) = kind {
        let usage_error =
            |error| CliError::Usage(format!("the body is not a JSON object: {error}"));
        let body = serde_json::from_str(&body).map_err(usage_error)?;
        return Ok(vec![NewEvent { kind, body, correlation, parent }]);
    }
    let read_error = |source| CliError::Io { what: "read the events", source };
    let text = match file.filter(|path| path.as_os_str() != "-") {
        Some(path) => std::fs::read_to_string(path).map_err(read_error)?,
        None => {
            let mut text = String::new();
            std::io::stdin().read_to_string(&mut text).map_err(read_error)?;
            text
        }
    };
    let lines = text.lines().zip(1..).filter(|(line, _)| !line.trim().is_empty());
    let parse_event = |(line, number): (&str, u32)| {
        let usage_error =
            |error| CliError::Usage(format!("line {number} is not an event: {error}"));
        serde_json::from_str(line).map_err(usage_error)
    };
    lines.map(parse_event).collect()
}
