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
            // The first assignment of the variable is replaced, and any further ones are dropped.
            if exported.is_some() {
                result.push_str("export ");
            }
            result.push_str(&line);
        }
        rest = after;
    }

    // A variable that the file did not have yet goes to its end.
    if let Some(line) = new_line {
        if !result.is_empty() && !result.ends_with('\n') {
            result.push('\n');
        }
        result.push_str(&line);
    }

    result
}

/// Returns the first entry's key, and the length of the whole entry in bytes. An entry is one line,
/// unless it has a quoted value that spans several.
fn first_entry(text: &str) -> (&str, usize) {
    let (line, _) = text.split_at(line_length(text));
    let is_assignment = line.contains(['=', ':']) && !line.trim_start().starts_with('#');
    if !is_assignment {
        return (line.trim(), line.len());
    }

    let (key, value) = text.split_once(['=', ':']).unwrap_or_default();
    let rest = skip_quoted(value.trim_start_matches([' ', '\t']));
    let skipped_len = text.len() - rest.len();

    (key.trim(), skipped_len + line_length(rest))
}

/// Returns the length of the first line in bytes, including its line end.
fn line_length(text: &str) -> usize {
    text.find('\n').map_or(text.len(), |end| end + 1)
}

/// Returns what follows the quoted value at the start of `text`, or all of `text` if it has none.
fn skip_quoted(text: &str) -> &str {
    for mark in ['"', '\''] {
        if let Some(inner) = text.strip_prefix(mark)
            && let Some((_, rest)) = unescape(inner, mark)
        {
            return rest;
        }
    }

    text
}

/// Quotes and escapes `value` where necessary, so that Compose reads it back unchanged.
fn quote(value: &str) -> String {
    if value
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "_-./:,@+=".contains(c))
    {
        return value.to_owned();
    }

    let mut escaped = String::new();
    for c in value.chars() {
        match c {
            '"' | '\\' | '$' => escaped.extend(['\\', c]),
            '\n' => escaped.push_str("\\n"),
            '\r' => escaped.push_str("\\r"),
            _ => escaped.push(c),
        }
    }

    format!("\"{escaped}\"")
}
