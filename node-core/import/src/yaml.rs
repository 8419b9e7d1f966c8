//! YAML documents: anchors, merge keys, and variables in their values.

use std::{collections::BTreeMap, rc::Rc};

use saphyr_parser::{Event, Parser, ScalarStyle, StrInput};
use serde_json::Value;

/// Maximum nesting: each level takes space on the stack, and compose files have about eight.
const MAX_DEPTH: usize = 64;
/// Maximum size of all values that aliases repeat, in bytes: enough for 100 services that share 200
/// values each. Aliases of aliases multiply, so a few lines could stand for gigabytes.
const MAX_REPEATED_BYTES: usize = 2 << 20;
/// Size of a value without its text, in bytes; about that of a JSON value with its key.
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
    /// Value with the tag `!override` of Compose, which replaces that of an earlier file. The tag
    /// `!reset` overrides with [`Self::Null`].
    Override(Rc<Self>),
}

/// Rules by which a document is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dialect {
    /// Scalars keep their text, and tags have no meaning.
    Plain,
    /// Numbers and switches get the text that Compose gives them, and `!override` and `!reset` count.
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
                        let text = "a second document begins; import each from a file of its own";
                        return Err(format!("line {line}: {text}"));
                    }
                    root = Some(reader.value(event, line, 0)?);
                }
            }
        }
    }

    /// Returns the value of a key; `None` without the key.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&Self> {
        self.pairs().iter().find(|(name, _)| name == key).map(|(_, value)| value)
    }

    /// Returns the text of a scalar.
    pub(crate) fn text(&self) -> Option<&str> {
        if let Self::Scalar(text) | Self::Quoted(text) = self { Some(text) } else { None }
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
            Self::Scalar(text) => {
                let parsed_value = serde_json::from_str(text).ok();
                let is_scalar = |value: &Value| value.is_number() || value.is_boolean();
                parsed_value.filter(is_scalar).unwrap_or_else(|| text.as_str().into())
            }
            Self::Quoted(text) => text.as_str().into(),
            Self::Override(value) => value.to_json(),
            Self::List(items) => items.iter().map(Self::to_json).collect(),
            Self::Map(pairs) => {
                pairs.iter().map(|(key, item)| (key.clone(), item.to_json())).collect()
            }
        }
    }
}

/// Indents each line at which the parser refuses a closing bracket. YAML demands more indentation
/// than that of the key, but Compose does not, and people align the two.
fn indent_closing_brackets(text: &str) -> String {
    /// Each repair parses the text again.
    const MAX_REPAIRS: usize = 64;
    const INDENT: usize = 32;

    let is_closing = |line: &str| line.trim_start().starts_with([']', '}']);
    let mut text = text.to_owned();
    for _ in 0..text.lines().filter(|line| is_closing(line)).count().min(MAX_REPAIRS) {
        let Some(error) = Parser::new_from_str(&text).find_map(Result::err) else { break };
        let earlier = text.split_inclusive('\n').take(error.marker().line().saturating_sub(1));
        let start = earlier.map(str::len).sum();
        if !is_closing(text.split_at(start).1) {
            break;
        }
        text.insert_str(start, &" ".repeat(INDENT));
    }
    text
}

/// Returns the text that Compose makes of a number or a switch without quotes: `022` is `18`, `1.50`
/// is `1.5`, and `True` is `true`. Returns `None` for any other text.
fn typed_text(text: &str) -> Option<String> {
    if matches!(text, "True" | "TRUE" | "False" | "FALSE") {
        return Some(text.to_ascii_lowercase());
    }
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    if !unsigned.starts_with(|c: char| c.is_ascii_digit() || c == '.') {
        return None;
    }
    let sign = if text.starts_with('-') { "-" } else { "" };
    let number = unsigned.replace('_', "");
    let prefixes = [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8), ("", 10)];
    let integer = prefixes.into_iter().find_map(|(prefix, radix)| {
        let digits = number.strip_prefix(prefix).filter(|digits| !digits.starts_with('+'))?;
        u64::from_str_radix(digits, radix).ok()
    });
    let fraction = || number.parse::<f64>().ok().filter(|value| value.is_finite());
    let value = integer.map(|value| value.to_string());
    value
        .or_else(|| fraction().map(|value| value.to_string()))
        .map(|value| format!("{sign}{value}"))
}

fn check_depth(depth: usize, line: usize) -> Result<(), String> {
    if depth > MAX_DEPTH {
        return Err(format!("line {line}: values are nested more than {MAX_DEPTH} times"));
    }
    Ok(())
}

struct YamlReader<'t, F> {
    parser: Parser<'t, StrInput<'t>>,
    dialect: Dialect,
    /// Finished values by the number of their anchor.
    anchors: BTreeMap<usize, Yaml>,
    /// Size of the values that aliases have repeated so far.
    repeated_bytes: usize,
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

    fn value(&mut self, event: Event<'t>, line: usize, depth: usize) -> Result<Yaml, String> {
        check_depth(depth, line)?;
        let (anchor, tag, value) = match event {
            Event::Alias(anchor) => {
                let value = self.anchors.get(&anchor).cloned();
                let value = value.ok_or_else(|| format!("line {line}: a value contains itself"))?;
                self.count_repeated(&value, line, depth)?;
                return Ok(value);
            }
            Event::Scalar(text, style, anchor, tag) => {
                let is_plain = style == ScalarStyle::Plain
                    && tag.as_ref().is_none_or(|tag| tag.suffix != "str");
                let is_null = is_plain && matches!(&*text, "" | "~" | "null" | "Null" | "NULL");
                let typed =
                    typed_text(&text).filter(|_| is_plain && self.dialect == Dialect::Compose);
                let expanded = (self.expand)(typed.as_deref().unwrap_or(&text))
                    .map_err(|error| format!("line {line}: {error}"));
                let value = match expanded? {
                    _ if is_null => Yaml::Null,
                    text if is_plain => Yaml::Scalar(text),
                    text => Yaml::Quoted(text),
                };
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
        let tag = tag.filter(|_| self.dialect == Dialect::Compose);
        let value = match tag.as_ref().map(|tag| tag.suffix.as_str()) {
            Some("override") => Yaml::Override(Rc::new(value)),
            Some("reset") => Yaml::Override(Rc::new(Yaml::Null)),
            Some(_) | None => value,
        };
        // The parser reports 0 for a value without an anchor.
        if anchor > 0 {
            self.anchors.insert(anchor, value.clone());
        }
        Ok(value)
    }

    /// Checks the value of an alias against the limits of depth and size.
    fn count_repeated(&mut self, value: &Yaml, line: usize, depth: usize) -> Result<(), String> {
        check_depth(depth, line)?;
        self.repeated_bytes += VALUE_BYTES + value.text().map_or(0, str::len);
        if self.repeated_bytes > MAX_REPEATED_BYTES {
            return Err(format!("line {line}: aliases repeat too many values"));
        }
        match value {
            Yaml::Null | Yaml::Scalar(_) | Yaml::Quoted(_) => Ok(()),
            Yaml::Override(value) => self.count_repeated(value, line, depth + 1),
            Yaml::List(items) => {
                items.iter().try_for_each(|item| self.count_repeated(item, line, depth + 1))
            }
            Yaml::Map(pairs) => pairs.iter().try_for_each(|(key, item)| {
                self.repeated_bytes += key.len();
                self.count_repeated(item, line, depth + 1)
            }),
        }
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
                return Err(format!("line {line}: the key {key} stands here a second time"));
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
