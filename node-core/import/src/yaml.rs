//! YAML documents: anchors, merge keys, and variables in their values.
//!
//! `saphyr_parser` turns the text into events, from which this module builds a tree of [`Yaml`]
//! values. The tree keeps the order of keys and the text of scalars. Because a file may come from
//! anywhere, its nesting and the expansion of its aliases are limited.

use std::{collections::BTreeMap, rc::Rc};

use saphyr_parser::{Event, Parser, ScalarStyle, StrInput};
use serde_json::Value;

/// Maximum nesting: each level takes space on the stack, and compose files have about eight.
const MAX_DEPTH: usize = 64;
/// Maximum size of all values that aliases repeat, in bytes: enough for 100 services that share 200
/// values each. Aliases of aliases multiply, so a few lines could stand for gigabytes.
const MAX_REPEATED_BYTES: usize = 2 << 20;
/// Bytes counted for each repeated value besides its text: roughly a JSON value with its key.
const VALUE_BYTES: usize = 64;

/// Value of a YAML document. Scalars keep their text, since the reader of a field knows its type.
/// Aliases share the value of their anchor.
#[derive(Clone, Debug)]
pub enum Yaml {
    Null,
    /// Text without quotes, which may be a number.
    Scalar(String),
    /// Text in quotes, or over several lines.
    Quoted(String),
    List(Rc<[Self]>),
    /// Keys and values, in the order of the file.
    Map(Rc<[(String, Self)]>),
    /// A value with Compose's tag `!override`. It replaces an earlier file's value instead of being
    /// merged with it. The tag `!reset` is represented as an override with [`Self::Null`].
    Override(Rc<Self>),
}

/// Rules by which a document is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dialect {
    /// Scalars keep their text, and tags have no meaning.
    Plain,
    /// Numbers and booleans are normalized as by Compose, and `!override` and `!reset` apply.
    Compose,
}

impl Yaml {
    /// Creates a mapping.
    pub(crate) fn map(pairs: impl IntoIterator<Item = (String, Self)>) -> Self {
        Self::Map(pairs.into_iter().collect())
    }

    /// Returns the text of the scalar under `key`.
    pub(crate) fn text_of(&self, key: &str) -> Option<&str> {
        self.get(key)?.text()
    }

    /// Returns the elements of the list under `key`; a single value counts as a list of one.
    pub(crate) fn items_of(&self, key: &str) -> &[Self] {
        self.get(key).map(Self::items).unwrap_or_default()
    }

    /// Returns the keys and values of the mapping under `key`.
    pub(crate) fn pairs_of(&self, key: &str) -> &[(String, Self)] {
        self.get(key).map(Self::pairs).unwrap_or_default()
    }

    /// Reads the only document of `text`; `expand` replaces the variables in a value.
    ///
    /// # Errors
    ///
    /// The text is invalid, or `expand` fails; the message begins with the line.
    pub fn read(
        text: &str,
        expand: impl FnMut(&str) -> Result<String, String>,
    ) -> Result<Self, String> {
        Self::read_as(Dialect::Plain, text, expand)
    }

    /// Reads a document like [`Self::read`], by the rules of `dialect`.
    pub(crate) fn read_as(
        dialect: Dialect,
        text: &str,
        expand: impl FnMut(&str) -> Result<String, String>,
    ) -> Result<Self, String> {
        let text = indent_closing_brackets(text.trim_start_matches('\u{feff}'));
        let parser = Parser::new_from_str(&text);
        let anchors = BTreeMap::new();
        let mut reader = YamlReader { parser, dialect, anchors, repeated_bytes: 0, expand };

        let mut root = None;
        loop {
            let (event, line) = reader.next_event()?;
            match event {
                Event::StreamEnd => return Ok(root.unwrap_or(Self::Null)),
                Event::Nothing
                | Event::StreamStart
                | Event::DocumentStart(_)
                | Event::DocumentEnd => {}
                Event::Alias(_)
                | Event::Scalar(..)
                | Event::SequenceStart(..)
                | Event::SequenceEnd
                | Event::MappingStart(..)
                | Event::MappingEnd => {
                    if root.is_some() {
                        let text = "the file has a second YAML document; put each document in its \
                            own file";
                        return Err(format!("line {line}: {text}"));
                    }
                    let depth = 0;
                    root = Some(reader.value(event, line, depth)?);
                }
            }
        }
    }

