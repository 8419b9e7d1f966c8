//! Masking of secrets in the output of agents and jobs.
//!
//! A program may print a secret that it was given, and its output is shown to people who may not
//! see that secret. `SecretMask` hides the values in the lines of a log. `StreamMask` does the same
//! for the output of a job, which arrives in arbitrary pieces.

use std::{io, sync::Arc};

use covey_types::secret::{SecretName, SecretValue};

/// Secrets of an instance, which its log does not show.
#[derive(Clone, Debug, Default)]
pub(super) struct SecretMask {
    /// Lines of the secret values, the longest first, because one value may contain another.
    lines: Arc<[SecretValue]>,
}

impl SecretMask {
    /// Minimum length in bytes of a masked secret. A shorter one is part of too many words.
    const MIN_LEN: usize = 4;
    /// Minimum length in bytes of a text that is unlikely to occur by chance.
    const DISTINCT_LEN: usize = 8;
    /// Text that replaces a secret.
    const MASK: &str = "***";

    /// Creates a mask. Logs consist of lines, so a value of several lines is masked line by line.
    pub(super) fn new(secrets: &[(SecretName, SecretValue)]) -> Self {
        let mut lines = Vec::new();
        for (_, value) in secrets {
            let text = value.reveal().trim_end_matches(['\r', '\n']);
            for line in text.split(['\r', '\n']) {
                // A short line of a file, such as `server:`, is no password.
                let min_len = if line == text {
                    Self::MIN_LEN
                } else {
                    Self::DISTINCT_LEN
                };
                if line.len() >= min_len {
                    lines.extend(SecretValue::new(line.to_owned()));
                }
            }
        }

        lines.sort_by_key(|line| std::cmp::Reverse(line.reveal().len()));
        Self { lines: lines.into() }
    }

    /// Returns the mask without the secrets that are short enough to match by chance.
    pub(super) fn without_short_secrets(&self) -> Self {
        let is_distinct = |line: &&SecretValue| line.reveal().len() >= Self::DISTINCT_LEN;
        Self { lines: self.lines.iter().filter(is_distinct).cloned().collect() }
    }

    /// Masks all secrets in `text`.
    pub(super) fn apply(&self, mut text: String) -> String {
        for line in self.lines.iter() {
            // `replace` would copy the text even without a match.
            if text.contains(line.reveal()) {
                text = text.replace(line.reveal(), Self::MASK);
            }
        }
        text
    }

    /// Masks all secrets in the strings of a JSON text, however they are escaped. Everything else
    /// stays as written, such as the order of members and the digits of numbers.
    pub(super) fn apply_to_json(&self, json: &[u8]) -> Vec<u8> {
        if self.lines.is_empty() {
            return json.to_vec();
        }

        let mut output = Vec::new();
        let mut rest = json;
        while let Some(start) = rest.iter().position(|&byte| byte == b'"') {
            let (before, from_quote) = rest.split_at(start);
            let (literal, after) = from_quote.split_at(string_literal_len(from_quote));

            // A string that is not valid Unicode cannot be searched, so it is hidden as a whole.
            let text = serde_json::from_slice(literal).unwrap_or_else(|_| Self::MASK.to_owned());
            output.extend(before);
            output.extend(serde_json::Value::String(self.apply(text)).to_string().bytes());
            rest = after;
        }

        output.extend(rest);
        output
    }

    /// Masks all secrets in a line that is still being written. If the line ends with the beginning
    /// of a secret, that is masked too, because the rest of the secret may follow.
    pub(super) fn apply_to_start(&self, text: String) -> String {
        let mut text = self.apply(text);

        // A UTF-8 sequence that is cut off at the end appears as replacement characters, which
        // would keep the beginning of a secret from matching.
        let trimmed_text = text.trim_end_matches(char::REPLACEMENT_CHARACTER);
        let prefix_len = self
            .lines
            .iter()
            .filter_map(|line| secret_prefix_len(trimmed_text, line.reveal()))
            .max();

        if let Some(length) = prefix_len {
            let end = trimmed_text.len() - length;
            text.truncate(end);
            text.push_str(Self::MASK);
        }
        text
    }
}

/// Mask for a stream of bytes, in which a secret may span several reads.
#[derive(Debug)]
pub(super) struct StreamMask {
    /// Lines of the secrets, the longest first, each with the bytes that replace it.
    replacements: Vec<(SecretValue, Vec<u8>)>,
    /// Bytes that are held back, because they may be the beginning of a secret.
    rest: Vec<u8>,
}

impl StreamMask {
    /// Creates a mask that replaces each secret by `***`.
    pub(super) fn new(mask: &SecretMask) -> Self {
        let replacements = mask.lines.iter().map(|line| (line.clone(), SecretMask::MASK.into()));
        Self { replacements: replacements.collect(), rest: Vec::new() }
    }

    /// Creates a mask that replaces each secret by a reversible placeholder from `seal`.
    pub(super) fn sealing(
        mask: &SecretMask,
        seal: impl Fn(&SecretValue) -> io::Result<Vec<u8>>,
    ) -> io::Result<Self> {
        let mut replacements = Vec::new();
        for line in mask.lines.iter() {
            replacements.push((line.clone(), seal(line)?));
        }
        Ok(Self { replacements, rest: Vec::new() })
    }

