//! Default name of a node: the host name of its machine.

use covey_node_logic::Node;

/// Name of a machine whose host name tells a person nothing.
const FALLBACK: &str = "computer";
/// Maximum length in characters, which leaves room for a suffix such as `-12`.
const MAX_LEN: usize = Node::MAX_NAME_LEN - 4;
/// Length of the hexadecimal id that a container has as its host name.
const CONTAINER_ID_LEN: usize = 12;

/// Returns the default name of a node on this machine.
pub(super) fn of_this_machine() -> String {
    from_host_name(&sysinfo::System::host_name().unwrap_or_default())
}

/// Simplifies a host name to one lower-case word that can be typed in commands and rules. For
/// example, `Annas MacBook.local` becomes `annas-macbook`.
fn from_host_name(host_name: &str) -> String {
    let label = host_name.split('.').next().unwrap_or_default().to_lowercase();
    let words: Vec<&str> = label
        .split(|c: char| !c.is_alphanumeric() && c != '_')
        .filter(|word| !word.is_empty())
        .collect();
    let name: String = words.join("-").chars().take(MAX_LEN).collect();

    if is_meaningless(&name) {
        FALLBACK.to_owned()
    } else {
        name
    }
}

/// Returns `true` if `name` would not help a person to recognise the machine.
fn is_meaningless(name: &str) -> bool {
    let is_placeholder = matches!(name, "localhost" | "none");
    let has_letters = name.chars().any(char::is_alphabetic);
    let is_container_id =
        name.len() == CONTAINER_ID_LEN && name.chars().all(|c| c.is_ascii_hexdigit());

    is_placeholder || !has_letters || is_container_id
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_is_the_first_label_of_the_host_name() {
        assert_eq!(from_host_name("studio.fritz.box"), "studio");
        assert_eq!(from_host_name("Annas-MacBook Air.local"), "annas-macbook-air");
        assert_eq!(from_host_name(&"x".repeat(63)).len(), MAX_LEN);
    }

    #[test]
    fn meaningless_host_names_are_replaced() {
        for host_name in ["", "localhost.localdomain", "(none)", "192.168.1.7", "3f9a01c2b7de"] {
            assert_eq!(from_host_name(host_name), FALLBACK, "{host_name}");
        }
    }
}
