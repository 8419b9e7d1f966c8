//! Rows of CSV files (RFC 4180).

/// Formats a row without its line end.
pub fn row(cells: impl IntoIterator<Item = String>) -> String {
    cells.into_iter().map(escaped).collect::<Vec<_>>().join(",")
}

/// Quotes a cell that contains separators. An apostrophe precedes text that a spreadsheet would
/// execute as a formula, because names come from other users.
fn escaped(cell: String) -> String {
    let number = cell.parse::<f64>().is_ok();
    let formula = !number && cell.starts_with(['=', '+', '-', '@', '\t', '\r']);
    let cell = if formula { format!("'{cell}") } else { cell };
    if cell.contains([',', '"', '\r', '\n']) {
        format!("\"{}\"", cell.replace('"', "\"\""))
    } else {
        cell
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_escaped_by_rfc_4180() {
        for (cell, expected) in [
            ("plain", "plain"),
            ("a,b", "\"a,b\""),
            (r#"{"a":1}"#, r#""{""a"":1}""#),
            ("two\r\nlines", "\"two\r\nlines\""),
            ("=1+2", "'=1+2"),
            ("-3.5", "-3.5"),
        ] {
            assert_eq!(row([cell.to_owned()]), expected);
        }
        assert_eq!(row(["a".to_owned(), "b".to_owned()]), "a,b");
    }
}