    /// Returns the value of a key; `None` without the key.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&Self> {
        self.pairs()
            .iter()
            .find(|(name, _)| name == key)
            .map(|(_, value)| value)
    }

    /// Returns the text of a scalar.
    pub(crate) fn text(&self) -> Option<&str> {
        if let Self::Scalar(text) | Self::Quoted(text) = self {
            Some(text)
        } else {
            None
        }
    }

    /// Returns keys and values; an empty slice for values other than mappings.
    #[must_use]
    pub fn pairs(&self) -> &[(String, Self)] {
        if let Self::Map(pairs) = self { pairs } else { &[] }
    }

    /// Returns the elements of a list; a single value counts as a list of one.
    pub(crate) fn items(&self) -> &[Self] {
        match self {
            Self::Null => &[],
            Self::List(items) => items,
            Self::Override(value) => value.items(),
            Self::Scalar(_) | Self::Quoted(_) | Self::Map(_) => std::slice::from_ref(self),
        }
    }

    /// Returns the value as JSON.
    #[must_use]
    pub fn to_json(&self) -> Value {
        match self {
            Self::Null => Value::Null,
            Self::Scalar(text) => match serde_json::from_str::<Value>(text) {
                Ok(value) if value.is_number() || value.is_boolean() => value,
                _ => text.as_str().into(),
            },
            Self::Quoted(text) => text.as_str().into(),
            Self::Override(value) => value.to_json(),
            Self::List(items) => items.iter().map(Self::to_json).collect(),
            Self::Map(pairs) => pairs
                .iter()
                .map(|(key, item)| (key.clone(), item.to_json()))
                .collect(),
        }
    }
}

/// Indents each line at which the parser refuses a closing bracket.
///
/// People like to align a closing bracket with its key. Compose accepts that, but strict YAML
/// demands that the bracket is indented further.
fn indent_closing_brackets(text: &str) -> String {
    /// Repairs are limited, because each of them parses the text again.
    const MAX_REPAIRS: usize = 64;
    /// Spaces added by a repair; generous, so that we needn't find the key's indentation.
    const INDENT: usize = 32;

    let candidates = text.lines().filter(|line| starts_with_closing_bracket(line)).count();
    let mut text = text.to_owned();

    for _ in 0..candidates.min(MAX_REPAIRS) {
        let Some(error) = Parser::new_from_str(&text).find_map(Result::err) else {
            break;
        };

        let lines_before = error.marker().line().saturating_sub(1);
        let line_start = text.split_inclusive('\n').take(lines_before).map(str::len).sum();
        let (_, rest) = text.split_at(line_start);
        if !starts_with_closing_bracket(rest) {
            // This is a real error, which the caller will find and report.
            break;
        }

        text.insert_str(line_start, &" ".repeat(INDENT));
    }

    text
}

fn starts_with_closing_bracket(line: &str) -> bool {
    line.trim_start().starts_with([']', '}'])
}

/// Normalizes an unquoted number or boolean as Compose does: `022` is `18`,
/// `1.50` is `1.5`, and `True` is `true`. Returns `None` for any other text.
fn normalize_literal(text: &str) -> Option<String> {
    if matches!(text, "True" | "TRUE" | "False" | "FALSE") {
        return Some(text.to_ascii_lowercase());
    }

    let unsigned = text.trim_prefix(['+', '-']);
    if !unsigned.starts_with(|c: char| c.is_ascii_digit() || c == '.') {
        return None;
    }
    let sign = if text.starts_with('-') { "-" } else { "" };
    let number = unsigned.replace('_', "");

    for (prefix, radix) in [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8), ("", 10)] {
        // `from_str_radix` would accept a sign after the prefix.
        if let Some(digits) = number.strip_prefix(prefix)
            && !digits.starts_with('+')
            && let Ok(integer) = u64::from_str_radix(digits, radix)
        {
            return Some(format!("{sign}{integer}"));
        }
    }

    match number.parse::<f64>() {
        Ok(float) if float.is_finite() => Some(format!("{sign}{float}")),
        _ => None,
    }
}

fn check_depth(depth: usize, line: usize) -> Result<(), String> {
    if depth > MAX_DEPTH {
        return Err(format!("line {line}: values are nested more than {MAX_DEPTH} times"));
    }
    Ok(())
}

/// Builds values from the events of the parser.
struct YamlReader<'t, F> {
    parser: Parser<'t, StrInput<'t>>,
    dialect: Dialect,
    /// Finished values by the number of their anchor.
    anchors: BTreeMap<usize, Yaml>,
    /// Size of the values that aliases have repeated so far.
    repeated_bytes: usize,
    /// Replaces the references to variables in a scalar.
    expand: F,
}

impl<'t, F: FnMut(&str) -> Result<String, String>> YamlReader<'t, F> {
    /// Returns the next event and its line.
    fn next_event(&mut self) -> Result<(Event<'t>, usize), String> {
        match self.parser.next_event() {
            Some(Ok((event, span))) => Ok((event, span.start.line())),
            Some(Err(error)) => Err(format!("line {}: {}", error.marker().line(), error.info())),
            None => Err("the file ends too early".to_owned()),
        }
    }

