//! Implements `covey uptime`.
//!
//! Without a name, the command prints one row per agent. With a name, it prints the agent's totals,
//! its outages, and a *strip*: a timeline with one character for each part (*cell*) of the range.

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
    let mut rows = Vec::new();
    for agent in agents {
        let last_outage = match agent.outages.first() {
            Some(outage) if outage.is_ongoing => format!("now: {}", outage.cause),
            Some(outage) => format!("{} ago: {}", text::ago(now, outage.to), outage.cause),
            None => "-".to_owned(),
        };

        rows.push(vec![
            agent.name.to_string(),
            percent(agent.day),
            percent(if_longer(agent.week, agent.day).unwrap_or_default()),
            percent(if_longer(agent.month, agent.week).unwrap_or_default()),
            duration(agent.strip.iter().map(|cell| cell.unknown_ms).sum()),
            agent.outage_count.to_string(),
            last_outage,
        ]);
    }

    table(&["NAME", ">24 H", ">7 D", ">30 D", ">UNKNOWN", ">OUTAGES", "LAST OUTAGE"], &rows)
}

/// Formats the report about one agent. `range` is the length of the strip, such as `30d`.
fn details(agent: &AgentAvailability, range: &str) -> String {
    let mut rows = vec![totals_row("24 hours", agent.day)];
    rows.extend(if_longer(agent.week, agent.day).map(|week| totals_row("7 days", week)));
    rows.extend(if_longer(agent.month, agent.week).map(|month| totals_row("30 days", month)));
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

/// Returns the totals of a period; `None` if the records don't reach beyond the `shorter` period.
fn if_longer(
    totals: AvailabilityTotals,
    shorter: AvailabilityTotals,
) -> Option<AvailabilityTotals> {
    (totals != shorter).then_some(totals)
}

fn totals_row(label: &str, totals: AvailabilityTotals) -> Vec<String> {
    vec![
        label.to_owned(),
        percent(totals),
        duration(totals.up_ms),
        duration(totals.down_ms),
        duration(totals.stopped_ms),
        duration(totals.unknown_ms),
    ]
}

/// Describes an outage: its time, its cause, what was done about it, and the effect on the data.
fn outage_text(outage: &Outage) -> String {
    let length = match outage.to.0.saturating_sub(outage.from.0) {
        0 => "an unknown time".to_owned(),
        ms if outage.is_partial => format!("at least {}", duration(ms)),
        ms => duration(ms),
    };

    let data = match &outage.data {
        None => String::new(),
        Some(OutageData::Complete) => " None of its protected data was lost.".to_owned(),
        Some(OutageData::Failover { text, after: None, .. }) => format!(" {text}."),
        Some(OutageData::Failover { text, after: Some(after), .. }) => {
            format!(" {text}. It has everything up to {}.", format_time(*after))
        }
        Some(OutageData::Undone) => " Its files went back to before the update.".to_owned(),
        Some(OutageData::StateLost) => " It started without its saved state.".to_owned(),
    };

    let Outage { cause, action, .. } = outage;
    format!("{}, down for {length}: {cause}\n  {action}.{data}", format_time(outage.from))
}

/// Returns the symbol of a cell: `!` for an outage however short, or else the longest state.
fn symbol(cell: AvailabilityTotals) -> char {
    if cell.down_ms > 0 {
        return '!';
    }

    let states = [(cell.up_ms, '#'), (cell.stopped_ms, '-'), (cell.unknown_ms, '?')];
    match states.into_iter().max() {
        Some((longest_ms, symbol)) if longest_ms > 0 => symbol,
        _ => '.',
    }
}

fn percent(totals: AvailabilityTotals) -> String {
    // A basis point is a hundredth of a percent.
    match totals.basis_points() {
        None => "-".to_owned(),
        Some(10_000) => "100%".to_owned(),
        Some(points) => format!("{}.{:02}%", points / 100, points % 100),
    }
}

/// Formats a duration in its two largest units.
fn duration(ms: u64) -> String {
    if ms == 0 {
        return "-".to_owned();
    }

    let seconds = ms / 1_000;
    let (large, small) = match seconds {
        0 => return format!("{ms}ms"),
        1..60 => return format!("{seconds}s"),
        60..3_600 => (format!("{}m", seconds / 60), format!("{}s", seconds % 60)),
        3_600..86_400 => (format!("{}h", seconds / 3_600), format!("{}m", seconds / 60 % 60)),
        _ => (format!("{}d", seconds / 86_400), format!("{}h", seconds / 3_600 % 24)),
    };

    if small.starts_with('0') {
        large
    } else {
        format!("{large} {small}")
    }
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