    /// Masks the next bytes of the stream. Bytes that may be the beginning of a secret are held
    /// back until a later call, at the latest until the call with `is_end`.
    pub(super) fn apply(&mut self, bytes: &[u8], is_end: bool) -> Vec<u8> {
        if self.replacements.is_empty() {
            return bytes.to_vec();
        }

        self.rest.extend(bytes);
        let mut output = Vec::new();
        let mut rest = self.rest.as_slice();
        while let Some((first, tail)) = rest.split_first() {
            if !is_end && self.is_unfinished_secret(rest) {
                break;
            }

            if let Some((replacement, after_secret)) = self.strip_secret(rest) {
                output.extend_from_slice(replacement);
                rest = after_secret;
            } else {
                output.push(*first);
                rest = tail;
            }
        }

        self.rest = rest.to_vec();
        output
    }

    /// Returns `true` if more input could complete `bytes` to a secret.
    fn is_unfinished_secret(&self, bytes: &[u8]) -> bool {
        self.replacements.iter().any(|(line, _)| {
            let secret = line.reveal().as_bytes();
            secret.len() > bytes.len() && secret.starts_with(bytes)
        })
    }

    /// If `bytes` begin with a secret, returns its replacement and the bytes after the secret.
    fn strip_secret<'a>(&'a self, bytes: &'a [u8]) -> Option<(&'a [u8], &'a [u8])> {
        for (line, replacement) in &self.replacements {
            if let Some(after_secret) = bytes.strip_prefix(line.reveal().as_bytes()) {
                return Some((replacement.as_slice(), after_secret));
            }
        }
        None
    }
}

/// Returns the length, with both quotes, of the string at the start of `json`.
fn string_literal_len(json: &[u8]) -> usize {
    let mut is_escaped = false;
    for (index, &byte) in json.iter().enumerate().skip(1) {
        if byte == b'"' && !is_escaped {
            return index + 1;
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    json.len()
}

/// Returns the length of the longest suffix of `text` that is a prefix of `secret`.
fn secret_prefix_len(text: &str, secret: &str) -> Option<usize> {
    let max_len = secret.len().min(text.len());
    (1..=max_len)
        .rev()
        .find(|length| secret.get(..*length).is_some_and(|prefix| text.ends_with(prefix)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mask(values: &[&str]) -> SecretMask {
        let secret = |value: &&str| {
            let value = SecretValue::new((*value).to_owned()).unwrap();
            (SecretName::new("A").unwrap(), value)
        };
        SecretMask::new(&values.iter().map(secret).collect::<Vec<_>>())
    }

    #[test]
    fn secrets_are_masked_as_a_whole() {
        let mask = mask(&["correct horse", "the correct horse", "first line\nlast line"]);
        let masked = |text: &str| mask.apply(text.to_owned());

        assert_eq!(masked("a correct horse, the correct horse"), "a ***, ***");
        assert_eq!(masked("first line and last line"), "*** and ***");
    }

    #[test]
    fn short_password_is_masked_but_no_short_line_of_a_file() {
        let mask = mask(&["hunter2", "4711\n", "yes", "server:\n  a: b"]);
        let text = "server: yes, -phunter2 4711";
        let mut errors = StreamMask::new(&mask);
        let mut output = StreamMask::sealing(&mask, |_| Ok(b"#".to_vec())).unwrap();

        assert_eq!(mask.apply(text.to_owned()), "server: yes, -p*** ***");
        assert_eq!(errors.apply(text.as_bytes(), true), b"server: yes, -p*** ***");
        assert_eq!(output.apply(text.as_bytes(), true), b"server: yes, -p# #");
        assert_eq!(mask.without_short_secrets().apply(text.to_owned()), text);
    }

    #[test]
    fn escaped_secret_is_masked_in_json() {
        let json = br#"{"z": "a caf\u00e9 \"horse\"\\", "a": [1.50]}"#;

        let masked = mask(&["café \"horse\""]).apply_to_json(json);

        assert_eq!(String::from_utf8(masked).unwrap(), r#"{"z": "a ***\\", "a": [1.50]}"#);
    }

    #[test]
    fn secret_in_several_parts_of_a_stream_is_masked() {
        let mut mask = StreamMask::new(&mask(&["correct horse", "correct horse battery"]));
        let mut output = Vec::new();
        for part in ["a corr", "ect horse", " and correct", " horse b", "attery\n", "correct"] {
            output.extend(mask.apply(part.as_bytes(), false));
        }
        output.extend(mask.apply(b"", true));

        assert_eq!(String::from_utf8(output).unwrap(), "a *** and ***\ncorrect");
    }

    #[test]
    fn beginning_of_a_secret_is_masked_in_an_unfinished_line() {
        let mask = mask(&["correct horse"]);
        let masked = |text: &str| mask.apply_to_start(text.to_owned());

        assert_eq!(masked("token corr"), "token ***");
        assert_eq!(masked("token corr\u{fffd}"), "token ***");
        assert_eq!(masked("token correct horse is"), "token *** is");
        assert_eq!(masked("token"), "token");
    }
}
