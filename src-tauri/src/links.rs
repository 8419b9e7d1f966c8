//! Links of the scheme `covey`, which the packages register for the app.
//!
//! A link only opens a page of the panel. Even an invite link has no effect until the user confirms
//! it there.

/// Prefix of every link.
const LINK_PREFIX: &str = "covey://";

/// Returns the link among the arguments of a start.
pub(crate) fn find(arguments: &[String]) -> Option<&str> {
    arguments
        .iter()
        .map(String::as_str)
        .find(|argument| argument.starts_with(LINK_PREFIX))
}

/// Checks the link of a command line.
///
/// # Errors
///
/// The text is not a link.
pub(crate) fn parse(text: &str) -> Result<String, String> {
    if !text.starts_with(LINK_PREFIX) {
        return Err(format!("expected {LINK_PREFIX}…"));
    }

    Ok(text.to_owned())
}

/// Returns the location (URL fragment) of the panel that a link points to; an unknown link points
/// to the first page.
pub(crate) fn location(link: &str) -> String {
    match link.strip_prefix(LINK_PREFIX).and_then(|rest| rest.split_once('/')) {
        Some(("join", _)) => format!("#/computers?do=join&link={}", percent_encode(link)),
        Some(("agent", name)) => format!("#/agents/{}", percent_encode(name)),
        _ => "#/".to_owned(),
    }
}

/// Percent-encodes `text`. Slashes are kept, because the panel splits a name at slashes and decodes
/// each segment.
fn percent_encode(text: &str) -> String {
    let mut encoded = String::new();
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.' | b'/') {
            encoded.push(char::from(byte));
        } else {
            encoded.push_str(&format!("%{byte:02X}"));
        }
    }

    encoded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_opens_its_page_and_an_unknown_one_the_first_page() {
        let invite = "covey://join/Bw?at=10.0.0.1:4700&at=[fd77::1]:4700";

        assert_eq!(
            location(invite),
            "#/computers?do=join&link=covey%3A//join/Bw%3Fat%3D10.0.0.1%3A4700%26at%3D%5Bfd77\
             %3A%3A1%5D%3A4700"
        );
        assert_eq!(location("covey://agent/shop/photos"), "#/agents/shop/photos");
        assert_eq!(location("covey://agent/a b\"c"), "#/agents/a%20b%22c");
        assert_eq!(location("covey://erase/all"), "#/");
    }

    #[test]
    fn link_is_found_among_the_arguments_of_a_second_start() {
        let arguments = ["covey-desktop", "--profile", "a", "covey://agent/b"].map(str::to_owned);

        assert_eq!(find(&arguments), Some("covey://agent/b"));
        assert!(parse("https://example.org").is_err());
    }
}
