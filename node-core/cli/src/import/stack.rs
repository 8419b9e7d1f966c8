//! Implements `covey stack`, which prints, edits and compares a stack's compose files.
//!
//! A stack is an agent made of containers. The cluster keeps its own copy of the compose files,
//! the *stored text*, which can come to differ from the user's *original files* on disk. A change
//! to the stored text is sent as a *draft*: the node turns the draft into a plan, and applies it
//! after the user has seen the plan and agreed.

use std::{
    env, fs,
    io::{self, IsTerminal as _},
    path::Path,
    process::Command,
};

use covey_adoption::{
    ApplyStack, CancelStackCopy, CompareStackFile, CompareStackVersions, DraftBase, GetStackText,
    PlanStack, SaveStackFile, StackDraft, StackText,
};
use covey_import::{ImportAction, StackFile, StackVariable};
use covey_types::Name;
use serde_json::json;

use super::text;
use crate::{
    CliError, CliResult,
    args::{FileTransfer, ImportConsent, StackTextVerb, TextSelector},
    client::{Client, MAX_TIMEOUT},
    out::{Out, table},
};

/// Editor for a user who has chosen none.
const DEFAULT_EDITOR: &str = if cfg!(windows) { "notepad" } else { "vi" };

/// Command that changes a stack's stored text or its original files, with the user's consent.
struct StackChange<'a> {
    client: &'a Client,
    out: &'a Out,
    name: Name,
    consent: ImportConsent,
}

/// Executes a subcommand of `covey stack`.
pub(crate) async fn run(client: &Client, out: &Out, verb: StackTextVerb) -> CliResult<()> {
    let change = |name, consent| StackChange { client, out, name, consent };

    match verb {
        StackTextVerb::Add { stack, file, computer, consent } => {
            let draft = StackDraft { files: Some(read_new_stack(&file)?), ..StackDraft::default() };
            let client = &computer.direct(client).await?;
            StackChange { client, out, name: stack, consent }.apply(draft).await
        }
        StackTextVerb::Cat { text, number } => print(client, out, text, number).await,
        StackTextVerb::Edit { text, reset, consent } => {
            let draft = StackDraft { reset: Some(reset), ..StackDraft::default() };
            change(text.stack, consent).edit(text.file.as_deref(), draft).await
        }
        StackTextVerb::Env { text, set, unset, consent } => {
            change(text.stack, consent)
                .variables(text.file.as_deref(), &set, &unset)
                .await
        }
        StackTextVerb::Diff { stack, number } => diff(client, out, stack, number).await,
        StackTextVerb::Load(FileTransfer { stack, consent }) => {
            // Replace the stored text with the original files.
            let draft = StackDraft { base: DraftBase::File, ..StackDraft::default() };
            change(stack, consent).apply(draft).await
        }
        StackTextVerb::Save(FileTransfer { stack, consent }) => change(stack, consent).save().await,
        StackTextVerb::Home { transfer: FileTransfer { stack, consent }, computer } => {
            // Make the computer the stack's home: the computer to which its paths refer.
            let client = &computer.direct(client).await?;
            let change = StackChange { client, out, name: stack, consent };
            let base = DraftBase::NewHome { revision: change.fetch_stored_text().await?.revision };
            change.apply(StackDraft { base, ..StackDraft::default() }).await
        }
        StackTextVerb::Cancel { stack: name } => {
            client.request(&CancelStackCopy { name }).await?;
            out.done("the copy is cancelled");
            Ok(())
        }
    }
}

