//! Reduction of a failing history, after Zeller and Hildebrandt, *Simplifying and Isolating
//! Failure-Inducing Input*, 2002.

use crate::History;

/// Removes ever shorter runs of steps from a history, as long as the rest `fails`.
pub fn shrink(mut history: History, mut fails: impl FnMut(&History) -> bool) -> History {
    for length in [8, 4, 2, 1, 1] {
        let mut end = history.steps.len();
        while end > 0 {
            let start = end.saturating_sub(length);
            let mut shorter = history.clone();
            shorter.steps.drain(start..end);
            if fails(&shorter) {
                history = shorter;
            }
            end = start;
        }
    }
    history
}
