//! Fuzz targets for the parsers of imported files. No input may make a parser panic.

use std::{collections::BTreeMap, path::Path};

use covey_simulator::fuzz::{Parser, consume, fixtures};

use crate::{FileFormat, ImportOptions, Yaml, plan_text, variables::Variables};

/// Parsers of this crate.
pub const PARSERS: &[Parser] = &[
    Parser::new("compose", |bytes| plan("compose.yaml", bytes), || files("ml")),
    Parser::new("procfile", |bytes| plan("Procfile", bytes), || files("Procfile")),
    Parser::new("assistant", |bytes| plan("mcp.json", bytes), || files(".json")),
    Parser::new("dot-env", check_variables, || files(".env")),
    Parser::new("yaml", check_yaml, || files(".yml")),
];

/// Returns the seed inputs: the examples and test files whose names end with `ending`.
fn files(ending: &str) -> Vec<Vec<u8>> {
    ["examples/import", "node-core/cli/src/import/tests"]
        .map(|folder| fixtures(folder, ending))
        .concat()
}

fn plan(name: &str, bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes).into_owned();
    consume(FileFormat::of(Path::new(name), &text));

    let options = ImportOptions { name: Some("fuzz".to_owned()), ..ImportOptions::default() };
    consume(plan_text(Path::new(name), text, &options));
}

fn check_variables(bytes: &[u8]) {
    consume(Variables::new(BTreeMap::new(), &String::from_utf8_lossy(bytes)));
}

fn check_yaml(bytes: &[u8]) {
    if let Ok(value) = Yaml::read(&String::from_utf8_lossy(bytes), |text| Ok(text.to_owned())) {
        consume(value.to_json());
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn corpus_passes() {
        covey_simulator::fuzz::replay(super::PARSERS);
    }
}
