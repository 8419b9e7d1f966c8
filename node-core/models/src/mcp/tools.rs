//! Names of tools in the cluster, and the search for tools.
//!
//! Two servers may use the same name for a tool. An assistant that sees several servers therefore
//! gets each tool as `AGENT__TOOL`, escaped and shortened to what the APIs of models accept.

use std::cmp::Reverse;

use covey_types::{Name, ids::hex};
use serde::Deserialize;
use serde_json::value::RawValue;

/// Tool of an MCP server.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct McpTool {
    pub(crate) name: String,
    #[serde(default)]
    pub(crate) title: Option<String>,
    #[serde(default)]
    pub(crate) description: Option<String>,
    /// JSON Schema of the arguments.
    pub(crate) input_schema: Box<RawValue>,
}

/// Maximum length of a tool's name. The APIs of models accept 64 characters, and Claude Code puts
/// `mcp__covey__` in front.
const MAX_NAME_LEN: usize = 52;
/// Minimum number of characters reserved for the agent in a shortened name.
const MIN_AGENT_LEN: usize = 8;

/// Returns the cluster-wide name of a tool.
///
/// This is normally `AGENT__TOOL`. If that is too long for models, both names are truncated and a
/// hash is inserted: `{agent}X{hash}__{tool}`. A shortened name cannot be mistaken for a normal
/// one, because no [`prefix`] contains a capital `X`.
pub(crate) fn prefixed_name(agent: &Name, tool: &str) -> String {
    let prefix = prefix(agent);
    let whole = format!("{prefix}{tool}");
    if whole.chars().count() <= MAX_NAME_LEN {
        return whole;
    }

    // The hash of the whole name keeps shortened names distinct.
    let hash: String = hex(blake3::hash(whole.as_bytes()).as_bytes())
        .chars()
        .take(8)
        .collect();
    let mark = format!("X{hash}__");

    // The tool gets as much of the remaining room as possible, and the agent the rest.
    let room = MAX_NAME_LEN - mark.len();
    let short_tool: String = tool.chars().take(room - MIN_AGENT_LEN).collect();
    let room_for_agent = room - short_tool.chars().count();
    let short_agent: String = prefix.trim_end_matches("__").chars().take(room_for_agent).collect();

    format!("{short_agent}{mark}{short_tool}")
}

/// Returns the prefix of the cluster-wide names of an agent's tools and prompts. No tool of another
/// agent has a name with this prefix.
///
/// Models accept only letters, digits, `_` and `-` in the name of a tool. Agent names have no
/// capital letters, so capitals can mark the escaped characters.
pub(crate) fn prefix(agent: &Name) -> String {
    let mut text = String::new();
    let mut characters = agent.as_str().chars().peekable();
    while let Some(character) = characters.next() {
        match character {
            '.' => text.push_str("-DOT-"),
            // `__` ends the prefix, so an underscore before another one, or at the end, is escaped.
            '_' if characters.peek().is_none_or(|next| *next == '_') => text.push_str("_U"),
            other => text.push(other),
        }
    }

    text + "__"
}

/// Returns the tools whose texts contain words of `query`, or all tools if the query is empty.
///
/// The best match comes first, and equal matches keep their order. Each tool keeps the tag `T` that
/// the caller has given it.
pub(crate) fn find_tools<T>(tools: Vec<(T, McpTool)>, query: &str) -> Vec<(T, McpTool)> {
    let query = query.to_lowercase();
    let words: Vec<&str> = query.split_whitespace().collect();

    let mut ranked = Vec::new();
    for entry in tools {
        let (_tag, tool) = &entry;
        let match_count = count_matches(tool, &words);
        if match_count > 0 || words.is_empty() {
            ranked.push((match_count, entry));
        }
    }

    ranked.sort_by_key(|(match_count, _)| Reverse(*match_count));
    ranked.into_iter().map(|(_, entry)| entry).collect()
}

/// Counts the lower-case `words` that occur in the name, the title or the description of a tool.
fn count_matches(tool: &McpTool, words: &[&str]) -> usize {
    let title = tool.title.as_deref().unwrap_or_default();
    let description = tool.description.as_deref().unwrap_or_default();
    let text = format!("{} {title} {description}", tool.name).to_lowercase();

    words.iter().filter(|word| text.contains(**word)).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tool_with_most_words_of_the_query_is_found_first() {
        let tool = |name: &str, text: &str| {
            let text = format!(r#"{{"name":"{name}","description":"{text}","inputSchema":{{}}}}"#);
            ((), serde_json::from_str(&text).unwrap())
        };
        let names = |query| {
            let tools = vec![tool("read", "Read a file"), tool("list", "List files of a folder")];
            let results = find_tools(tools, query).into_iter();
            results.map(|((), tool)| tool.name).collect::<Vec<_>>()
        };

        assert_eq!(names("Folder file"), ["list", "read"]);
        assert_eq!(names(""), ["read", "list"]);
        assert_eq!(names("weather"), [""; 0]);
    }

    #[test]
    fn long_names_are_shortened_and_stay_distinct() {
        let agent = Name::new("awslabs.aws-documentation-mcp-server").unwrap();
        let name = |tool: &str| prefixed_name(&agent, tool);
        let long_tool = "a".repeat(60);

        assert_eq!(name("read"), format!("{}read", prefix(&agent)));
        assert!(name("search_documentation").ends_with("__search_documentation"));
        assert_eq!(name("search_documentation").len(), MAX_NAME_LEN);
        assert_eq!(name(&long_tool).len(), MAX_NAME_LEN);
        assert_ne!(name(&long_tool), name(&format!("{long_tool}b")));
    }

    #[test]
    fn prefix_is_unique_to_each_agent() {
        let prefix = |agent: &str| prefix(&Name::new(agent).unwrap());

        assert_eq!(prefix("my_notes-home"), "my_notes-home__");
        assert_eq!(prefix("notes.home"), "notes-DOT-home__");
        assert_eq!(prefix("a__b_"), "a_U_b_U__", "`a__b` is the tool `b` of `a`");
    }
}
