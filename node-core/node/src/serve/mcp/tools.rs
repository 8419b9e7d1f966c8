//! Names of tools in the cluster, and the search for tools.

use std::cmp::Reverse;

use covey_types::Name;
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

/// Returns the tools whose texts contain words of `query`, the best match first, and otherwise in the
/// given order; all tools for an empty query.
pub(crate) fn find_tools<T>(tools: Vec<(T, McpTool)>, query: &str) -> Vec<(T, McpTool)> {
    let query = query.to_lowercase();
    let words: Vec<&str> = query.split_whitespace().collect();
    let count_matches = |tool: &McpTool| {
        let texts = [Some(&tool.name), tool.title.as_ref(), tool.description.as_ref()];
        let texts: Vec<String> =
            texts.into_iter().flatten().map(|text| text.to_lowercase()).collect();
        words.iter().filter(|word| texts.iter().any(|text| text.contains(**word))).count()
    };
    let tools = tools.into_iter().map(|(tag, tool)| (count_matches(&tool), (tag, tool)));
    let mut ranked_tools: Vec<_> =
        tools.filter(|(count, _)| *count > 0 || words.is_empty()).collect();
    ranked_tools.sort_by_key(|(count, _)| Reverse(*count));
    ranked_tools.into_iter().map(|(_, tool)| tool).collect()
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
    fn prefix_is_unique_to_each_agent() {
        let prefix = |agent: &str| prefix(&Name::new(agent).unwrap());

        assert_eq!(prefix("my_notes-home"), "my_notes-home__");
        assert_eq!(prefix("notes.home"), "notes-DOT-home__");
        assert_eq!(prefix("a__b_"), "a_U_b_U__", "`a__b` is the tool `b` of `a`");
    }
}
