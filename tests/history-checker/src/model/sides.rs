//! Rules for the two sides of a conflict.

use std::{ops::Range, time::Duration};

use super::{Round, describe};
use crate::{Computer, Rule, Violation, Write};

/// Time for which a computer that started from possibly old data yields to its successor.
const PROBATION: Duration = Duration::from_hours(1);

/// Time for which a computer was off, asleep, cut off, or no member.
#[derive(Clone, Debug)]
pub(crate) struct Absence {
    pub(crate) computer: Computer,
    pub(crate) time: Range<Duration>,
    /// `true` if the computer lost power while it ran the agent.
    pub(crate) is_crash_of_primary: bool,
}

/// Checks a conflict, given the writes that only the conflict has, and that only the agent has.
pub(super) fn check(round: &Round, lost: &[Write], kept: &[Write]) -> Result<(), Violation> {
    let Some(first_lost) = lost.first().filter(|_| round.causes.is_empty()) else {
        return Ok(());
    };
    let violation = |rule, text: &str| {
        let sides = format!("lost {}; kept {}", describe(lost), describe(kept));
        Err(Violation::new(rule, format!("{text}: {sides}")))
    };

    if round.absences.is_empty() {
        return violation(Rule::ConflictHasCause, "all computers were present");
    }
    let Some((first_kept, last_kept)) = kept.first().zip(kept.last()) else {
        return violation(Rule::RightSideContinues, "a side without writes prevails");
    };

    let is_established = lost.iter().any(|write| write.at > first_lost.at + PROBATION);
    if is_established && last_kept.at < first_kept.at + PROBATION {
        return violation(Rule::RightSideContinues, "minutes prevail over an hour");
    }

    let must_yield = |absence: &Absence| {
        absence.is_crash_of_primary
            && absence.computer == first_kept.computer
            && absence.time.contains(&first_lost.at)
            && last_kept.at.saturating_sub(absence.time.end) < PROBATION
    };
    // A former primary that returns while its successor is off does not succeed that one.
    let has_missed_kept_side = |absence: &Absence| {
        absence.computer == first_lost.computer
            && absence.time.contains(&first_kept.at)
            && absence.time.end <= first_lost.at
    };
    let is_successor = first_kept.computer != first_lost.computer
        && !round.absences.iter().any(has_missed_kept_side);
    if is_successor && round.absences.iter().any(must_yield) {
        return violation(Rule::RightSideContinues, "a replaced computer prevails");
    }
    Ok(())
}