/// Reads a compose file, and the `.env` beside it, as the files of a pasted stack.
fn read_new_stack(path: &Path) -> CliResult<Vec<StackFile>> {
    let unreadable = |path: &Path, error: io::Error| {
        CliError::Usage(format!("cannot read {}: {error}", path.display()))
    };

    let text = fs::read_to_string(path).map_err(|error| unreadable(path, error))?;
    let mut files = vec![StackFile { name: "compose.yaml".to_owned(), text }];

    let dot_env = path.with_file_name(".env");
    match fs::read_to_string(&dot_env) {
        Ok(text) => files.push(StackFile { name: ".env".to_owned(), text }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => return Err(unreadable(&dot_env, error)),
    }
    Ok(files)
}

/// Compares the stored text with an earlier `version`, or else with the original files.
async fn diff(client: &Client, out: &Out, name: Name, version: Option<u32>) -> CliResult<()> {
    let diffs = match version {
        Some(from) => client.request(&CompareStackVersions { name, from, to: None }).await?,
        None => client.request(&CompareStackFile { name }).await?,
    };

    let lines = text::diff_lines(&diffs).join("\n");
    out.result(&diffs, || {
        if lines.is_empty() {
            "no differences".to_owned()
        } else {
            lines
        }
    });
    Ok(())
}

/// Prints one compose file of a stack, with notes on what that file does not show.
async fn print(
    client: &Client,
    out: &Out,
    selector: TextSelector,
    version: Option<u32>,
) -> CliResult<()> {
    let stored = client
        .request(&GetStackText { name: selector.stack, version })
        .await?;
    let file = select_file(&stored, selector.file.as_deref())?;
    if out.json {
        out.result(&stored, String::new);
        return Ok(());
    }

    out.text(file.text.strip_suffix('\n').unwrap_or(&file.text));
    for other in stored.files.iter().filter(|other| other.name != file.name) {
        out.note(&format!("the stack has another file: `--file {}`", other.name));
    }
    for change in &stored.outside_changes {
        out.note(&format!("changed outside this text: {change}"));
    }
    Ok(())
}

impl StackChange<'_> {
    /// Fetches the current stored text. Drafts quote its `revision`, so that the node can reject
    /// them if somebody else has changed the text meanwhile.
    async fn fetch_stored_text(&self) -> CliResult<StackText> {
        self.client
            .request(&GetStackText { name: self.name.clone(), version: None })
            .await
    }

    /// Opens a copy of a stored file in the user's editor, and applies the result. If that fails,
    /// the user may correct the copy and try again.
    async fn edit(&self, file: Option<&str>, draft: StackDraft) -> CliResult<()> {
        let failed = |error: io::Error| CliError::Failed(format!("cannot edit the text: {error}"));
        let stored = self.fetch_stored_text().await?;
        let file = select_file(&stored, file)?;

        let copy = tempfile::Builder::new().prefix("covey-").suffix(".yaml").tempfile();
        let path = copy.map_err(failed)?.into_temp_path();
        fs::write(&path, &file.text).map_err(failed)?;

        loop {
            let text = run_editor(&path).map_err(failed)?;
            let base = DraftBase::Stored { revision: stored.revision.clone() };
            let files = Some(vec![StackFile { name: file.name.clone(), text }]);
            let Err(error) = self.apply(StackDraft { base, files, ..draft.clone() }).await else {
                if self.consent.dry_run {
                    // Nothing was stored, so this file has the only copy of the edits.
                    let kept = path.keep().map_err(|error| failed(error.error))?;
                    self.out.note(&format!("your text is in {}", kept.display()));
                }
                return Ok(());
            };

            let may_ask = !self.consent.yes && !self.out.json && io::stdin().is_terminal();
            let edits_again =
                may_ask && self.out.confirm(&format!("{error}\nEdit the text again?"));
            if !edits_again {
                // Keep the temporary file, so that the user's edits are not lost.
                let kept = path.keep().map_err(|error| failed(error.error))?;
                self.out.note(&format!("your text is in {}", kept.display()));
                return Err(error);
            }
        }
    }

    /// Sets and removes variables in the stack's environment files. If `set` and `unset` are both
    /// empty, lists the variables instead.
    async fn variables(
        &self,
        file: Option<&str>,
        set: &[String],
        unset: &[String],
    ) -> CliResult<()> {
        let StackText { revision, variables: mut stored, .. } = self.fetch_stored_text().await?;
        stored.retain(|variable| file.is_none_or(|file| variable.file == file));

        if set.is_empty() && unset.is_empty() {
            let mut rows = Vec::new();
            for variable in &stored {
                let value = variable.value.as_deref().unwrap_or("(hidden)");
                rows.push(vec![variable.file.clone(), variable.name.clone(), value.to_owned()]);
            }
            self.out.result(&stored, || table(&["FILE", "NAME", "VALUE"], &rows));
            return Ok(());
        }

        // Builds the edit of one variable, where a value of `None` removes it. An existing variable
        // stays in its file. A new one goes into `file`; an empty name stands for `.env`.
        let variable_edit = |name: &str, value| {
            let known = stored.iter().find(|variable| variable.name == name);
            let file = known
                .map(|variable| variable.file.as_str())
                .or(file)
                .unwrap_or_default();
            StackVariable { file: file.to_owned(), name: name.to_owned(), value }
        };

        let mut variables: Vec<_> = unset.iter().map(|name| variable_edit(name, None)).collect();
        for entry in set {
            let (name, value) = parse_assignment(entry)?;
            variables.push(variable_edit(name, Some(value)));
        }

        let base = DraftBase::Stored { revision };
        self.apply(StackDraft { base, variables: Some(variables), ..StackDraft::default() })
            .await
    }

    /// Shows the plan of a draft, and applies it after consent.
    async fn apply(&self, draft: StackDraft) -> CliResult<()> {
        let request = PlanStack { name: self.name.clone(), draft };
        let preview = self.client.request_within(&request, MAX_TIMEOUT).await?;
        let (Some(mut plan), Some(comparison)) = (preview.plan, preview.comparison) else {
            let message = preview.error.map(|error| error.message).unwrap_or_default();
            return Err(CliError::Failed(message));
        };

        if comparison.steps.iter().all(|step| step.action == ImportAction::Keep) {
            self.out.done("nothing to change");
            return Ok(());
        }
        if !comparison.obstacles.is_empty() {
            return Err(CliError::Failed(comparison.obstacles.join("; ")));
        }

        // The description would suggest `--mount` for a mount with several choices. These commands
        // lack that option, so hide the choices.
        for agent in &mut plan.agents {
            for mount in &mut agent.mounts {
                mount.choices.clear();
            }
        }

        let prune = false;
        let description = text::describe_comparison(&plan, &comparison, prune);
        if !self.confirm(&description, "Apply this plan?")? {
            return Ok(());
        }

        let PlanStack { name, draft } = request;
        let request = ApplyStack { name, draft, replace: None, remove: None };
        let outcomes = self.client.request_within(&request, MAX_TIMEOUT).await?;
        self.out.result(&outcomes, || text::describe_outcomes(&outcomes));

        match outcomes.into_iter().find_map(|outcome| outcome.error) {
            Some(error) => Err(CliError::Failed(error)),
            None => Ok(()),
        }
    }

    /// Overwrites the original files with the stored text, after consent.
    async fn save(&self) -> CliResult<()> {
        // The differences are sent back with the request to save, so that the node overwrites only
        // what the user has seen.
        let seen = self
            .client
            .request(&CompareStackFile { name: self.name.clone() })
            .await?;
        if seen.is_empty() && self.consent.dry_run {
            self.out.done("nothing to change");
            return Ok(());
        }

        let description = format!(
            "The files in {} get these changes:\n{}",
            self.fetch_stored_text().await?.folder,
            text::diff_lines(&seen).join("\n")
        );

        if seen.is_empty() || self.confirm(&description, "Overwrite these files?")? {
            self.client
                .request(&SaveStackFile { name: self.name.clone(), seen })
                .await?;
            self.out.done(&format!("the text of {} is saved", self.name));
        }
        Ok(())
    }

    /// Shows a change, and returns `true` if the user consents to it.
    fn confirm(&self, description: &str, question: &str) -> CliResult<bool> {
        if self.consent.dry_run {
            self.out
                .result(&json!({ "description": description }), || description.to_owned());
            return Ok(false);
        }

        if !self.out.json {
            self.out.line(description);
        }
        if !self.consent.yes && (self.out.json || !io::stdin().is_terminal()) {
            return Err(CliError::Usage("add `--yes` to make this change".to_owned()));
        }

        let consents = self.consent.yes || self.out.confirm(question);
        if !consents {
            self.out.note("nothing was changed");
        }
        Ok(consents)
    }
}

