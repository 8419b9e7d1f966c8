//! Measurements and their output formats.

use serde::Serialize;

use crate::machine::float;

/// Measurement: median, other quantile or mean of the samples, with minimum and maximum.
#[derive(Clone, Debug, Serialize)]
struct Figure {
    area: &'static str,
    name: &'static str,
    value: f64,
    unit: &'static str,
    n: usize,
    min: f64,
    max: f64,
}

/// Prints measurements: a table per area, or one JSON object per line.
#[derive(Debug)]
pub(crate) struct Report {
    json: bool,
    area: &'static str,
    table: Vec<Figure>,
}

impl Report {
    pub(crate) fn new(json: bool) -> Self {
        Self { json, area: "", table: Vec::new() }
    }

    /// Sets the area that the following measurements belong to.
    pub(crate) fn begin(&mut self, area: &'static str) {
        self.area = area;
    }

    /// Reports the median of `samples`; nothing without samples.
    pub(crate) fn median(&mut self, name: &'static str, unit: &'static str, samples: &[f64]) {
        self.quantile(name, unit, samples, 50);
    }

    /// Reports the given percentile of `samples`; nothing without samples.
    pub(crate) fn quantile(
        &mut self,
        name: &'static str,
        unit: &'static str,
        samples: &[f64],
        percent: usize,
    ) {
        let mut sorted = samples.to_vec();
        sorted.sort_by(f64::total_cmp);
        let index = (sorted.len() * percent).div_ceil(100).saturating_sub(1);
        if let Some(value) = sorted.get(index) {
            self.add(name, unit, samples, *value);
        }
    }

    /// Reports the mean of `samples`; nothing without samples.
    pub(crate) fn mean(&mut self, name: &'static str, unit: &'static str, samples: &[f64]) {
        self.add(name, unit, samples, mean(samples));
    }

    /// Reports `value` with the range of `samples`; nothing without samples.
    fn add(&mut self, name: &'static str, unit: &'static str, samples: &[f64], value: f64) {
        let min = samples.iter().copied().min_by(f64::total_cmp);
        let max = samples.iter().copied().max_by(f64::total_cmp);
        let (Some(min), Some(max)) = (min, max) else { return };

        let n = samples.len();
        let [value, min, max] = [value, min, max].map(rounded);
        self.print_figure(Figure { area: self.area, name, value, unit, n, min, max });
    }

    /// Reports the reason for a missing measurement.
    pub(crate) fn absent(&self, name: &str, reason: &str) {
        eprintln!("absent: {} {name}: {reason}", self.area);
    }

    /// Prints the table of the area.
    pub(crate) fn end(&mut self) {
        if self.table.is_empty() {
            return;
        }
        println!(
            "{:<12} {:<22} {:>12} {:<8} {:>4} {:>12} {:>12}",
            "AREA", "NAME", "VALUE", "UNIT", "N", "MIN", "MAX"
        );
        for Figure { area, name, value, unit, n, min, max } in self.table.drain(..) {
            println!("{area:<12} {name:<22} {value:>12} {unit:<8} {n:>4} {min:>12} {max:>12}");
        }
    }

    fn print_figure(&mut self, figure: Figure) {
        if !self.json {
            self.table.push(figure);
            return;
        }
        match serde_json::to_string(&figure) {
            Ok(line) => println!("{line}"),
            Err(error) => eprintln!("{} has no JSON: {error}", figure.name),
        }
    }
}

/// Returns the median of `samples`; zero without samples.
pub(crate) fn median(mut samples: Vec<f64>) -> f64 {
    samples.sort_by(f64::total_cmp);
    samples.get(samples.len() / 2).copied().unwrap_or_default()
}

/// Returns the mean of `samples`; zero without samples.
pub(crate) fn mean(samples: &[f64]) -> f64 {
    samples.iter().sum::<f64>() / float(samples.len().max(1))
}

/// Returns the ratio of the two samples of each run. Both samples were taken one after the other,
/// so other load on the machine affects them alike.
pub(crate) fn ratios(samples: &[f64], baseline: &[f64]) -> Vec<f64> {
    samples
        .iter()
        .zip(baseline)
        .map(|(samples, baseline)| samples / baseline)
        .collect()
}

/// Returns the difference of each run.
pub(crate) fn differences(samples: &[f64], baseline: &[f64]) -> Vec<f64> {
    samples
        .iter()
        .zip(baseline)
        .map(|(samples, baseline)| samples - baseline)
        .collect()
}

/// Rounds to three decimals below a hundred, to one decimal below ten thousand, and to an integer
/// from there on.
fn rounded(value: f64) -> f64 {
    let scale = match value.abs() {
        0.0..100.0 => 1_000.0,
        100.0..10_000.0 => 10.0,
        _ => 1.0,
    };
    (value * scale).round() / scale
}

#[cfg(test)]
mod tests {
    use super::*;

    fn figure_of(samples: &[f64], percent: usize) -> Figure {
        let mut report = Report::new(false);
        report.quantile("name", "ms", samples, percent);
        report.table.pop().unwrap()
    }

    #[test]
    fn median_of_five_is_the_third() {
        let figure = figure_of(&[5.0, 1.0, 4.0, 2.0, 3.0], 50);

        assert_eq!((figure.value.to_bits(), figure.n), (3.0_f64.to_bits(), 5));
        assert_eq!(
            (figure.min.to_bits(), figure.max.to_bits()),
            (1.0_f64.to_bits(), 5.0_f64.to_bits())
        );
    }

    #[test]
    fn p99_of_two_hundred_leaves_two_above() {
        let samples: Vec<f64> = (1..=200_u32).map(f64::from).collect();

        assert_eq!(figure_of(&samples, 99).value.to_bits(), 198.0_f64.to_bits());
    }

    #[test]
    fn empty_sample_gives_no_figure() {
        let mut report = Report::new(false);

        report.median("name", "ms", &[]);

        assert!(report.table.is_empty());
    }
}
