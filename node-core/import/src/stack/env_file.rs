//! Edits of environment files that leave all other lines as they are.

use crate::variables::unescape;

/// Returns `text` with the variable `name` set to `value`, or for `None` without that variable.
pub(super) fn assign(text: &str, name: &str, value: Option<&str>) -> String {
    let mut new_line = value.map(|value| format!("{name}={}\n", quote(value)));
    let mut result = String::new();
    let mut rest = text.trim_start_matches('\u{feff}');
    while !rest.is_empty() {
        let (key, length) = first_entry(rest);
        let (entry, after) = rest.split_at(length);
        let exported = key.strip_prefix("export ");
        if exported.unwrap_or(key).trim() != name {
            result.push_str(entry);
        } else if let Some(line) = new_line.take() {
            result.extend(exported.map(|_| "export "));
            result.push_str(&line);
        }
        rest = after;
    }

    if let Some(line) = new_line {
        if !result.is_empty() && !result.ends_with('\n') {
            result.push('\n');
        }
        result.push_str(&line);
    }
    result
}

/// Returns the key of the first entry, and its length in bytes. A quoted value may span lines.
fn first_entry(text: &str) -> (&str, usize) {
    let line_length = |text: &str| text.find('\n').map_or(text.len(), |end| end + 1);
    let (line, _) = text.split_at(line_length(text));
    let entry = text.split_once(['=', ':']).filter(|(key, _)| key.len() < line.len());
    let Some((key, value)) = entry.filter(|_| !line.trim_start().starts_with('#')) else {
        return (line.trim(), line.len());
    };

    let value = value.trim_start_matches([' ', '\t']);
    let quoted = ['"', '\''].into_iter().find_map(|mark| unescape(value.strip_prefix(mark)?, mark));
    let rest = quoted.map_or(value, |(_, rest)| rest);
    (key.trim(), text.len() - rest.len() + line_length(rest))
}

/// Returns `value` in the form from which Compose reads the same value.
fn quote(value: &str) -> String {
    if value.chars().all(|c| c.is_ascii_alphanumeric() || "_-./:,@+=".contains(c)) {
        return value.to_owned();
    }

    let escape = |c: char| match c {
        '"' | '\\' | '$' => format!("\\{c}"),
        '\n' => "\\n".to_owned(),
        '\r' => "\\r".to_owned(),
        c => c.to_string(),
    };
    format!("\"{}\"", value.chars().map(escape).collect::<String>())
}
