//! Compatibility corpus: encoded messages of every kind, as written by each version.
//!
//! A line of `corpus.txt` consists of a corpus name, a kind, and the encoded bytes. Every later
//! version must decode all lines. A version with a new kind or a changed encoding adds a line, and
//! older lines stay.

use std::{
    collections::{BTreeSet, VecDeque},
    fmt::{Debug, Display},
    fs,
};

use covey_types::ids::hex;
use serde::de::{
    self, DeserializeSeed, Deserializer, EnumAccess, IntoDeserializer as _, MapAccess, SeqAccess,
    VariantAccess, Visitor,
};

/// Path of the corpus in this source tree. The file is read at run time, so that a new line needs
/// no recompilation.
const CORPUS_PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/corpus.txt");

/// Checks that `read` decodes all lines of the corpus `name`, and that the corpus has a line for
/// every kind of value that `make` generates.
///
/// # Panics
///
/// If a line is not decoded as its kind, or if lines are missing, which are then printed.
pub fn check<T: Debug>(
    name: &str,
    make: impl Fn(&mut Maker<'_>) -> Result<T, GenerateError>,
    write: impl Fn(&T) -> Vec<u8>,
    read: impl Fn(&'static [u8]) -> Option<T>,
) {
    let normalize = |text: &str| text.replace('_', "").to_lowercase();
    let corpus = fs::read_to_string(CORPUS_PATH).unwrap_or_default();
    assert!(!corpus.is_empty(), "{CORPUS_PATH} cannot be read");
    for (kind, bytes) in stored_lines(&corpus, name) {
        let decoded_value = read(bytes.leak());
        // The debug form of an IP address does not name its variant, and an operator is an admin.
        let is_unnamed = matches!(kind, "V4" | "V6" | "operator");
        let has_kind = decoded_value.is_some()
            && (is_unnamed || normalize(&format!("{decoded_value:?}")).contains(&normalize(kind)));
        assert!(has_kind, "{name} {kind} is read as {decoded_value:?}");
    }
    let (values, failures) = generate_every_kind(make);
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    let lines = values.into_iter();
    let lines = lines.map(|(kind, value)| format!("{name} {kind} {}", hex(&write(&value))));
    let missing_lines: Vec<_> = lines
        .filter(|line| corpus.lines().all(|stored_line| stored_line != line))
        .collect();
    assert!(
        missing_lines.is_empty(),
        "corpus.txt lacks these lines:\n{}\n",
        missing_lines.join("\n")
    );
}

/// Returns the bytes of all lines of the corpus `name`.
pub(crate) fn encodings(name: &str) -> Vec<Vec<u8>> {
    let corpus = fs::read_to_string(CORPUS_PATH).unwrap_or_default();
    stored_lines(&corpus, name)
        .into_iter()
        .map(|(_, bytes)| bytes)
        .collect()
}

/// Returns one value for each variant of each enum that is nested in `T`, as far as the generator
/// finds a valid value.
#[must_use]
pub fn samples<T: serde::Deserialize<'static>>() -> Vec<T> {
    let (values, _failures) = generate_every_kind(|from| T::deserialize(from));
    values.into_iter().map(|(_, value)| value).collect()
}

/// Returns the kind and the bytes of each line of the corpus `name`.
fn stored_lines<'c>(corpus: &'c str, name: &str) -> Vec<(&'c str, Vec<u8>)> {
    let parse_byte = |pair: &[u8; 2]| u8::from_str_radix(str::from_utf8(pair).ok()?, 16).ok();
    let mut lines = Vec::new();
    for line in corpus.lines().filter(|line| line.split(' ').next() == Some(name)) {
        let [_, kind, digits] = *line.split(' ').collect::<Vec<_>>() else {
            continue;
        };
        let digits = digits.as_bytes().as_chunks::<2>().0.iter();
        lines.push((kind, digits.filter_map(parse_byte).collect()));
    }
    lines
}

/// Former names of variants, with their enums. Serde lists them among the variants.
const ALIASES: [(&str, &str); 2] = [("Audience", "operators"), ("DeviceRole", "operator")];

