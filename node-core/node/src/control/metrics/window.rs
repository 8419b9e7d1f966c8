//! Divides a requested time range into steps of equal length.
//!
//! Older metrics are stored at a coarser resolution, so a step must be a multiple of the resolution
//! at the start of the range. The resulting *window* is widened to whole steps.

use covey_node_logic::metrics::Recorder;
use covey_types::Wall;

use super::{ApiResult, ErrorCode};
use crate::observe::metrics::{MetricsWindow, RETAINED_DAYS, resolution_s};

/// Maximum span in seconds, which equals the retention of metrics.
const MAX_SPAN_S: u32 = RETAINED_DAYS * 86_400;
const DEFAULT_SPAN_S: u32 = 900;
/// Default number of steps, chosen for charts.
const DEFAULT_STEPS: u64 = 180;

/// Returns a window over the last `span_s` seconds, including the current second. If `step_s` is
/// not given, a step that suits a chart is chosen.
pub(super) fn until_now(
    now: Wall,
    span_s: Option<u32>,
    step_s: Option<u32>,
) -> ApiResult<MetricsWindow> {
    let Some(step) = step_s.map(u64::from) else {
        return ending(now, now, span_s);
    };

    let span = checked_span(span_s)?;
    let resolution = if span <= Recorder::LIVE_SECONDS {
        1
    } else {
        resolution_s(span)
    };
    if step == 0 || step > span || !step.is_multiple_of(resolution) {
        return Err(ErrorCode::bad_value("step_s", step.to_string()).into());
    }

    Ok(covering(now.0.div_ceil(1_000), span, step))
}

/// Returns a window for a chart of the `span_s` seconds before `until`.
pub(super) fn ending(now: Wall, until: Wall, span_s: Option<u32>) -> ApiResult<MetricsWindow> {
    let span = checked_span(span_s)?;
    let now_s = now.0.div_ceil(1_000);
    let until_s = until.min(now).0.div_ceil(1_000);

    // The oldest records of the range are the coarsest, so they limit how short a step can be.
    let oldest_age = now_s - until_s + span;
    let step = span
        .div_ceil(DEFAULT_STEPS)
        .next_multiple_of(resolution_s(oldest_age));
    Ok(covering(until_s, span, step))
}

/// Returns the whole steps that cover the `span` before `until`. All arguments are in seconds.
fn covering(until: u64, span: u64, step: u64) -> MetricsWindow {
    let first_step = until.saturating_sub(span) / step;
    let end_step = until.div_ceil(step);

    MetricsWindow {
        from: first_step * step,
        step: u32::try_from(step).unwrap_or(MAX_SPAN_S),
        count: u32::try_from(end_step - first_step).unwrap_or(MAX_SPAN_S),
    }
}

/// Validates the argument `span_s`, and fills in its default.
fn checked_span(span_s: Option<u32>) -> ApiResult<u64> {
    let span = span_s.unwrap_or(DEFAULT_SPAN_S);
    if !(1..=MAX_SPAN_S).contains(&span) {
        return Err(ErrorCode::out_of_range("span_s", span, 1, MAX_SPAN_S).into());
    }

    Ok(span.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Wall = Wall(1_700_000_003_999);

    #[test]
    fn window_covers_its_whole_span_and_the_present() {
        for (span, step) in [(900, 10), (86_400, 480), (30 * 86_400, 14_400)] {
            let window = until_now(NOW, Some(span), None).unwrap();

            assert_eq!(window.step, step);
            assert!(window.span().contains(&(NOW.0 / 1_000)));
            assert!(window.span().contains(&(NOW.0 / 1_000 - u64::from(span))));
        }
    }

    #[test]
    fn step_below_the_stored_resolution_is_refused() {
        assert!(until_now(NOW, Some(86_400), Some(30)).is_err());
        assert!(until_now(NOW, Some(30 * 86_400), Some(600)).is_err());
    }

    #[test]
    fn steps_of_a_past_range_depend_on_its_age() {
        let step_before =
            |hours: u64| ending(NOW, Wall(NOW.0 - hours * 3_600_000), Some(900)).unwrap().step;

        assert_eq!([0, 12, 72].map(step_before), [10, 60, 900]);
    }
}
