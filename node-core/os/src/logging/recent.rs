//! Latest lines of the process's log, which other nodes can read.

use std::collections::VecDeque;

use parking_lot::Mutex;

/// Number of lines kept in memory. They cover hours on a quiet node, and take some hundred KB.
const CAPACITY: usize = 1_000;
/// Maximum length of a line in bytes, so that all lines fit in one network frame.
const MAX_LINE_LEN: usize = 1_000;

/// Maximum encoded size of all lines in bytes.
pub const MAX_RECENT_LEN: usize = CAPACITY * (MAX_LINE_LEN + size_of::<u64>());

static LINES: Mutex<VecDeque<String>> = Mutex::new(VecDeque::new());

/// Stores the lines of an event in memory.
pub(super) fn store(event: &[u8]) {
    let mut lines = LINES.lock();
    for line in String::from_utf8_lossy(event).lines() {
        let mut line = without_colours(line);
        line.truncate(line.floor_char_boundary(MAX_LINE_LEN));

        if lines.len() >= CAPACITY {
            lines.pop_front();
        }
        lines.push_back(line);
    }
}

/// Returns the newest lines that contain `search` regardless of case, oldest first.
pub fn newest_lines(count: u32, search: &str) -> Vec<String> {
    let search = search.to_lowercase();
    let count = usize::try_from(count).unwrap_or(usize::MAX);

    let lines = LINES.lock();
    let mut matches: Vec<String> = lines
        .iter()
        .rev()
        .filter(|line| line.to_lowercase().contains(&search))
        .take(count)
        .cloned()
        .collect();
    matches.reverse();
    matches
}

/// Removes the colour codes for terminals, which have the form `ESC [ … m`.
fn without_colours(line: &str) -> String {
    let mut parts = line.split("\u{1b}[");
    let mut plain = parts.next().unwrap_or_default().to_owned();

    for part in parts {
        match part.split_once('m') {
            Some((_code, text)) => plain.push_str(text),
            None => plain.push_str(part),
        }
    }

    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn newest_lines_are_found_without_colours() {
        for number in 0..CAPACITY + 2 {
            store(format!("\u{1b}[33m WARN\u{1b}[0m disk {number}\n").as_bytes());
        }

        assert_eq!(newest_lines(2, "warn"), [" WARN disk 1000", " WARN disk 1001"]);
        assert_eq!(newest_lines(9, "disk 1\n"), [""; 0]);
        assert_eq!(newest_lines(u32::MAX, "").len(), CAPACITY);
    }
}
