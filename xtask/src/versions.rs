//! Builds of other versions: an earlier commit, and a simulated next version, which is a copy of
//! the tree with typical additions of a release.
//!
//! The stage `versions` runs each of them and the current one in one cluster. That tests whether
//! a cluster keeps working while its computers are upgraded one at a time.

use std::{env, fs, path::PathBuf};

use crate::{
    files, places,
    shell::{Failure, cargo, cmd, io_failure, read, write},
};

/// Last commit whose database has format 13.
const FORMAT_13_COMMIT: &str = "a2fb1409defb0d166642f102ea6ee1418ca9a224";

/// Additions: file, text that occurs once in the file, and replacement.
const ADDITIONS: [(&str, &str, &str); 14] = [
    ("Cargo.toml", "[workspace.package]\nversion = \"", "[workspace.package]\nversion = \"1"),
    // A different name keeps the new program from overwriting the current one.
    (
        "node-core/covey/Cargo.toml",
        "[[bin]]\nname = \"covey\"\n",
        "[[bin]]\nname = \"covey-next\"\n",
    ),
    // New event at each start.
    (
        "node-core/types/src/event.rs",
        "    NodeStarted { version: String },\n",
        "    NodeStarted { version: String },\n    TideTurned { metres: u32 },\n",
    ),
    (
        "node-core/node/src/observe/event_text/event.rs",
        "        EventKind::NodeStarted { version } =>",
        "        EventKind::TideTurned { metres } => format!(\"tide at {metres} m\").into(),
        EventKind::NodeStarted { version } =>",
    ),
    (
        "node-core/node-logic/src/node/machine/start.rs",
        "        self.data.begin(",
        "        self.out.event(EventKind::TideTurned { metres: 7 });
        self.data.begin(",
    ),
    // New field of a specification, shown with the capabilities. Only the last field may be left out.
    (
        "node-core/types/src/agent/spec.rs",
        ", skip_serializing_if = \"std::ops::Not::not\")]\n    \
         #[ts(as = \"Option<bool>\", optional)]\n    pub redacted: bool,\n}",
        ")]\n    pub redacted: bool,\n    #[serde(default)]\n    pub skills: Vec<String>,\n}",
    ),
    (
        "node-core/types/src/agent/spec.rs",
        "            secrets: Vec::new(),\n",
        "            secrets: Vec::new(),\n            skills: Vec::new(),\n",
    ),
    (
        "node-core/node-logic/src/node/queries.rs",
        "capabilities: spec.capabilities.clone(),",
        "capabilities: [&*spec.capabilities, &*spec.skills].concat(),",
    ),
    // New message to each connected peer.
    (
        "node-core/node-logic/src/message.rs",
        "    CopyLag(LagMessage),\n",
        "    CopyLag(LagMessage),\n    Tide(u32),\n",
    ),
    (
        "node-core/node-logic/src/message.rs",
        "Self::Detector(_) | Self::Events(_) =>",
        "Self::Detector(_) | Self::Events(_) | Self::Tide(_) =>",
    ),
    (
        "node-core/node-logic/src/node/machine.rs",
        "            Message::Events(sync) =>",
        "            Message::Tide(_) => {}\n            Message::Events(sync) =>",
    ),
    (
        "node-core/node-logic/src/node/machine.rs",
        "            self.events.on_connected(peer);\n",
        "            self.events.on_connected(peer);
            self.out.effect(Effect::Send { to: peer, message: Message::Tide(7) });\n",
    ),
    // Next format of the stores.
    (
        "node-core/database/src/schema.rs",
        "];\n\n/// Format that this version writes.",
        "\"ALTER TABLE node ADD COLUMN tide INTEGER\"];\n\n/// Format that this version writes.",
    ),
    (
        "node-core/raft/src/disk/store.rs",
        "open_as(path, FORMATS).await",
        "open_as(path, *FORMATS.start()..=*FORMATS.end() + 1).await",
    ),
];

/// Builds the next version, and returns the path of its program.
pub(crate) fn build_next() -> Result<PathBuf, Failure> {
    let root = places::root();
    let target = places::target();
    let copy = target.join("versions");

    for file in files::tracked()? {
        let from = root.join(&file);
        let to = copy.join(&file);
        let is_patched = ADDITIONS.iter().any(|(patched_file, ..)| *patched_file == file);
        let bytes = if is_patched {
            with_additions(&file, read(&from)?)?.into_bytes()
        } else {
            fs::read(&from).map_err(|source| io_failure(&from, source))?
        };

        // Unchanged files keep their time, so they are not compiled again.
        let is_unchanged = fs::read(&to).is_ok_and(|existing| existing == bytes);
        if !is_unchanged {
            let folder = to.parent().unwrap_or(&copy);
            fs::create_dir_all(folder).map_err(|source| io_failure(folder, source))?;
            fs::write(&to, bytes).map_err(|source| io_failure(&to, source))?;
        }
    }

    // `--examples` selects the features that the tests use, so no dependency is compiled again.
    cargo()
        .words("build --workspace --bin covey-next --examples --offline")
        .folder(copy)
        .env("CARGO_TARGET_DIR", &target)
        .env("CARGO_INCREMENTAL", "0")
        .run()?;

    Ok(target.join("debug/covey-next"))
}

/// Builds the last version that kept the state of agents in the database, and returns the path of
/// its program. `COVEY_FORMAT_13` names such a program instead, as for a clone without history.
pub(crate) fn build_format_13() -> Result<PathBuf, Failure> {
    if let Some(program) = env::var_os("COVEY_FORMAT_13") {
        return Ok(program.into());
    }

    let target = places::target();
    let program = target.join("debug/covey-13");
    if program.exists() {
        return Ok(program);
    }

    let copy = files::empty_folder(target.join("format-13"))?;
    let archive = copy.join("tree.tar");
    cmd("git")
        .words("archive --output")
        .arg(&archive)
        .arg(FORMAT_13_COMMIT)
        .run()?;
    cmd("tar").arg("-xf").arg(&archive).arg("-C").arg(&copy).run()?;

    let manifest = copy.join("node-core/covey/Cargo.toml");
    let renamed = "[[bin]]\nname = \"covey-13\"\n";
    write(&manifest, &read(&manifest)?.replace("[[bin]]\nname = \"covey\"\n", renamed))?;

    // Cargo tells crates apart by version and relative path, so this build would replace the
    // libraries of the current tree under their own version.
    let manifest = copy.join("Cargo.toml");
    let version = "[workspace.package]\nversion = \"";
    write(&manifest, &read(&manifest)?.replace(version, &format!("{version}13")))?;

    cargo()
        .words("build --workspace --bin covey-13 --examples")
        .folder(copy)
        .env("CARGO_TARGET_DIR", &target)
        .env("CARGO_INCREMENTAL", "0")
        .run()?;

    Ok(program)
}

/// Applies the additions for `file` to its `text`. Fails if an anchor is missing or ambiguous.
fn with_additions(file: &str, mut text: String) -> Result<String, Failure> {
    for (patched_file, anchor, replacement) in ADDITIONS {
        if patched_file != file {
            continue;
        }

        if text.matches(anchor).count() != 1 {
            let lines = vec![format!("{file} has {anchor:?} not once")];
            return Err(Failure::Findings { check: "additions to the next version", lines });
        }
        text = text.replace(anchor, replacement);
    }

    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_addition_applies_to_the_tree() {
        for (file, ..) in ADDITIONS {
            let text = read(&places::root().join(file)).unwrap();

            assert_ne!(with_additions(file, text.clone()).unwrap(), text);
        }
    }
}
