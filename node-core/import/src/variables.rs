//! Variables: files such as `.env`, and references such as `${PORT:-8000}`.
//!
//! The syntax follows Compose. `Variables` also remembers which names were used and which had no
//! value. From this, the plan learns which values come from outside the file, and which variables
//! the user still has to set.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
};

/// Values for the references in a file.
#[derive(Debug, Default)]
pub(crate) struct Variables {
    values: BTreeMap<String, String>,
    /// Names that were referenced but have no value.
    unset: BTreeSet<String>,
    /// Names whose values were looked up, by a reference or otherwise.
    read: RefCell<BTreeSet<String>>,
    /// Current nesting of references, as in `${A:-${B}}`.
    depth: usize,
}

impl Variables {
    /// Maximum length of an expanded value in bytes, which is Linux's limit for a variable. Without
    /// a limit, a few lines that each double the previous one would fill the memory.
    const MAX_LEN: usize = 128 << 10;
    /// Maximum nesting of references, each level of which takes room on the stack.
    const MAX_DEPTH: usize = 64;

    /// Combines `environment` with the variables in `file`, which is the text of `.env`. The
    /// environment takes precedence.
    pub(crate) fn new(environment: BTreeMap<String, String>, file: &str) -> Result<Self, String> {
        let mut variables = Self { values: environment, ..Self::default() };
        variables.read_lines(file, &BTreeMap::new())?;
        Ok(variables)
    }

    /// Returns the value of a variable.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.read.borrow_mut().insert(name.to_owned());
        self.values.get(name).map(String::as_str)
    }

    /// Returns all values by name.
    pub(crate) fn into_values(self) -> BTreeMap<String, String> {
        self.values
    }

    /// Returns `true` if the value of a variable was looked up.
    pub(crate) fn was_read(&self, name: &str) -> bool {
        self.read.borrow().contains(name)
    }

    /// Returns the names that were referenced without a value.
    pub(crate) fn unset(&self) -> impl Iterator<Item = &str> {
        self.unset.iter().map(String::as_str)
    }

    /// Returns the variables of an environment file. They are visible to references within that
    /// file, but not to later expansions. References also see the variables of `earlier` files.
    pub(crate) fn read_file(
        &mut self,
        text: &str,
        earlier: &BTreeMap<String, String>,
    ) -> Result<Vec<(String, String)>, String> {
        let saved = self.values.clone();
        let pairs = self.read_lines(text, earlier);
        self.values = saved;
        pairs
    }

    /// Adds the variables of an environment file for as long as `read` runs.
    pub(crate) fn with_file<T>(
        &mut self,
        text: &str,
        read: impl FnOnce(&mut Self) -> Result<T, String>,
    ) -> Result<T, String> {
        let saved = self.values.clone();
        let result = self.read_lines(text, &BTreeMap::new()).and_then(|_| read(self));
        self.values = saved;
        result
    }

    /// Replaces the references in `text`: `$NAME`, `${NAME}`, and with an operator
    /// `${NAME:-default}`, `${NAME:?error}` or `${NAME:+replacement}`. Without the colon, an empty
    /// variable counts as set.
    pub(crate) fn expand(&mut self, text: &str) -> Result<String, String> {
        let mut out = String::new();
        let mut rest = text;

        while let Some((before, after)) = rest.split_once('$') {
            out.push_str(before);

            if let Some(after) = after.strip_prefix('$') {
                // `$$` is an escaped `$`.
                out.push('$');
                rest = after;
            } else if let Some(inner) = after.strip_prefix('{') {
                let Some(end) = closing_brace(inner) else {
                    return Err("a `${` has no `}`".to_owned());
                };
                let (reference, after) = inner.split_at(end);
                out.push_str(&self.expand_reference(reference)?);
                rest = after.trim_prefix('}');
            } else {
                // A `$` without a name stands for itself, as at the end of a regular expression.
                let (name, after) = split_name(after);
                if name.is_empty() {
                    out.push('$');
                } else {
                    out.push_str(&self.expand_reference(name)?);
                }
                rest = after;
            }

            if out.len() > Self::MAX_LEN {
                return Err(format!("a value has more than {} bytes", Self::MAX_LEN));
            }
        }

        out.push_str(rest);
        Ok(out)
    }

    /// Returns the value of a reference: a name, with or without an operator.
    fn expand_reference(&mut self, reference: &str) -> Result<String, String> {
        let (name, operation) = split_name(reference);
        if name.is_empty() {
            return Err(format!("`${{{reference}}}` is not a variable name; write `$$` for a `$`"));
        }

        let value = self.get(name).map(str::to_owned);

        // With a colon, an empty variable counts as unset.
        let (value, operation) = match operation.strip_prefix(':') {
            Some(operation) => (value.filter(|value| !value.is_empty()), operation),
            None => (value, operation),
        };
        let mut chars = operation.chars();
        let operator = chars.next();
        let operand = chars.as_str();

        match (operator, value) {
            (None | Some('-' | '?'), Some(value)) => Ok(value),
            (None, None) => {
                self.unset.insert(name.to_owned());
                Ok(String::new())
            }
            (Some('?'), None) => {
                self.unset.insert(name.to_owned());
                Err(format!("the variable {name} is required: {operand}"))
            }
            // The operand is the default of an unset variable, or the replacement of a set one.
            (Some('-'), None) | (Some('+'), Some(_)) => self.expand_operand(operand),
            (Some('+'), None) => Ok(String::new()),
            (Some(_), _) => Err(format!("`${{{reference}}}` has an unknown operator")),
        }
    }

    /// Replaces the references within another reference.
    fn expand_operand(&mut self, operand: &str) -> Result<String, String> {
        if self.depth == Self::MAX_DEPTH {
            return Err(format!("variables are nested more than {} times", Self::MAX_DEPTH));
        }

        self.depth += 1;
        let expanded = self.expand(operand);
        self.depth -= 1;
        expanded
    }

    /// Reads lines of `NAME=value` or `NAME: value`; a line with only a name takes the existing
    /// value of that variable. Later lines can reference and replace the variables of earlier ones.
    fn read_lines(
        &mut self,
        text: &str,
        earlier: &BTreeMap<String, String>,
    ) -> Result<Vec<(String, String)>, String> {
        // In references, the variables that are set already take precedence over any file.
        let already_set: BTreeSet<String> = self.values.keys().cloned().collect();
        self.values.extend(
            earlier
                .clone()
                .into_iter()
                .filter(|(name, _)| !already_set.contains(name)),
        );

        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        let mut pairs = Vec::new();
        let mut rest = text.trim_start();
        while !rest.is_empty() {
            let (line, next_lines) = rest.split_once('\n').unwrap_or((rest, ""));
            let key = line.split(['=', ':']).next().unwrap_or(line);
            let name = key.trim_prefix("export ").trim();
            let has_value = key.len() < line.len();

            if line.starts_with('#') {
                rest = next_lines;
            } else if has_value {
                // Split `rest` rather than `line`, because a quoted value may span lines.
                let (_, value) = rest.split_once(['=', ':']).unwrap_or_default();
                let (value, after) =
                    self.read_value(value).map_err(|error| format!("{name}: {error}"))?;
                if !already_set.contains(name) {
                    self.values.insert(name.to_owned(), value.clone());
                }
                pairs.push((name.to_owned(), value));
                rest = after;
            } else {
                if let Some(value) = self.get(name) {
                    pairs.push((name.to_owned(), value.to_owned()));
                }
                rest = next_lines;
            }

            rest = rest.trim_start();
        }

        Ok(pairs)
    }

    /// Parses the value at the start of `text`, and returns it with the rest. A quoted value may
    /// span several lines. References are expanded, except within single quotes.
    fn read_value<'t>(&mut self, text: &'t str) -> Result<(String, &'t str), String> {
        const UNCLOSED_QUOTE: &str = "the value has no closing quote";

        let text = text.trim_start_matches([' ', '\t']);
        if let Some(inner) = text.strip_prefix('\'') {
            return unescape(inner, '\'').ok_or_else(|| UNCLOSED_QUOTE.to_owned());
        }
        if let Some(inner) = text.strip_prefix('"') {
            let (value, after) = unescape(inner, '"').ok_or(UNCLOSED_QUOTE)?;
            return Ok((self.expand(&value)?, after));
        }

        // A value without quotes ends with its line, or at a comment.
        let (line, next_lines) = text.split_once('\n').unwrap_or((text, ""));
        let value = line.split_once(" #").map_or(line, |(value, _)| value);
        Ok((self.expand(value.trim())?, next_lines))
    }
}

