//! Extracts from a page what its reader types and saves.

/// A fenced code block.
pub(crate) struct Block<'a> {
    /// Line number of the opening fence.
    pub(crate) line: usize,
    /// File name, if the paragraph before the block says "Save … as `NAME`".
    pub(crate) file_name: Option<String>,
    language: &'a str,
    lines: Vec<&'a str>,
}

/// A command of a `console` block, and the output that the page shows for it.
#[derive(Debug)]
pub(crate) struct Exchange<'a> {
    pub(crate) command: &'a str,
    pub(crate) output: String,
}

impl<'a> Block<'a> {
    pub(crate) fn text(&self) -> String {
        self.lines.join("\n") + "\n"
    }

    /// Returns the lines that the reader types into a shell, without prompts and output.
    pub(crate) fn commands(&self) -> Vec<&'a str> {
        if self.file_name.is_some() {
            return Vec::new();
        }

        let mut commands: Vec<&str> = Vec::new();
        for &line in &self.lines {
            let is_continuation = commands.last().is_some_and(|last| last.ends_with('\\'));
            if self.language == "sh" || is_continuation {
                commands.push(line);
            } else if self.language == "console" {
                commands.extend(line.strip_prefix("$ "));
            }
        }
        commands
    }

    /// Returns each line that has a prompt, with the lines below it as its output.
    pub(crate) fn exchanges(&self) -> Vec<Exchange<'a>> {
        let mut exchanges = Vec::new();
        for &line in &self.lines {
            if let Some(command) = line.strip_prefix("$ ") {
                exchanges.push(Exchange { command, output: String::new() });
            } else if let Some(exchange) = exchanges.last_mut() {
                exchange.output.extend([line, "\n"]);
            }
        }
        exchanges
    }
}

/// Returns the code blocks of a page, in order.
pub(crate) fn blocks(page: &str) -> Vec<Block<'_>> {
    let mut blocks = Vec::new();
    let mut prose = String::new();
    let mut lines = (1..).zip(page.lines());

    while let Some((line, text)) = lines.next() {
        let Some(language) = text.strip_prefix("```") else {
            prose.extend([text, "\n"]);
            continue;
        };

        let body = lines.by_ref().map(|(_, text)| text).take_while(|text| *text != "```");
        blocks.push(Block { line, file_name: file_name(&prose), language, lines: body.collect() });
        prose.clear();
    }
    blocks
}

/// Returns one shell script for each block of `page` that has commands.
pub(crate) fn scripts(page: &str) -> Vec<String> {
    let commands = blocks(page).into_iter().map(|block| block.commands());
    commands
        .filter(|lines| !lines.is_empty())
        .map(|lines| lines.join("\n") + "\n")
        .collect()
}

/// Returns the text that `page` tells its reader to save as `name`.
pub(crate) fn saved_file(page: &str, name: &str) -> String {
    let block = blocks(page)
        .into_iter()
        .find(|block| block.file_name.as_deref() == Some(name));
    block
        .unwrap_or_else(|| panic!("the page saves no file {name}"))
        .text()
}

/// Finds "Save … as `NAME`" in the last paragraph of `prose`.
fn file_name(prose: &str) -> Option<String> {
    let paragraph = prose.trim_end().rsplit("\n\n").next()?;
    paragraph.lines().find_map(|sentence| {
        let (_, rest) = sentence
            .split_once("Save ")
            .or_else(|| sentence.split_once(" save "))?;
        let (_, rest) = rest.split_once("as `")?;
        rest.split_once('`').map(|(name, _)| name.to_owned())
    })
}

#[test]
fn saved_files_and_output_are_not_run() {
    let page = "Save this as `a.sh`:\n\n```sh\nfalse\n```\n\n```console\n$ a \\\n  b\nc\n```\n";

    assert_eq!(saved_file(page, "a.sh"), "false\n");
    assert_eq!(scripts(page), ["a \\\n  b\n"]);
}
