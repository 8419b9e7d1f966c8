//! Rows of CSV files (RFC 4180).

/// Formats a row without its line end.
pub fn row(cells: impl IntoIterator<Item = String>) -> String {
    cells.into_iter().map(escape).collect::<Vec<_>>().join(",")
}

/// Quotes a cell that contains separators. Text that a spreadsheet would execute as a formula gets
/// a leading apostrophe, because cells contain names that other users chose.
fn escape(cell: String) -> String {
    let is_number = cell.parse::<f64>().is_ok();
    let is_formula = !is_number && cell.starts_with(['=', '+', '-', '@', '\t', '\r']);
    let cell = if is_formula { format!("'{cell}") } else { cell };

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