/// Splits `text` after the name of a variable. The name is empty if `text` does not begin with one.
fn split_name(text: &str) -> (&str, &str) {
    if text.starts_with(|c: char| c.is_ascii_digit()) {
        return ("", text);
    }

    let end = text
        .find(|c: char| !c.is_ascii_alphanumeric() && c != '_')
        .unwrap_or(text.len());
    text.split_at(end)
}

/// Returns the position of the brace that ends a reference; references may contain others.
fn closing_brace(text: &str) -> Option<usize> {
    let mut depth = 0_usize;
    let mut previous_char = ' ';
    for (position, c) in text.char_indices() {
        match c {
            '{' if previous_char == '$' => depth += 1,
            '}' if depth == 0 => return Some(position),
            '}' => depth -= 1,
            _ => {}
        }
        previous_char = c;
    }

    None
}

/// Unescapes `text` up to its closing `quote`, and returns it with the rest. Within single quotes,
/// only the quote has an escape. `\$` becomes `$$`, so that `expand` does not treat it as a
/// reference.
pub(crate) fn unescape(text: &str, quote: char) -> Option<(String, &str)> {
    let mut value = String::new();
    let mut chars = text.chars();

    loop {
        match chars.next()? {
            c if c == quote => return Some((value, chars.as_str())),
            '\\' => match chars.next()? {
                c if c == quote => value.push(c),
                c if quote == '\'' => value.extend(['\\', c]),
                'a' => value.push('\u{7}'),
                'b' => value.push('\u{8}'),
                'f' => value.push('\u{c}'),
                'n' => value.push('\n'),
                'r' => value.push('\r'),
                't' => value.push('\t'),
                'v' => value.push('\u{b}'),
                '$' => value.push_str("$$"),
                '\\' => value.push('\\'),
                c => value.extend(['\\', c]),
            },
            c => value.push(c),
        }
    }
}