/// Name and variants of an enum.
type Enum = (&'static str, &'static [&'static str]);

/// Generates one value for each variant of each enum that is nested in `T`. Returns the values with
/// the names of their variants, and the reason for each variant without a valid value.
fn generate_every_kind<T>(
    make: impl Fn(&mut Maker<'_>) -> Result<T, GenerateError>,
) -> (Vec<(&'static str, T)>, Vec<String>) {
    let mut values = Vec::new();
    let mut failures = Vec::new();
    let mut seen_enums = BTreeSet::<Enum>::new();
    // A script lists the variant to choose for each enum, in the order in which they are visited.
    let mut scripts = VecDeque::from([(None, Vec::new())]);
    while let Some((kind, script)) = scripts.pop_front() {
        let (value, visited_enums) = match make_with_script(&script, &make) {
            Ok(result) => result,
            Err(failure) => {
                failures.push(failure);
                continue;
            }
        };
        let first = visited_enums
            .first()
            .and_then(|(_, variants)| variants.first().copied());
        let kind = kind.or(first).unwrap_or_default();
        for (position, (name, variants)) in visited_enums.into_iter().enumerate().skip(script.len())
        {
            if seen_enums.insert((name, variants)) {
                let variants = variants.iter().filter(|it| !ALIASES.contains(&(name, **it)));
                scripts.extend((0..).zip(variants).skip(1).map(|(index, variant)| {
                    let mut script = script.clone();
                    script.resize(position, 0);
                    script.push(index);
                    (Some(*variant), script)
                }));
            }
        }
        values.extend(value.map(|value| (kind, value)));
    }
    (values, failures)
}

/// Builds a value with the variants of `script`, and tries other texts and lengths until the value
/// is valid.
///
/// Returns the value, or `None` if an enum has no variant, and the enums that were visited.
fn make_with_script<T>(
    script: &[u32],
    make: impl Fn(&mut Maker<'_>) -> Result<T, GenerateError>,
) -> Result<(Option<T>, Vec<Enum>), String> {
    let mut choices = Vec::new();
    loop {
        let mut maker = Maker { script, visited_enums: Vec::new(), choices, next: 0, depth: 0 };
        let reason = match make(&mut maker) {
            Ok(value) => return Ok((Some(value), maker.visited_enums)),
            Err(GenerateError::NoVariant) => return Ok((None, maker.visited_enums)),
            Err(GenerateError::Value(reason)) => reason,
        };
        // The type rejected the last text or length, so the next attempt takes the next
        // alternative.
        choices = maker.choices;
        let next = choices.pop().filter(|(choice, count)| choice + 1 < *count);
        let Some((choice, count)) = next else {
            let enums = maker.visited_enums;
            return Err(format!("nothing fits where {enums:?} is {script:?}: {reason}"));
        };
        choices.push((choice + 1, count));
    }
}

/// Texts to try, in order: most fields accept any text or a name, some only JSON.
const TEXTS: [&str; 4] = [
    "a",
    r#"{"kind":"agent_started","name":"a"}"#,
    r#"{"kind":"builtin","agent":"echo"}"#,
    r#"{"kind":"stopped"}"#,
];
/// Content of byte strings: variant 1,000 without a body, which [`covey_types::wire::OpenEnum`]
/// reads as a variant of a later version.
const BYTES: &[u8] = &[0xd0, 0x0f];
/// List lengths to try, in order. Signatures are lists of 64 bytes.
const LENGTHS: [usize; 2] = [1, 64];
/// Nesting depth beyond which lists are empty and options are `None`.
const MAX_DEPTH: usize = 8;

/// Deserializer that generates a value of any type. Numbers and texts are constants, and a script
/// selects the variants of enums.
#[derive(Debug)]
pub struct Maker<'a> {
    /// Variant index for each of the first enums visited. Further enums get their first variant.
    script: &'a [u32],
    /// Enums visited so far, in order.
    visited_enums: Vec<Enum>,
    /// Choices from [`TEXTS`] and [`LENGTHS`] so far, each as index and number of alternatives.
    choices: Vec<(usize, usize)>,
    /// Index of the next entry of `choices`.
    next: usize,
    depth: usize,
}

/// Reason why no value was generated.
#[derive(Debug, thiserror::Error)]
pub enum GenerateError {
    /// The enum has no variant.
    #[error("an enum has no variant")]
    NoVariant,
    /// A part is invalid.
    #[error("{0}")]
    Value(String),
}

impl de::Error for GenerateError {
    fn custom<M: Display>(message: M) -> Self {
        Self::Value(message.to_string())
    }
}

impl Maker<'_> {
    fn choose<C: Copy + Default>(&mut self, alternatives: &[C]) -> C {
        if self.next == self.choices.len() {
            self.choices.push((0, alternatives.len()));
        }
        let alternative = self
            .choices
            .get(self.next)
            .and_then(|(choice, _)| alternatives.get(*choice));
        self.next += 1;
        alternative.copied().unwrap_or_default()
    }

    /// Calls `make` one nesting level deeper.
    fn nested<R>(&mut self, make: impl FnOnce(&mut Self) -> R) -> R {
        self.depth += 1;
        let value = make(self);
        self.depth -= 1;
        value
    }

    fn is_at_max_depth(&self) -> bool {
        self.depth >= MAX_DEPTH
    }
}

/// Implements the methods for values that are constant.
macro_rules! constant_methods {
    ($($method:ident $visit:ident $value:expr,)*) => {$(
        fn $method<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, GenerateError> {
            visitor.$visit($value)
        }
    )*};
}

impl Deserializer<'static> for &mut Maker<'_> {
    type Error = GenerateError;

    constant_methods! {
        deserialize_bool visit_bool true,
        deserialize_u8 visit_u8 7,
        deserialize_u16 visit_u16 7,
        deserialize_u32 visit_u32 7,
        deserialize_u64 visit_u64 7,
        deserialize_u128 visit_u128 7,
        deserialize_i8 visit_i8 -7,
        deserialize_i16 visit_i16 -7,
        deserialize_i32 visit_i32 -7,
        deserialize_i64 visit_i64 -7,
        deserialize_i128 visit_i128 -7,
        deserialize_f32 visit_f32 0.5,
        deserialize_f64 visit_f64 0.5,
        deserialize_char visit_char 'a',
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_any<V: Visitor<'static>>(self, _: V) -> Result<V::Value, GenerateError> {
        Err(GenerateError::Value("its type is not known".to_owned()))
    }

    fn deserialize_identifier<V: Visitor<'static>>(
        self,
        visitor: V,
    ) -> Result<V::Value, GenerateError> {
        self.deserialize_any(visitor)
    }

    fn deserialize_ignored_any<V: Visitor<'static>>(
        self,
        visitor: V,
    ) -> Result<V::Value, GenerateError> {
        self.deserialize_any(visitor)
    }

    fn deserialize_str<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, GenerateError> {
        visitor.visit_borrowed_str(self.choose(&TEXTS))
    }

    fn deserialize_string<V: Visitor<'static>>(
        self,
        visitor: V,
    ) -> Result<V::Value, GenerateError> {
        visitor.visit_borrowed_str(self.choose(&TEXTS))
    }

    fn deserialize_bytes<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, GenerateError> {
        visitor.visit_borrowed_bytes(BYTES)
    }

    fn deserialize_byte_buf<V: Visitor<'static>>(
        self,
        visitor: V,
    ) -> Result<V::Value, GenerateError> {
        visitor.visit_borrowed_bytes(BYTES)
    }

    fn deserialize_option<V: Visitor<'static>>(
        self,
        visitor: V,
    ) -> Result<V::Value, GenerateError> {
        if self.is_at_max_depth() {
            return visitor.visit_none();
        }
        self.nested(|maker| visitor.visit_some(maker))
    }

    fn deserialize_unit<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, GenerateError> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'static>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, GenerateError> {
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'static>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, GenerateError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, GenerateError> {
        let remaining = if self.is_at_max_depth() {
            0
        } else {
            self.choose(&LENGTHS)
        };
        self.nested(|maker| visitor.visit_seq(Parts { maker, remaining }))
    }

    fn deserialize_map<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, GenerateError> {
        let remaining = usize::from(!self.is_at_max_depth());
        self.nested(|maker| visitor.visit_map(Parts { maker, remaining }))
    }

    fn deserialize_tuple<V: Visitor<'static>>(
        self,
        remaining: usize,
        visitor: V,
    ) -> Result<V::Value, GenerateError> {
        visitor.visit_seq(Parts { maker: self, remaining })
    }

    fn deserialize_tuple_struct<V: Visitor<'static>>(
        self,
        _: &'static str,
        remaining: usize,
        visitor: V,
    ) -> Result<V::Value, GenerateError> {
        self.deserialize_tuple(remaining, visitor)
    }

    fn deserialize_struct<V: Visitor<'static>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, GenerateError> {
        self.deserialize_tuple(fields.len(), visitor)
    }

    fn deserialize_enum<V: Visitor<'static>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, GenerateError> {
        let index = self.script.get(self.visited_enums.len()).copied().unwrap_or(0);
        self.visited_enums.push((name, variants));
        if variants.is_empty() {
            return Err(GenerateError::NoVariant);
        }
        visitor.visit_enum(Variant { maker: self, index })
    }
}

