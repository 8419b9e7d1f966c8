//! Checker of the promise that an answer means "saved".
//!
//! The agent under test keeps a list. A call appends its unique key, and is answered with the
//! position of that key. Callers retry with the same key until they have an answer. The checker
//! compares their record with the list, and knows nothing about commits or failovers.

use std::collections::BTreeMap;

use crate::violation::Violation;

/// Name of the violation if the list lacks an answered change.
pub const MISSING: &str = "answered, then missing";
/// Name of the violation if the list has a change more than once.
pub const APPLIED_TWICE: &str = "applied twice";

/// Answer that a caller has received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Answer {
    /// Idempotency key of the call.
    pub key: u64,
    /// Index of the key in the list.
    pub position: usize,
}

/// Checks a list against the answers that were received before it was read. A call without an
/// answer may or may not be in the list. `None` is the entry of a call without a key.
///
/// # Errors
///
/// [`APPLIED_TWICE`] or [`MISSING`]. A key at another position than the answered one counts as
/// missing, because the change was lost, and a retry has made it again.
pub fn check(
    answers: impl IntoIterator<Item = Answer>,
    list: &[Option<u64>],
) -> Result<(), Violation> {
    let mut positions = BTreeMap::new();
    for (position, key) in list.iter().enumerate() {
        if let Some(key) = key
            && let Some(first) = positions.insert(*key, position)
        {
            let found = format!("key {key} is at {first} and at {position}");
            return Err(Violation::new(APPLIED_TWICE, found));
        }
    }

    for answer in answers {
        let position = positions.get(&answer.key);
        if position != Some(&answer.position) {
            let found = format!("{answer:?} is at {position:?} in a list of {}", list.len());
            return Err(Violation::new(MISSING, found));
        }
    }

    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unanswered_calls_and_repeated_answers_are_no_violation() {
        assert_eq!(violation(&[(7, 0), (9, 2), (7, 0)], &[7, 8, 9]), None);
    }

    #[test]
    fn answered_change_that_the_list_lacks_is_missing() {
        assert_eq!(violation(&[(7, 0), (8, 1)], &[7]), Some(MISSING));
        assert_eq!(violation(&[(7, 0), (8, 1), (9, 1)], &[7, 9]), Some(MISSING));
    }

    #[test]
    fn lost_change_that_a_retry_has_made_again_is_missing() {
        assert_eq!(violation(&[(7, 0), (8, 0), (7, 1)], &[8, 7]), Some(MISSING));
    }

    #[test]
    fn key_that_is_listed_twice_is_applied_twice_even_without_an_answer() {
        assert_eq!(violation(&[(7, 0)], &[7, 8, 7]), Some(APPLIED_TWICE));
        assert_eq!(violation(&[], &[7, 7]), Some(APPLIED_TWICE));
    }

    fn violation(answers: &[(u64, usize)], keys: &[u64]) -> Option<&'static str> {
        let answers = answers.iter().map(|&(key, position)| Answer { key, position });
        let list = Vec::from_iter(keys.iter().copied().map(Some));
        check(answers, &list).err().map(|violation| violation.invariant)
    }
}
