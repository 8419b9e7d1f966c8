//! References such as `${build.stdout}`, through which a step uses the results of earlier steps.
//!
//! The task in a plan is a *template*. Its references are found when the plan is checked, because
//! they are dependencies, and are *filled* with values when the step begins. The submitter can sign
//! only the template, so the node that runs a job verifies that the job was filled from it.

use std::collections::BTreeMap;

use covey_types::job::JobSpec;

use super::value::ExactValue;
use crate::tasks::{JobTerms, TaskPayload, filler};

/// Name of the current element in a step that runs for each element of a list.
pub const ITEM: &str = "item";

/// Splits a reference into its step name (or [`ITEM`]) and the path within that value:
/// `scan.files.0` becomes `("scan", "files.0")`. The path is empty if there is no dot.
pub(super) fn split(reference: &str) -> (&str, &str) {
    reference.split_once('.').unwrap_or((reference, ""))
}

/// Returns the name with which a reference begins: a step, or [`ITEM`].
pub(super) fn root_name(reference: &str) -> &str {
    let (name, _path) = split(reference);
    name
}

/// Returns `true` for names separated by dots. Any other text in `${…}` is left for the shell.
fn is_reference(text: &str) -> bool {
    text.split('.')
        .all(|name| !name.is_empty() && name.chars().all(is_name_char))
}

pub(super) fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '-')
}

/// Replaces the references in a text. `lookup` returns the replacement, `Ok(None)` to leave the
/// reference as it is, or an error to abort.
pub(super) fn replace<E>(
    text: &str,
    mut lookup: impl FnMut(&str) -> Result<Option<String>, E>,
) -> Result<String, E> {
    let mut output = String::new();
    let mut rest = text;

    while let Some((before, after)) = rest.split_once("${")
        && let Some((reference, after_reference)) = after.split_once('}')
    {
        output.push_str(before);

        if is_reference(reference)
            && let Some(replacement) = lookup(reference)?
        {
            output.push_str(&replacement);
            rest = after_reference;
        } else {
            // The search continues inside the braces, as in `${VARIABLE:-${step.field}}`.
            output.push_str("${");
            rest = after;
        }
    }

    output.push_str(rest);
    Ok(output)
}

/// Returns the references in a text.
pub(super) fn find(text: &str) -> Vec<String> {
    // We reuse the scanner in `replace`, with a lookup that only takes note of each reference.
    let mut references = Vec::new();
    let Ok(_unchanged) = replace(text, |reference| {
        references.push(reference.to_owned());
        Ok::<_, !>(None)
    });

    references
}

/// Returns a text that has the size and the references of `text`, and nothing else of it.
pub(super) fn filler_with_references(text: &str) -> String {
    let mut masked = String::new();
    let mut rest = text;
    for reference in find(text) {
        let written = format!("${{{reference}}}");
        if let Some((before, after)) = rest.split_once(&written) {
            masked.extend([filler(before), written]);
            rest = after;
        }
    }

    masked + &filler(rest)
}

/// Returns the references in a call's parameters, or in a job's specification.
pub(super) fn find_in_payload(payload: &TaskPayload) -> Vec<String> {
    match payload {
        TaskPayload::Call { params, .. } => find(params),
        TaskPayload::Job(spec) => texts(spec).flat_map(|text| find(text)).collect(),
    }
}

/// Iterates over the strings of a job that may contain references: the command, the environment
/// values, the paths to fetch, and the values of the required node labels.
fn texts(spec: &JobSpec) -> impl Iterator<Item = &String> {
    spec.command
        .iter()
        .chain(spec.env.values())
        .chain(&spec.fetch)
        .chain(spec.needs.values())
}

/// Iterates over the same texts as `texts`, in the same order.
fn texts_mut(spec: &mut JobSpec) -> impl Iterator<Item = &mut String> {
    let JobSpec { command, env, fetch, needs, .. } = spec;
    command
        .iter_mut()
        .chain(env.values_mut())
        .chain(fetch)
        .chain(needs.values_mut())
}

/// Returns `true` if `job` differs from `template` only by values and files that `terms` permit.
pub(crate) fn is_filled_from(job: &JobSpec, template: &JobSpec, terms: &JobTerms) -> bool {
    // Only the permitted differences are copied into the template, so any other difference fails
    // the final comparison.
    let mut expected = template.clone();
    for (text, filled) in texts_mut(&mut expected).zip(texts(job)) {
        if is_text_filled_from(filled, text, terms) {
            text.clone_from(filled);
        }
    }

    if terms.takes_files {
        expected.inputs.clone_from(&job.inputs);
    }

    expected == *job
}

/// Returns `true` if `text` can be made from `template` by filling in the references that `terms`
/// permit. This works like a glob: `out/${item}.png` matches whatever `out/*.png` would.
fn is_text_filled_from(text: &str, template: &str, terms: &JobTerms) -> bool {
    /// Placeholder for a value; no argument or variable of a program can contain it.
    const GAP: char = '\0';

    if template.contains(GAP) {
        return false;
    }

    // The template becomes a pattern of literal pieces, with a gap for each permitted reference.
    let Ok(pattern) = replace::<!>(template, |reference| {
        if terms.references.contains(root_name(reference)) {
            Ok(Some(GAP.to_string()))
        } else {
            Ok(None)
        }
    });

    // A pattern with a single piece has no gap that could have been filled.
    let mut literals = pattern.split(GAP);
    let Some(first) = literals.next() else { return false };
    let Some(last) = literals.next_back() else { return false };

    // The outer pieces must be at the ends of the text, and the others in order between them.
    let Some(after_first) = text.strip_prefix(first) else {
        return false;
    };
    let Some(mut rest) = after_first.strip_suffix(last) else {
        return false;
    };
    for literal in literals {
        let Some((_value, after)) = rest.split_once(literal) else {
            return false;
        };
        rest = after;
    }

    true
}