/// Elements of a sequence, map, tuple or struct that is being generated.
struct Parts<'m, 'a> {
    maker: &'m mut Maker<'a>,
    remaining: usize,
}

impl SeqAccess<'static> for Parts<'_, '_> {
    type Error = GenerateError;

    fn next_element_seed<S: DeserializeSeed<'static>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, GenerateError> {
        let Some(remaining) = self.remaining.checked_sub(1) else {
            return Ok(None);
        };
        self.remaining = remaining;
        seed.deserialize(&mut *self.maker).map(Some)
    }
}

impl MapAccess<'static> for Parts<'_, '_> {
    type Error = GenerateError;

    fn next_key_seed<S: DeserializeSeed<'static>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, GenerateError> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'static>>(
        &mut self,
        seed: S,
    ) -> Result<S::Value, GenerateError> {
        seed.deserialize(&mut *self.maker)
    }
}

/// Variant of an enum.
struct Variant<'m, 'a> {
    maker: &'m mut Maker<'a>,
    index: u32,
}

impl EnumAccess<'static> for Variant<'_, '_> {
    type Error = GenerateError;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'static>>(
        self,
        seed: S,
    ) -> Result<(S::Value, Self), GenerateError> {
        let index: Result<_, GenerateError> = seed.deserialize(self.index.into_deserializer());
        Ok((index?, self))
    }
}

