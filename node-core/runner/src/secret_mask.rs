//! Masking of secrets in the output of agents.

use std::{io, sync::Arc};

use covey_types::secret::{SecretName, SecretValue};

/// Secrets of an instance, which its log does not show.
#[derive(Clone, Debug, Default)]
pub(super) struct SecretMask {
    /// Lines of the secret values, the longest first, because one value may contain another.
    lines: Arc<[SecretValue]>,
}

impl SecretMask {
    /// Minimum length in bytes of a secret line that is masked. Shorter ones would also match by
    /// chance.
    const MIN_LEN: usize = 8;
    /// Text that replaces a secret.
    const MASK: &str = "***";

    /// Creates a mask. Logs consist of lines, so a value of several lines is masked line by line.
    pub(super) fn new(secrets: &[(SecretName, SecretValue)]) -> Self {
        let lines = secrets.iter().flat_map(|(_, value)| value.reveal().split(['\r', '\n']));
        let lines = lines.filter(|line| line.len() >= Self::MIN_LEN);
        let mut lines: Vec<_> =
            lines.filter_map(|line| SecretValue::new(line.to_owned()).ok()).collect();
        lines.sort_by_key(|line| std::cmp::Reverse(line.reveal().len()));
        Self { lines: lines.into() }
    }

    /// Masks all secrets in `text`.
    pub(super) fn apply(&self, text: String) -> String {
        self.lines.iter().fold(text, |text, line| {
            if text.contains(line.reveal()) {
                text.replace(line.reveal(), Self::MASK)
            } else {
                text
            }
        })
    }

    /// Masks all secrets in an unfinished text, including the first part of a secret at the end of
    /// the text.
    pub(super) fn apply_to_start(&self, text: String) -> String {
        let mut text = self.apply(text);
        // Ignores the replacement characters that stand for a UTF-8 sequence that is cut off at the
        // end.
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

    /// Creates a mask that replaces each secret by the result of `seal`.
    pub(super) fn sealing(
        mask: &SecretMask,
        seal: impl Fn(&SecretValue) -> io::Result<Vec<u8>>,
    ) -> io::Result<Self> {
        let replacements = mask.lines.iter().map(|line| Ok((line.clone(), seal(line)?)));
        Ok(Self { replacements: replacements.collect::<io::Result<_>>()?, rest: Vec::new() })
    }

    /// Masks the next bytes of the stream. Bytes that may be the beginning of a secret are held
    /// back until a later call, at the latest the one with `is_end`.
    pub(super) fn apply(&mut self, bytes: &[u8], is_end: bool) -> Vec<u8> {
        if self.replacements.is_empty() {
            return bytes.to_vec();
        }
        self.rest.extend(bytes);
        let secrets = || {
            self.replacements
                .iter()
                .map(|(line, replacement)| (line.reveal().as_bytes(), replacement))
        };
        let mut output = Vec::new();
        let mut rest = &self.rest[..];
        while let Some((first, tail)) = rest.split_first() {
            let may_continue =
                |secret: &[u8]| secret.len() > rest.len() && secret.starts_with(rest);
            if !is_end && secrets().any(|(secret, _)| may_continue(secret)) {
                break;
            }
            let found = secrets()
                .find_map(|(secret, replacement)| Some((replacement, rest.strip_prefix(secret)?)));
            if let Some((replacement, tail)) = found {
                output.extend(replacement);
                rest = tail;
            } else {
                output.push(*first);
                rest = tail;
            }
        }
        self.rest = rest.to_vec();
        output
    }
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
        let mask = mask(&["correct horse", "the correct horse", "short", "first line\nlast line"]);
        let masked = |text: &str| mask.apply(text.to_owned());

        assert_eq!(masked("a correct horse, the correct horse"), "a ***, ***");
        assert_eq!(masked("first line and last line"), "*** and ***");
        assert_eq!(masked("short"), "short");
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
