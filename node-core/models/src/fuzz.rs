//! Fuzz targets for the input that this crate parses: reports of members, and bodies of messages.

use covey_simulator::fuzz::{Parser, consume, seeds_of};

use crate::{
    mcp,
    registry::{ModelQuery, ModelReport, replace_model},
};

/// Parsers of this crate.
pub const PARSERS: &[Parser] = &[
    Parser::wire::<ModelReport>("model-report"),
    Parser::new("json-body", check_body, || seeds_of(BODIES)),
];

const BODIES: &[&str] = &[
    r#"{"model":"a","messages":[{"role":"system"},{"role":"user","content":"b"}]}"#,
    r#"{"jsonrpc":"2.0","id":1,"error":{"code":-1,"message":"a"}}"#,
];

fn check_body(bytes: &[u8]) {
    consume(replace_model(bytes, "model"));
    consume(ModelQuery::read(bytes));
    consume(mcp::parse_response(&String::from_utf8_lossy(bytes)));
}

#[cfg(test)]
mod tests {
    #[test]
    fn corpus_passes() {
        covey_simulator::fuzz::replay(super::PARSERS);
    }
}
