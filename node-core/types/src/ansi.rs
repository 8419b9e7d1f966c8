//! Removal of terminal control sequences from the output of programs.

use std::borrow::Cow;

use anstyle_parse::{DefaultCharAccumulator, Parser, Perform};

/// Printable characters, tabs and line breaks of a text.
struct PlainText(String);

impl Perform for PlainText {
    fn print(&mut self, character: char) {
        self.0.push(character);
    }

    fn execute(&mut self, byte: u8) {
        if matches!(byte, b'\t' | b'\n') {
            self.0.push(byte.into());
        }
    }
}

/// Returns `true` for a character that steers a terminal, or reverses the text after it (Unicode
/// Standard Annex 9). Tabs and line feeds do not count.
#[must_use]
pub fn is_control(character: char) -> bool {
    let steers_terminal = character.is_control() && !matches!(character, '\t' | '\n');
    let changes_direction = matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    steers_terminal || changes_direction
}

/// Returns a text without its escape sequences, such as colours.
#[must_use]
pub fn strip(text: &str) -> Cow<'_, str> {
    if !text.contains('\x1b') {
        return Cow::Borrowed(text);
    }

    let mut parser = Parser::<DefaultCharAccumulator>::default();
    let mut plain = PlainText(String::new());
    for byte in text.bytes() {
        parser.advance(&mut plain, byte);
    }

    Cow::Owned(plain.0)
}

#[cfg(test)]
mod tests {
    use crate::event::Excerpt;

    #[test]
    fn excerpt_has_no_colours_and_no_window_title() {
        let line = "\x1b]0;title\x07\x1b[2K\x1b[1;31mÄrger\x1b[0m:\tno token";

        assert_eq!(Excerpt::new(line).as_str(), "Ärger:\tno token");
    }
}
