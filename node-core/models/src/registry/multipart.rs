//! Finds the model's name in a file upload, which is sent as `multipart/form-data` (RFC 7578).
//!
//! The gateway needs only the field `model`, to choose a server and to replace an alias. The form
//! is therefore searched in place rather than decoded.

use std::ops::Range;

use memchr::memmem;

/// Maximum length of the first line: two dashes, a boundary (RFC 2046, section 5.1.1) and a break.
const MAX_FIRST_LINE_LEN: usize = 2 + 70 + 2;
/// Maximum length of the headers of a part, which contain the name of a file.
const MAX_HEAD_LEN: usize = 4 << 10;
/// Empty line between the headers of a part and its value.
const HEAD_END: &[u8] = b"\r\n\r\n";

/// Returns the position of the value of the field `model`; `None` for a body of another kind.
pub(super) fn model_range(body: &[u8]) -> Option<Range<usize>> {
    if !body.starts_with(b"--") {
        return None;
    }

    // The first line is the boundary, which also ends each part.
    let boundary_len = memmem::find(body.get(..MAX_FIRST_LINE_LEN).unwrap_or(body), b"\r\n")?;
    let delimiter = [b"\r\n".as_slice(), body.get(..boundary_len)?].concat();
    let finder = memmem::Finder::new(&delimiter);

    let mut start = boundary_len;
    loop {
        let end = start + finder.find(body.get(start..)?)?;
        let part = body.get(start..end)?;

        let head_len = memmem::find(part.get(..MAX_HEAD_LEN).unwrap_or(part), HEAD_END)?;
        let head = String::from_utf8_lossy(part.get(..head_len)?);
        if names_model(&head) {
            let value_start = start + head_len + HEAD_END.len();
            return Some(value_start..end);
        }

        start = end + delimiter.len();
    }
}

/// Returns `true` for the headers of the field `model`. Clients of .NET omit the quotes.
fn names_model(head: &str) -> bool {
    head.lines()
        .filter_map(|line| line.split_once(':'))
        .filter(|(name, _)| name.eq_ignore_ascii_case("content-disposition"))
        .flat_map(|(_, value)| value.split(';'))
        .any(|parameter| matches!(parameter.trim(), "name=\"model\"" | "name=model"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"model\"\r\n\
                        \r\nname=\"model\"\r\n\r\nsound\r\n";
    const MODEL: &str = "--b\r\ncontent-disposition: form-data; name=model\r\n\r\nwhisper\r\n";

    #[test]
    fn model_is_found_before_or_after_the_file() {
        for body in [format!("{FILE}{MODEL}--b--\r\n"), format!("{MODEL}{FILE}--b--")] {
            assert_eq!(&body[model_range(body.as_bytes()).unwrap()], "whisper");
        }
    }

    #[test]
    fn body_without_a_whole_field_has_no_model() {
        for body in [format!("{FILE}--b--").as_str(), MODEL, "--", "{}", ""] {
            assert_eq!(model_range(body.as_bytes()), None, "{body}");
        }
    }
}
