//! Variables: files such as `.env`, and references such as `${PORT:-8000}`.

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
    /// Names and values that references have used.
    used: BTreeSet<(String, String)>,
    /// Names whose values were looked up, by a reference or otherwise.
    read: RefCell<BTreeSet<String>>,
}

impl Variables {
    /// Maximum length of an expanded value in bytes, which is Linux's limit for a variable. Without
    /// a limit, a few lines that each double the previous one would fill the memory.
    const MAX_LEN: usize = 128 << 10;

    /// Combines the variables of the environment with those of the file `.env`; the environment
    /// takes precedence.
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

    /// Returns the names and values that references have used.
    pub(crate) fn used(&self) -> impl Iterator<Item = (&str, &str)> {
        self.used.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Returns the variables of an environment file. They are visible to references within that
    /// file, but not to later expansions. References also see the variables of `earlier` files.
    pub(crate) fn read_file(
        &mut self,
        text: &str,
        earlier: &BTreeMap<String, String>,
    ) -> Result<Vec<(String, String)>, String> {
        let values = self.values.clone();
        let pairs = self.read_lines(text, earlier);
        self.values = values;
        pairs
    }

    /// Runs `read` with the variables of an environment file in addition, which are gone afterwards.
    pub(crate) fn with_file<T>(
        &mut self,
        text: &str,
        read: impl FnOnce(&mut Self) -> Result<T, String>,
    ) -> Result<T, String> {
        let values = self.values.clone();
        let result = self.read_lines(text, &BTreeMap::new()).and_then(|_| read(self));
        self.values = values;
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
                out.push('$');
                rest = after;
            } else if let Some(inner) = after.strip_prefix('{') {
                let parts = closing_brace(inner).and_then(|end| inner.split_at_checked(end));
                let (reference, after) =
                    parts.ok_or_else(|| format!("{text:?} has a `${{` without its `}}`"))?;
                out.push_str(&self.value(reference)?);
                rest = after.strip_prefix('}').unwrap_or(after);
            } else {
                // A `$` before no name stands for itself, as at the end of a regular expression.
                let (name, after) = split_name(after);
                if name.is_empty() {
                    out.push('$');
                } else {
                    out.push_str(&self.value(name)?);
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
    fn value(&mut self, reference: &str) -> Result<String, String> {
        let (name, operation) = split_name(reference);
        if name.is_empty() {
            return Err(format!("`${{{reference}}}` names no variable; write `$$` for a `$`"));
        }
        let value = self.get(name).map(str::to_owned);
        self.used.extend(value.clone().map(|value| (name.to_owned(), value)));
        let (value, operation) = match operation.strip_prefix(':') {
            Some(operation) => (value.filter(|value| !value.is_empty()), operation),
            None => (value, operation),
        };
        let mut operation = operation.chars();
        let operator = operation.next();
        let operand = operation.as_str();
        match operator {
            None => Ok(value.unwrap_or_else(|| {
                self.unset.insert(name.to_owned());
                String::new()
            })),
            Some('-') => value.map_or_else(|| self.expand(operand), Ok),
            Some('+') => value.map_or_else(|| Ok(String::new()), |_| self.expand(operand)),
            Some('?') => value.ok_or_else(|| {
                self.unset.insert(name.to_owned());
                format!("the variable {name} is required: {operand}")
            }),
            Some(_) => Err(format!("`${{{reference}}}` has an unknown operator")),
        }
    }

    /// Reads lines of `NAME=value` or `NAME: value`; a line with only a name takes the existing
    /// value of that variable. Later lines can reference and replace the variables of earlier ones.
    fn read_lines(
        &mut self,
        text: &str,
        earlier: &BTreeMap<String, String>,
    ) -> Result<Vec<(String, String)>, String> {
        let given: BTreeSet<String> = self.values.keys().cloned().collect();
        self.values.extend(earlier.clone().into_iter().filter(|(name, _)| !given.contains(name)));

        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        let mut pairs = Vec::new();
        let mut rest = text.trim_start();
        while !rest.is_empty() {
            let (line, next_lines) = rest.split_once('\n').unwrap_or((rest, ""));
            let entry = line.split(['=', ':']).next().unwrap_or(line);
            let name = entry.strip_prefix("export ").unwrap_or(entry).trim();
            if line.starts_with('#') {
                rest = next_lines;
            } else if entry.len() < line.len() {
                let (_, value) = rest.split_once(['=', ':']).unwrap_or_default();
                let (value, after) =
                    self.read_value(value).map_err(|error| format!("{name}: {error}"))?;
                if !given.contains(name) {
                    self.values.insert(name.to_owned(), value.clone());
                }
                pairs.push((name.to_owned(), value));
                rest = after;
            } else {
                pairs.extend(self.get(name).map(|value| (name.to_owned(), value.to_owned())));
                rest = next_lines;
            }
            rest = rest.trim_start();
        }
        Ok(pairs)
    }

    /// Parses the value at the start of `text`, and returns it with the rest. A quoted value may
    /// span several lines. References are expanded, except within single quotes.
    fn read_value<'t>(&mut self, text: &'t str) -> Result<(String, &'t str), String> {
        let text = text.trim_start_matches([' ', '\t']);
        let unclosed_quote = || "the value has a quote at its beginning alone".to_owned();
        if let Some(inner) = text.strip_prefix('\'') {
            return unescape(inner, '\'').ok_or_else(unclosed_quote);
        }
        if let Some(inner) = text.strip_prefix('"') {
            let (value, after) = unescape(inner, '"').ok_or_else(unclosed_quote)?;
            return Ok((self.expand(&value)?, after));
        }
        let (line, next_lines) = text.split_once('\n').unwrap_or((text, ""));
        let value = line.split_once(" #").map_or(line, |(value, _)| value);
        Ok((self.expand(value.trim())?, next_lines))
    }
}

/// Splits `text` after the name of a variable.
fn split_name(text: &str) -> (&str, &str) {
    let is_name_char = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let end = text.find(|c: char| !is_name_char(c)).unwrap_or(text.len());
    text.split_at(if text.starts_with(|c: char| c.is_ascii_digit()) { 0 } else { end })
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
