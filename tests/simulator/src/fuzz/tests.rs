//! Corpora of the parsers in the logic, and the format of inputs.

use super::*;

#[test]
fn corpus_of_messages_passes() {
    replay(messages::PARSERS);
}

#[test]
fn corpus_of_a_node_passes() {
    replay(node::PARSERS);
}

#[test]
fn corpus_of_consensus_passes() {
    replay(consensus::PARSERS);
}

#[test]
fn corpus_of_texts_passes() {
    replay(texts::PARSERS);
}

#[test]
fn input_reaches_the_parser_that_it_names() {
    let parsers = [Parser::new("a", |bytes| assert_ne!(bytes, b"bad"), || seeds_of(&["bad"]))];
    let fails = |input: &[u8]| std::panic::catch_unwind(|| run(&parsers, input)).is_err();

    assert!(fails(b"a bad"));
    assert!(!fails(b"a good") && !fails(b"ab bad") && !fails(b""));
    assert!(std::panic::catch_unwind(|| replay(&parsers)).is_err());
}

#[test]
fn joined_parts_are_split_again() {
    let parts = seeds_of(&["a", "", "b\n"]);

    assert_eq!(split(&join(&parts)), parts);
}