/// Parses `NAME=VALUE`. A bare `NAME` takes its value from the environment.
fn parse_assignment(entry: &str) -> CliResult<(&str, String)> {
    if let Some((name, value)) = entry.split_once('=') {
        return Ok((name, value.to_owned()));
    }

    match env::var(entry) {
        Ok(value) => Ok((entry, value)),
        Err(_) => Err(CliError::Usage(format!("{entry} is not set; write {entry}=VALUE"))),
    }
}

/// Returns the compose file of this name, or else the first one.
fn select_file<'a>(stored: &'a StackText, name: Option<&str>) -> CliResult<&'a StackFile> {
    let selected = match name {
        Some(name) => stored.files.iter().find(|file| file.name == name),
        None => stored.files.first(),
    };

    selected.ok_or_else(|| {
        let names: Vec<&str> = stored.files.iter().map(|file| file.name.as_str()).collect();
        CliError::Usage(format!("the compose files of this stack are {}", names.join(", ")))
    })
}

/// Lets the user edit a file, and returns its new text.
fn run_editor(path: &Path) -> io::Result<String> {
    let line = env::var("VISUAL").or_else(|_| env::var("EDITOR")).unwrap_or_default();
    let mut words = shlex::split(&line).unwrap_or_default().into_iter();
    let program = words.next().unwrap_or_else(|| DEFAULT_EDITOR.to_owned());

    match Command::new(&program).args(words).arg(path).status() {
        Ok(status) if status.success() => fs::read_to_string(path),
        Ok(status) => Err(io::Error::other(format!("{program} stopped with {status}"))),
        Err(error) => Err(io::Error::other(format!("{program}: {error}; set EDITOR"))),
    }
}