impl VariantAccess<'static> for Variant<'_, '_> {
    type Error = GenerateError;

    fn unit_variant(self) -> Result<(), GenerateError> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'static>>(
        self,
        seed: S,
    ) -> Result<S::Value, GenerateError> {
        seed.deserialize(self.maker)
    }

    fn tuple_variant<V: Visitor<'static>>(
        self,
        remaining: usize,
        visitor: V,
    ) -> Result<V::Value, GenerateError> {
        visitor.visit_seq(Parts { maker: self.maker, remaining })
    }

    fn struct_variant<V: Visitor<'static>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, GenerateError> {
        self.tuple_variant(fields.len(), visitor)
    }
}

#[cfg(test)]
mod tests {
    use covey_cluster_logic::cluster_state::ProposalEntry;
    use covey_node_logic::{
        message::{LobbyAnswer, LobbyRequest, LogVersion, Message, Publication},
        records::{NodeRecord, NodeRecordKey, SharedKey, SharedValue},
    };
    use covey_types::wire;
    use serde::Deserialize as _;

    use super::*;

    macro_rules! corpus_tests {
        ($($test:ident $name:literal $type:ident,)*) => {$(
            #[test]
            fn $test() {
                let read = |bytes| wire::decode(bytes).ok();
                check($name, |from| $type::deserialize(from), wire::encode, read);
            }
        )*};
    }

    corpus_tests! {
        messages_of_all_versions_decode "message" Message,
        publications_of_all_versions_decode "publication" Publication,
        node_record_keys_of_all_versions_decode "presence_key" NodeRecordKey,
        node_records_of_all_versions_decode "presence" NodeRecord,
        shared_keys_of_all_versions_decode "shared_key" SharedKey,
        shared_values_of_all_versions_decode "shared" SharedValue,
        lobby_requests_of_all_versions_decode "request" LobbyRequest,
        lobby_responses_of_all_versions_decode "answer" LobbyAnswer,
        raft_entries_of_all_versions_decode "entry" ProposalEntry,
    }

    /// A new kind of entry, or a new field of one, adds lines to the corpus.
    #[test]
    fn new_log_entries_come_with_a_new_log_version() {
        /// Log version, and the number of different encodings of entries that it has.
        const REVIEWED: (u16, usize) = (1, 353);

        let encodings = BTreeSet::from_iter(encodings("entry")).len();

        assert_eq!(
            (LogVersion::CURRENT.applies, encodings),
            REVIEWED,
            "entries have changed. Unless applying them ignores the change, raise \
             `LogVersion::CURRENT.applies` (docs/internals/wire-format.md). Then update `REVIEWED`"
        );
    }
}
