//! Secrets in the standard output of jobs.
//!
//! Every worker can read a job's output, so the output must not reveal a secret. Replacing secrets
//! with `***` is not enough: the output may be a database dump or an archive, which that would
//! corrupt. Each secret is therefore *sealed*: encrypted so that only the submitter can restore it.
//! It is stored as a marker with the job's id, an [`Envelope`] in base64, and a null byte.

use std::{io, mem};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use covey_node_logic::secrets::Envelope;
use covey_os::entropy;
use covey_runner::JobIdentity;
use covey_types::{secret::SecretValue, wire};
use memchr::{memchr, memmem};

/// Maximum length of an encoded envelope in bytes, well above any real one. Without the limit, a
/// program could print a fake marker and make the parser buffer all its remaining output.
const MAX_SEALED_LEN: usize = 1 << 20;

/// Part of the stored standard output.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum OutputSegment {
    Plain(Vec<u8>),
    Secret(Envelope),
}

/// Parser of the stored standard output of one job, in which a secret may span several reads.
#[derive(Debug)]
pub(super) struct SegmentParser {
    marker: Vec<u8>,
    /// Bytes that may be the beginning of a sealed secret.
    pending: Vec<u8>,
}

/// Returns the bytes that precede each sealed secret of `job`. The encryption is bound to these
/// bytes too, so an envelope that is copied into another job's output cannot be decrypted there.
pub(super) fn marker(job: u64) -> Vec<u8> {
    format!("\0covey secret of job {job}:").into_bytes()
}

/// Returns the bytes that stand for `secret` in the stored output of `job`.
pub(super) fn seal(job: &JobIdentity, secret: &SecretValue) -> io::Result<Vec<u8>> {
    let randomness =
        [entropy::bytes().map_err(io::Error::other)?, entropy::bytes().map_err(io::Error::other)?];
    let marker = marker(job.id);
    let envelope = Envelope::seal(randomness, job.submitter, &marker, secret.reveal().as_bytes())
        .ok_or_else(|| io::Error::other("the submitter has no valid key"))?;

    let encoded = BASE64_STANDARD.encode(wire::to_bytes(&envelope).map_err(io::Error::other)?);
    Ok([marker, encoded.into_bytes(), vec![0]].concat())
}

/// Returns `true` if the stored `output` of `job` contains a sealed secret.
pub(super) fn has_secret(job: u64, output: &[u8]) -> bool {
    memmem::find(output, &marker(job)).is_some()
}

impl SegmentParser {
    pub(super) fn new(job: u64) -> Self {
        Self { marker: marker(job), pending: Vec::new() }
    }

    /// Feeds the next `bytes` to the parser, and returns the segments that are now complete.
    pub(super) fn push(&mut self, bytes: &[u8]) -> Vec<OutputSegment> {
        let mut buffer = mem::take(&mut self.pending);
        buffer.extend_from_slice(bytes);
        let mut rest = buffer.as_slice();
        let mut segments = Vec::new();

        loop {
            let (plain, marked) = rest.split_at(self.plain_len(rest));
            segments.push(OutputSegment::Plain(plain.to_vec()));
            rest = marked;

            // An incomplete marker or envelope is held back until more bytes arrive.
            let Some(body) = marked.strip_prefix(self.marker.as_slice()) else {
                break;
            };
            let end = memchr(0, body);
            if end.is_none() && body.len() < MAX_SEALED_LEN {
                break;
            }

            if let Some(end) = end
                && let Some(envelope) = body.get(..end).and_then(decode)
                && let Some(tail) = body.get(end + 1..)
            {
                segments.push(OutputSegment::Secret(envelope));
                rest = tail;
            } else {
                // No valid envelope follows, so the program itself printed the marker. Pass it on.
                segments.push(OutputSegment::Plain(self.marker.clone()));
                rest = body;
            }
        }

        self.pending = rest.to_vec();
        segments
    }

    /// Returns the bytes that were held back, at the end of the output.
    pub(super) fn finish(self) -> Vec<u8> {
        self.pending
    }

    /// Returns the number of bytes before the first marker, or before an incomplete one at the end.
    fn plain_len(&self, bytes: &[u8]) -> usize {
        if let Some(start) = memmem::find(bytes, &self.marker) {
            return start;
        }

        let earliest_start = bytes.len().saturating_sub(self.marker.len());
        for start in earliest_start..bytes.len() {
            let (_, suffix) = bytes.split_at(start);
            if self.marker.starts_with(suffix) {
                return start;
            }
        }

        bytes.len()
    }
}

fn decode(encoded: &[u8]) -> Option<Envelope> {
    let bytes = BASE64_STANDARD.decode(encoded).ok()?;
    wire::from_bytes(&bytes).ok()
}

#[cfg(test)]
mod tests {
    use covey_types::{NodeId, job::JobSpec};

    use super::*;

    #[test]
    fn only_secrets_of_the_job_are_found_wherever_the_output_is_cut() {
        // The base point of Ed25519, which is a valid public key.
        let mut submitter = NodeId([0x66; 32]);
        submitter.0[0] = 0x58;
        let secret = SecretValue::new("correct horse".to_owned()).unwrap();
        let sealed =
            |job| seal(&JobIdentity::new(job, submitter, &JobSpec::default()), &secret).unwrap();
        let lookalikes = [sealed(8), marker(7), b"?\0\0".to_vec(), marker(7)].concat();
        let output = [&lookalikes[..], &sealed(7), &sealed(7), b"\0covey"].concat();

        for read_size in 1..=output.len() {
            let mut parser = SegmentParser::new(7);
            let mut shown = Vec::new();
            for segment in output.chunks(read_size).flat_map(|bytes| parser.push(bytes)) {
                match segment {
                    OutputSegment::Plain(bytes) => shown.extend(bytes),
                    OutputSegment::Secret(_) => shown.push(b'*'),
                }
            }
            shown.extend(parser.finish());

            assert_eq!(shown, [&lookalikes[..], b"**\0covey"].concat(), "{read_size}");
        }
    }
}
