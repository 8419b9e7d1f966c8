//! Disk writes and CPU time of computers whose apps have no clients.

use std::{
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{Computer, Usage};

use super::RUNS;
use crate::{
    figure::{Report, mean},
    machine::float,
};

/// Time for the apps to finish the work that follows their start.
const SETTLE_TIME: Duration = Duration::from_secs(45);
/// Duration of one run: a multiple of the periods of the sensor, the scrapes and the health checks.
const WINDOW: Duration = Duration::from_mins(1);
const SECONDS_PER_DAY: f64 = 86_400.0;

/// Rates of one computer, with one sample for each window.
#[derive(Debug, Default)]
pub(super) struct Rates {
    gb_per_day: Vec<f64>,
    flushes_per_second: Vec<f64>,
    cpu_percent: Vec<f64>,
    node_cpu_percent: Vec<f64>,
}

impl Rates {
    /// Adds the window between two readings, and prints its rates.
    fn add_window(&mut self, label: &str, before: Usage, after: Usage, seconds: f64) {
        let bytes = float(after.written_bytes - before.written_bytes);
        let gb_per_day = bytes / 1e9 / seconds * SECONDS_PER_DAY;
        let flushes = float(after.flushes - before.flushes) / seconds;

        let percent = |time: Duration| time.as_secs_f64() / seconds * 100.0;
        let cpu = percent(after.cpu.saturating_sub(before.cpu));
        let node_cpu = percent(after.node_cpu.saturating_sub(before.node_cpu));

        eprintln!(
            "{label} at rest: {gb_per_day:.2} GB a day, {flushes:.2} flushes a second, \
             {cpu:.2} % of a core ({node_cpu:.2} % for the node)"
        );
        self.gb_per_day.push(gb_per_day);
        self.flushes_per_second.push(flushes);
        self.cpu_percent.push(cpu);
        self.node_cpu_percent.push(node_cpu);
    }
}

/// Measures labelled computers at the same time. The windows have no gaps, so no write is missed.
pub(super) fn measure<const N: usize>(computers: [(&str, &Computer); N]) -> [Rates; N] {
    eprintln!("the apps settle for {SETTLE_TIME:?}, and rest for {RUNS} windows of {WINDOW:?}");
    thread::sleep(SETTLE_TIME);

    let read = |computer: &Computer| (computer.usage(), Instant::now());
    let mut readings = computers.map(|(_, computer)| read(computer));
    let mut all_rates = computers.map(|_| Rates::default());

    for _ in 0..RUNS {
        thread::sleep(WINDOW);

        let columns = readings.iter_mut().zip(&mut all_rates);
        for ((label, computer), (reading, rates)) in computers.into_iter().zip(columns) {
            let (before, start) = *reading;
            let (after, end) = read(computer);
            rates.add_window(label, before, after, (end - start).as_secs_f64());
            *reading = (after, end);
        }
    }
    all_rates
}

/// Reports means, because a median would leave out work that Covey does only in some windows.
pub(super) fn report(report: &mut Report, compose: &Rates, server: &Rates, standby: &Rates) {
    let worse = if mean(&standby.gb_per_day) > mean(&server.gb_per_day) {
        standby
    } else {
        server
    };
    report.mean("rest_writes", "ratio", &relative(&worse.gb_per_day, &compose.gb_per_day));
    report.mean("rest_cpu", "ratio", &relative(&server.cpu_percent, &compose.cpu_percent));

    report.mean("writes_compose", "GB/day", &compose.gb_per_day);
    report.mean("writes_server", "GB/day", &server.gb_per_day);
    report.mean("writes_standby", "GB/day", &standby.gb_per_day);

    report.mean("flushes_compose", "1/s", &compose.flushes_per_second);
    report.mean("flushes_server", "1/s", &server.flushes_per_second);
    report.mean("flushes_standby", "1/s", &standby.flushes_per_second);

    report.mean("cpu_compose", "%", &compose.cpu_percent);
    report.mean("cpu_server", "%", &server.cpu_percent);
    report.mean("cpu_server_node", "%", &server.node_cpu_percent);
    report.mean("cpu_standby", "%", &standby.cpu_percent);
}

/// Divides each sample by the mean of `baseline`.
fn relative(samples: &[f64], baseline: &[f64]) -> Vec<f64> {
    let baseline = mean(baseline);
    samples.iter().map(|sample| sample / baseline).collect()
}
