//! Every error that a node can serialize is deserialized to the same error.

use std::{
    collections::{BTreeMap, BTreeSet},
    str::FromStr as _,
};

use serde_json::{Map, Value, json};

use crate::control::{ApiError, bindings::generate};

/// Declarations of the types in TypeScript, by name, as tokens.
type Types = BTreeMap<String, Vec<String>>;

/// Makes values of a type: one for each of its variants.
struct Maker<'a> {
    types: &'a Types,
    rest: &'a [String],
    /// The field that the values are for.
    field: &'a str,
}

#[test]
fn errors_round_trip() {
    let types = types();
    let mut codes = BTreeSet::new();

    for made in (Maker { types: &types, rest: &types["ApiError"], field: "" }).any() {
        let read: ApiError =
            serde_json::from_value(made.clone()).unwrap_or_else(|error| panic!("{error}: {made}"));
        let written = ApiError::from(read.cause);
        codes.insert(made["code"].to_string());

        let text = serde_json::to_string(&written).unwrap();

        let read = serde_json::from_str::<ApiError>(&text);
        assert_eq!(read.unwrap_or_else(|error| panic!("{error}: {text}")), written);
    }
    assert!(codes.len() > 60, "{codes:?}");
}

fn types() -> Types {
    let text = generate();
    let declared = text.split("export type ").skip(1).filter_map(|declaration| {
        let (name, rest) = declaration.split_once(" = ")?;
        let (tokens, _) = rest.split_once(";\n\n")?;
        Some((name.to_owned(), tokenise(tokens)))
    });
    declared.collect()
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
            _ => rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len()).max(1),
        };
        tokens.push(rest[..length].to_owned());
        rest = rest[length..].trim_start();
    }
    tokens
}

impl<'a> Maker<'a> {
    /// `a | b`
    fn any(&mut self) -> Vec<Value> {
        self.skip("|");
        let mut all = self.both();
        while self.skip("|") {
            all.extend(self.both());
        }
        all
    }

    /// `a & b`
    fn both(&mut self) -> Vec<Value> {
        let mut all = self.one();
        while self.skip("&") {
            let others = self.one();
            let with = |one: &Value| {
                let one = one.as_object().unwrap().clone();
                let join = move |other: &Value| {
                    one.clone().into_iter().chain(other.as_object().unwrap().clone())
                };
                others.iter().map(move |other| join(other).collect()).collect::<Vec<Value>>()
            };
            all = all.iter().flat_map(with).collect();
        }
        all
    }

    fn one(&mut self) -> Vec<Value> {
        let mut all = match self.next() {
            "(" => {
                let all = self.any();
                assert!(self.skip(")"));
                all
            }
            "{" => self.object(),
            "Array" => {
                assert!(self.skip("<"));
                let all = self.any();
                assert!(self.skip(">"));
                vec![Value::Array(all)]
            }
            "string" => vec![text(self.field).into()],
            "number" => vec![json!(1)],
            "boolean" => vec![json!(true)],
            "null" => vec![Value::Null],
            "unknown" => vec![json!([1])],
            literal if literal.starts_with('"') => vec![Value::from_str(literal).unwrap()],
            name => {
                let rest = self.types.get(name).unwrap_or_else(|| panic!("no type {name}"));
                Maker { types: self.types, rest, field: self.field }.any()
            }
        };
        if self.skip("[") {
            assert!(self.skip("]"));
            all = vec![Value::Array(all)];
        }
        all
    }

    /// Returns one object with the first value of each field, and one more for each other value.
    fn object(&mut self) -> Vec<Value> {
        let mut all = vec![Map::new()];
        while !self.skip("}") {
            let field = self.next().trim_matches('"');
            self.skip("?");
            assert!(self.skip(":"), "{field}");
            let values = Maker { types: self.types, rest: self.rest, field };
            let (values, rest) = values.finish();
            self.rest = rest;
            self.skip(",");
            let first = all[0].clone();
            all.iter_mut()
                .for_each(|object| drop(object.insert(field.to_owned(), values[0].clone())));
            all.extend(values[1..].iter().map(|value| {
                let mut object = first.clone();
                object.insert(field.to_owned(), value.clone());
                object
            }));
        }
        all.into_iter().map(Value::Object).collect()
    }

    fn finish(mut self) -> (Vec<Value>, &'a [String]) {
        (self.any(), self.rest)
    }

    fn next(&mut self) -> &'a str {
        let (first, rest) = self.rest.split_first().unwrap();
        self.rest = rest;
        first
    }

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
fn text(field: &str) -> String {
    let id = "ab".repeat(32);
    match field {
        "parent" => format!("{id}/1"),
        "account" => "fees".to_owned(),
        _ => id,
    }
}