/// Replaces the references that [`find_in_payload`] finds.
pub(super) fn fill_payload(
    payload: &mut TaskPayload,
    lookup: &impl Fn(&str) -> Result<Option<ExactValue>, String>,
) -> Result<(), String> {
    match payload {
        TaskPayload::Call { params, .. } if params.is_empty() => {}
        TaskPayload::Call { params, .. } => {
            // The values are filled into the parsed JSON, so that they are escaped correctly.
            let template = ExactValue::parse(params).map_err(|error| error.to_string())?;
            *params = fill(&template, lookup)?.to_string();
        }
        TaskPayload::Job(spec) => {
            for text in texts_mut(spec) {
                *text = fill_text(text, lookup)?;
            }
        }
    }

    Ok(())
}

/// Replaces the references in a text by their values as text.
fn fill_text(
    text: &str,
    lookup: &impl Fn(&str) -> Result<Option<ExactValue>, String>,
) -> Result<String, String> {
    replace(text, |reference| {
        let value = lookup(reference)?;
        Ok(value.as_ref().map(ExactValue::to_text))
    })
}

/// Returns the reference if `text` consists of exactly one reference.
fn sole_reference(text: &str) -> Option<&str> {
    let inner = text.strip_circumfix("${", '}')?;
    if is_reference(inner) { Some(inner) } else { None }
}

/// Replaces the references in all strings of a JSON value.
///
/// A string that is exactly one reference keeps the type of the referenced value. For example,
/// `"${build.exit}"` becomes the number `0`, but `"code ${build.exit}"` becomes `"code 0"`.
pub(super) fn fill(
    value: &ExactValue,
    lookup: &impl Fn(&str) -> Result<Option<ExactValue>, String>,
) -> Result<ExactValue, String> {
    match value {
        ExactValue::Text(text) => {
            if let Some(reference) = sole_reference(text)
                && let Some(referenced_value) = lookup(reference)?
            {
                return Ok(referenced_value);
            }

            fill_text(text, lookup).map(ExactValue::Text)
        }
        ExactValue::List(items) => {
            let mut filled = Vec::new();
            for item in items {
                filled.push(fill(item, lookup)?);
            }
            Ok(ExactValue::List(filled))
        }
        ExactValue::Object(fields) => {
            let mut filled = BTreeMap::new();
            for (name, field) in fields {
                filled.insert(name.clone(), fill(field, lookup)?);
            }
            Ok(ExactValue::Object(filled))
        }
        ExactValue::Null | ExactValue::Literal(_) => Ok(value.clone()),
    }
}

/// Replaces the references in a shell command line by environment variables. Returns the new line,
/// and the reference that each variable stands for.
///
/// For example, `echo ${build.stdout}` becomes `echo ${COVEY_VALUE_1}`. If we pasted the value into
/// the line instead, the shell would execute any commands in it.
///
/// `has_value` returns `true` for the names of steps, and for [`ITEM`] in a step with a list.
#[must_use]
pub fn shell_line(
    line: &str,
    has_value: impl Fn(&str) -> bool,
) -> (String, BTreeMap<String, String>) {
    let mut variables = BTreeMap::new();
    let Ok(line) = replace(line, |reference| {
        // Without a dot, the name may be a shell variable of the line itself.
        if !reference.contains('.') && !has_value(reference) {
            return Ok::<_, !>(None);
        }

        let name = format!("COVEY_VALUE_{}", variables.len() + 1);
        variables.insert(name.clone(), format!("${{{reference}}}"));
        Ok(Some(format!("${{{name}}}")))
    });

    (line, variables)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn references_become_values_of_their_types() {
        let exact = |value: Value| ExactValue::parse(&value.to_string()).unwrap();
        let find = |reference: &str| match split(reference) {
            ("add", path) => Ok(exact(json!({ "sum": 3, "of": ["a", "b"] })).part(path).cloned()),
            ("lost", _) => Err("no value".to_owned()),
            _ => Ok(None),
        };
        let params = json!({ "n": "${add.sum}", "text": "${add.sum}: ${add.of.1} ${HOME} ${a" });

        let fill = |value: Value| fill(&exact(value), &find).map(|filled| filled.to_string());

        let expected = json!({ "n": 3, "text": "3: b ${HOME} ${a" }).to_string();
        assert_eq!(fill(params), Ok(expected));
        let text = json!(["3", "a\nb"]).to_string();
        let filled = ["${add.sum}", "${add.of}"].map(|text| fill_text(text, &find).unwrap());
        assert_eq!(json!(filled).to_string(), text);
        assert_eq!(fill(json!(["${lost.x}"])), Err("no value".to_owned()));
    }

    #[test]
    fn values_in_a_line_for_a_shell_are_variables() {
        let line = r#"for f in *; do echo "${f%.*}" ${f} ${build.stdout} "${list}"; done"#;

        let (line, variables) = shell_line(line, |name| name == "list");

        let expected =
            r#"for f in *; do echo "${f%.*}" ${f} ${COVEY_VALUE_1} "${COVEY_VALUE_2}"; done"#;
        assert_eq!(line, expected);
        let values: Vec<_> = variables.into_values().collect();
        assert_eq!(values, ["${build.stdout}", "${list}"]);
    }
}