    /// Reads the value that begins with `event`, and remembers it if it has an anchor.
    fn value(&mut self, event: Event<'t>, line: usize, depth: usize) -> Result<Yaml, String> {
        check_depth(depth, line)?;

        let (anchor, tag, value) = match event {
            Event::Alias(anchor) => {
                // An anchor is recorded only once its value is complete. So if it is missing, the
                // alias is inside the very value that it refers to.
                let Some(value) = self.anchors.get(&anchor).cloned() else {
                    return Err(format!("line {line}: a value contains itself"));
                };
                self.check_alias_limits(&value, line, depth)?;
                return Ok(value);
            }
            Event::Scalar(text, style, anchor, tag) => {
                let is_plain = style == ScalarStyle::Plain
                    && tag.as_ref().is_none_or(|tag| tag.suffix != "str");
                let value = self
                    .scalar(&text, is_plain)
                    .map_err(|error| format!("line {line}: {error}"))?;
                (anchor, tag, value)
            }
            Event::SequenceStart(anchor, tag) => (anchor, tag, self.list(depth)?),
            Event::MappingStart(anchor, tag) => (anchor, tag, self.map(depth)?),
            Event::Nothing
            | Event::StreamStart
            | Event::StreamEnd
            | Event::DocumentStart(_)
            | Event::DocumentEnd
            | Event::SequenceEnd
            | Event::MappingEnd => return Err(format!("line {line}: expected a value")),
        };

        let value = match (self.dialect, tag.as_ref().map(|tag| tag.suffix.as_str())) {
            (Dialect::Compose, Some("override")) => Yaml::Override(Rc::new(value)),
            (Dialect::Compose, Some("reset")) => Yaml::Override(Rc::new(Yaml::Null)),
            _ => value,
        };

        // The parser reports 0 for a value without an anchor.
        if anchor > 0 {
            self.anchors.insert(anchor, value.clone());
        }

        Ok(value)
    }

    /// Reads a scalar, and expands its variables. A plain scalar has no quotes and no `!!str` tag.
    fn scalar(&mut self, text: &str, is_plain: bool) -> Result<Yaml, String> {
        if !is_plain {
            return Ok(Yaml::Quoted((self.expand)(text)?));
        }

        let normalized = match self.dialect {
            Dialect::Compose => normalize_literal(text),
            Dialect::Plain => None,
        };
        let expanded = (self.expand)(normalized.as_deref().unwrap_or(text))?;

        // Match on the text before expansion, so that an empty `${VARIABLE}` does not become null.
        match text {
            "" | "~" | "null" | "Null" | "NULL" => Ok(Yaml::Null),
            _ => Ok(Yaml::Scalar(expanded)),
        }
    }

    /// Checks the value of an alias against the limits of depth and size.
    fn check_alias_limits(
        &mut self,
        value: &Yaml,
        line: usize,
        depth: usize,
    ) -> Result<(), String> {
        check_depth(depth, line)?;
        self.repeated_bytes += VALUE_BYTES + value.text().map_or(0, str::len);
        if self.repeated_bytes > MAX_REPEATED_BYTES {
            return Err(format!("line {line}: aliases repeat too many values"));
        }

        match value {
            Yaml::Null | Yaml::Scalar(_) | Yaml::Quoted(_) => {}
            Yaml::Override(value) => self.check_alias_limits(value, line, depth + 1)?,
            Yaml::List(items) => {
                for item in items.iter() {
                    self.check_alias_limits(item, line, depth + 1)?;
                }
            }
            Yaml::Map(pairs) => {
                for (key, item) in pairs.iter() {
                    self.repeated_bytes += key.len();
                    self.check_alias_limits(item, line, depth + 1)?;
                }
            }
        }

        Ok(())
    }

    fn list(&mut self, depth: usize) -> Result<Yaml, String> {
        let mut items = Vec::new();
        loop {
            let (event, line) = self.next_event()?;
            if event == Event::SequenceEnd {
                return Ok(Yaml::List(items.into()));
            }
            items.push(self.value(event, line, depth + 1)?);
        }
    }

    /// Reads a mapping. Its own keys take precedence over those of the merge keys `<<`.
    fn map(&mut self, depth: usize) -> Result<Yaml, String> {
        let mut pairs: Vec<(String, Yaml)> = Vec::new();
        let mut merge_sources: Vec<Yaml> = Vec::new();
        loop {
            let (event, line) = self.next_event()?;
            if event == Event::MappingEnd {
                break;
            }
            let Event::Scalar(key, ..) = event else {
                return Err(format!("line {line}: a key has to be text"));
            };

            let (event, line) = self.next_event()?;
            let value = self.value(event, line, depth + 1)?;

            if key == "<<" {
                merge_sources.extend_from_slice(value.items());
            } else if pairs.iter().any(|(name, _)| *name == key) {
                return Err(format!("line {line}: the key {key} appears twice"));
            } else {
                pairs.push((key.into_owned(), value));
            }
        }

        for (key, value) in merge_sources.iter().flat_map(Yaml::pairs) {
            if !pairs.iter().any(|(name, _)| name == key) {
                pairs.push((key.clone(), value.clone()));
            }
        }

        Ok(Yaml::Map(pairs.into()))
    }
}
