//! Links of the scheme `covey`, which the packages register for the app.
//!
//! A link opens a place of the panel and does nothing else: a person joins by a click there.

/// Beginning of every link.
const START: &str = "covey://";

/// Returns the link among the arguments of a start.
pub(crate) fn find(arguments: &[String]) -> Option<&str> {
    arguments.iter().map(String::as_str).find(|argument| argument.starts_with(START))
}

/// Checks the link of a command line.
///
/// # Errors
///
/// The text is not a link.
pub(crate) fn checked(text: &str) -> Result<String, String> {
    text.starts_with(START).then(|| text.to_owned()).ok_or_else(|| format!("expected {START}…"))
}

/// Returns the place of the panel that a link leads to; an unknown link leads to the first page.
pub(crate) fn place(link: &str) -> String {
    match link.strip_prefix(START).and_then(|rest| rest.split_once('/')) {
        Some(("join", _)) => format!("#/computers?do=join&link={}", encoded(link)),
        Some(("agent", name)) => format!("#/agents/{}", encoded(name)),
        Some(_) | None => "#/".to_owned(),
    }
}

/// Encodes a part of an address; the panel decodes a name between slashes part by part.
fn encoded(text: &str) -> String {
    let byte = |byte: u8| match byte {
        b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' | b'.' | b'/' => {
            char::from(byte).to_string()
        }
        other => format!("%{other:02X}"),
    };
    text.bytes().map(byte).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_opens_its_page_and_an_unknown_one_the_first_page() {
        let invite = "covey://join/Bw?at=10.0.0.1:4700&at=[fd77::1]:4700";

        assert_eq!(
            place(invite),
            "#/computers?do=join&link=covey%3A//join/Bw%3Fat%3D10.0.0.1%3A4700%26at%3D%5Bfd77\
             %3A%3A1%5D%3A4700"
        );
        assert_eq!(place("covey://agent/shop/photos"), "#/agents/shop/photos");
        assert_eq!(place("covey://agent/a b\"c"), "#/agents/a%20b%22c");
        assert_eq!(place("covey://erase/all"), "#/");
    }

    #[test]
    fn link_is_found_among_the_arguments_of_a_second_start() {
        let arguments = ["covey-desktop", "--profile", "a", "covey://agent/b"].map(str::to_owned);

        assert_eq!(find(&arguments), Some("covey://agent/b"));
        assert!(checked("https://example.org").is_err());
    }
}
