//! Implements `covey uptime`.

use std::time::Duration;

use covey_node::{
    control::{AgentAvailability, AvailabilityTotals, GetAvailability, Outage, OutageData},
    observe::event_text::format_time,
};
use covey_types::{Name, Wall};

use crate::{
    CliError, CliResult,
    client::Client,
    out::{Out, table},
    text,
};

const LEGEND: &str = "# up   ! outage   - stopped   ? unknown   . before the first record";

pub(super) async fn run(
    client: &Client,
    out: &Out,
    name: Option<Name>,
    since: Duration,
) -> CliResult<()> {
    if !(Duration::from_secs(1)..=Duration::from_hours(30 * 24)).contains(&since) {
        return Err(CliError::Failed("--since must be between 1s and 30d".to_owned()));
    }

    let request = GetAvailability { name, span_s: Some(since.as_secs()) };
    let report = client.request(&request).await?;
    out.result(&report, || match report.agents.as_slice() {
        [] => "No agents yet.".to_owned(),
        [agent] if request.name.is_some() => details(agent, &duration(text::millis(since))),
        agents => overview(agents, report.to),
    });
    Ok(())
}

fn overview(agents: &[AgentAvailability], now: Wall) -> String {
    let describe = |outage: &Outage| {
        if outage.is_ongoing {
            return format!("now: {}", outage.cause);
        }
        format!("{} ago: {}", text::ago(now, outage.to), outage.cause)
    };
    let row = |agent: &AgentAvailability| {
        vec![
            agent.name.to_string(),
            percent(agent.day),
            percent(agent.week),
            percent(agent.month),
            duration(agent.strip.iter().map(|cell| cell.unknown_ms).sum()),
            agent.outage_count.to_string(),
            agent.outages.first().map_or_else(|| "-".to_owned(), describe),
        ]
    };

    let rows: Vec<_> = agents.iter().map(row).collect();
    table(&["NAME", ">24 H", ">7 D", ">30 D", ">UNKNOWN", ">OUTAGES", "LAST OUTAGE"], &rows)
}

fn details(agent: &AgentAvailability, range: &str) -> String {
    let row = |(label, totals): (&str, AvailabilityTotals)| {
        let times = [totals.up_ms, totals.down_ms, totals.stopped_ms, totals.unknown_ms];
        [label.to_owned(), percent(totals)].into_iter().chain(times.map(duration)).collect()
    };
    let rows: [Vec<String>; 3] =
        [("24 hours", agent.day), ("7 days", agent.week), ("30 days", agent.month)].map(row);
    let totals = table(&["LAST", ">UPTIME", ">UP", ">DOWN", ">STOPPED", ">UNKNOWN"], &rows);
    let strip: String = agent.strip.iter().copied().map(symbol).collect();

    let mut parts = vec![totals, format!("{range} ago {strip} now\n{LEGEND}")];
    parts.extend(agent.outages.iter().map(outage_text));
    if agent.outages.is_empty() {
        parts.push(format!("No outage was seen in the last {range}."));
    } else if agent.outages.len() < agent.outage_count as usize {
        parts.push(format!("These are the latest of {} outages.", agent.outage_count));
    }
    parts.join("\n\n")
}

fn outage_text(outage: &Outage) -> String {
    let length = match outage.to.0.saturating_sub(outage.from.0) {
        0 => "an unknown time".to_owned(),
        ms if outage.is_partial => format!("at least {}", duration(ms)),
        ms => duration(ms),
    };
    let data = match outage.data {
        None => String::new(),
        Some(OutageData::Complete) => " It continued with its latest files.".to_owned(),
        Some(OutageData::Missing { after }) => {
            format!(
                " It continued from the snapshot of {}, without later changes, if any.",
                format_time(after)
            )
        }
        Some(OutageData::KeptAside { after }) => {
            format!(" Changes after {} were kept aside.", format_time(after))
        }
        Some(OutageData::Undone) => " Its files went back to before the update.".to_owned(),
        Some(OutageData::StateLost) => " It started without its saved state.".to_owned(),
    };

    let Outage { cause, action, .. } = outage;
    format!("{}, down for {length}: {cause}\n  {action}.{data}", format_time(outage.from))
}

/// Returns the symbol of any outage in a cell, and otherwise that of its longest state.
fn symbol(cell: AvailabilityTotals) -> char {
    if cell.down_ms > 0 {
        return '!';
    }
    let states = [(cell.up_ms, '#'), (cell.stopped_ms, '-'), (cell.unknown_ms, '?')];
    states.into_iter().filter(|(ms, _)| *ms > 0).max().map_or('.', |(_, symbol)| symbol)
}

fn percent(totals: AvailabilityTotals) -> String {
    match totals.basis_points() {
        None => "-".to_owned(),
        Some(10_000) => "100%".to_owned(),
        Some(points) => format!("{}.{:02}%", points / 100, points % 100),
    }
}

/// Formats a duration in its two largest units.
fn duration(ms: u64) -> String {
    let seconds = ms / 1_000;
    let (large, small) = match seconds {
        _ if ms == 0 => return "-".to_owned(),
        0 => return format!("{ms}ms"),
        1..60 => return format!("{seconds}s"),
        60..3_600 => (format!("{}m", seconds / 60), format!("{}s", seconds % 60)),
        3_600..86_400 => (format!("{}h", seconds / 3_600), format!("{}m", seconds / 60 % 60)),
        _ => (format!("{}d", seconds / 86_400), format!("{}h", seconds / 3_600 % 24)),
    };
    if small.starts_with('0') { large } else { format!("{large} {small}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shortest_outage_shows_and_unknown_time_has_no_percentage() {
        let unknown = AvailabilityTotals { unknown_ms: 5, ..AvailabilityTotals::default() };
        let blip = AvailabilityTotals { up_ms: 2_592_000_000, down_ms: 1, ..unknown };

        assert_eq!([percent(unknown), percent(blip)], ["-", "99.99%"]);
        assert_eq!([symbol(unknown), symbol(blip)], ['?', '!']);
    }
}
