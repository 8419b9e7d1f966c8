//! Every error that a node can serialize is deserialized to the same error.

use std::{
    collections::{BTreeMap, BTreeSet},
    str::FromStr as _,
};

use serde_json::{Map, Value, json};

use crate::control::ApiError;

/// Declarations of the types in TypeScript, by name, as tokens.
type Types = BTreeMap<String, Vec<String>>;

/// Recursive-descent parser of a TypeScript type, which generates one sample value for each
/// variant.
struct SampleGenerator<'a> {
    types: &'a Types,
    /// Tokens that are not parsed yet.
    rest: &'a [String],
    /// Name of the field whose values are generated.
    field: &'a str,
}

#[test]
fn errors_round_trip() {
    let types = types();
    let mut codes = BTreeSet::new();

    for sample in
        (SampleGenerator { types: &types, rest: &types["ApiError"], field: "" }).parse_union()
    {
        let decoded: ApiError = serde_json::from_value(sample.clone())
            .unwrap_or_else(|error| panic!("{error}: {sample}"));
        let original = ApiError::from(decoded.cause);
        codes.insert(sample["code"].to_string());

        let text = serde_json::to_string(&original).unwrap();

        let decoded = serde_json::from_str::<ApiError>(&text);
        assert_eq!(decoded.unwrap_or_else(|error| panic!("{error}: {text}")), original);
    }
    assert!(codes.len() > 60, "{codes:?}");
}

fn types() -> Types {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../ui/src/lib/ipc/bindings.ts");
    let text = std::fs::read_to_string(path).unwrap();
    let declarations = text.split("export type ").skip(1).filter_map(|declaration| {
        let (name, rest) = declaration.split_once(" = ")?;
        let (tokens, _) = rest.split_once(";\n\n")?;
        Some((name.to_owned(), tokenise(tokens)))
    });
    declarations.collect()
}

/// Splits into whole words, whole strings and single other characters, without comments.
fn tokenise(text: &str) -> Vec<String> {
    let mut tokens = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        if let Some(comment) = rest.strip_prefix("/**") {
            rest = comment.split_once("*/").unwrap().1.trim_start();
            continue;
        }
        let length = match first {
            '"' => rest[1..].find('"').unwrap() + 2,
            _ => rest
                .find(|c: char| !c.is_alphanumeric() && c != '_')
                .unwrap_or(rest.len())
                .max(1),
        };
        tokens.push(rest[..length].to_owned());
        rest = rest[length..].trim_start();
    }
    tokens
}

impl<'a> SampleGenerator<'a> {
    /// Parses a union, `a | b`, and returns the samples of all its alternatives.
    fn parse_union(&mut self) -> Vec<Value> {
        self.skip("|");
        let mut samples = self.parse_intersection();
        while self.skip("|") {
            samples.extend(self.parse_intersection());
        }
        samples
    }

    /// Parses an intersection, `a & b`, and returns each sample of `a` merged with each sample of
    /// `b`.
    fn parse_intersection(&mut self) -> Vec<Value> {
        let mut samples = self.parse_primary();
        while self.skip("&") {
            let right_samples = self.parse_primary();
            let merge_with_each = |left: &Value| {
                let left = left.as_object().unwrap().clone();
                let join = move |right: &Value| {
                    left.clone().into_iter().chain(right.as_object().unwrap().clone())
                };
                right_samples
                    .iter()
                    .map(move |right| join(right).collect())
                    .collect::<Vec<Value>>()
            };
            samples = samples.iter().flat_map(merge_with_each).collect();
        }
        samples
    }

    /// Parses a type without a top-level `|` or `&`, and returns its samples.
    fn parse_primary(&mut self) -> Vec<Value> {
        let mut samples = match self.next_token() {
            "(" => {
                let samples = self.parse_union();
                assert!(self.skip(")"));
                samples
            }
            "{" => self.parse_object(),
            "Array" => {
                assert!(self.skip("<"));
                let samples = self.parse_union();
                assert!(self.skip(">"));
                vec![Value::Array(samples)]
            }
            "string" => vec![sample_text(self.field).into()],
            "number" => vec![json!(1)],
            "boolean" => vec![json!(true)],
            "null" => vec![Value::Null],
            "unknown" => vec![json!([1])],
            literal if literal.starts_with('"') => vec![Value::from_str(literal).unwrap()],
            name => {
                let rest = self.types.get(name).unwrap_or_else(|| panic!("no type {name}"));
                SampleGenerator { types: self.types, rest, field: self.field }.parse_union()
            }
        };
        if self.skip("[") {
            assert!(self.skip("]"));
            samples = vec![Value::Array(samples)];
        }
        samples
    }

    /// Returns one object with the first value of each field, and one more for each other value.
    fn parse_object(&mut self) -> Vec<Value> {
        let mut objects = vec![Map::new()];
        while !self.skip("}") {
            let field = self.next_token().trim_matches('"');
            self.skip("?");
            assert!(self.skip(":"), "{field}");
            let values = SampleGenerator { types: self.types, rest: self.rest, field };
            let (values, rest) = values.finish();
            self.rest = rest;
            self.skip(",");
            let first = objects[0].clone();
            objects
                .iter_mut()
                .for_each(|object| drop(object.insert(field.to_owned(), values[0].clone())));
            objects.extend(values[1..].iter().map(|value| {
                let mut object = first.clone();
                object.insert(field.to_owned(), value.clone());
                object
            }));
        }
        objects.into_iter().map(Value::Object).collect()
    }

    fn finish(mut self) -> (Vec<Value>, &'a [String]) {
        (self.parse_union(), self.rest)
    }

    fn next_token(&mut self) -> &'a str {
        let (first, rest) = self.rest.split_first().unwrap();
        self.rest = rest;
        first
    }

    /// Consumes the next token if it equals `token`, and returns `true` in that case.
    fn skip(&mut self, token: &str) -> bool {
        let is_next = self.rest.first().is_some_and(|next| next == token);
        if is_next {
            self.rest = &self.rest[1..];
        }
        is_next
    }
}

/// Returns a valid text for the field. Most fields are names or node ids, and these digits are
/// valid as both.
fn sample_text(field: &str) -> String {
    let id = "ab".repeat(32);
    match field {
        "parent" => format!("{id}/1"),
        "account" => "fees".to_owned(),
        _ => id,
    }
}
