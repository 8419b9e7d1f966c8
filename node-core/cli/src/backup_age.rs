//! Formats the age of the last verified backup, for `covey backup`, `status`, `show` and `data`.

use covey_types::{
    Name, Wall,
    backup::{AgentBackupView, BackupView},
};

use crate::text;

/// Lists what the backup of an agent lacks.
pub(crate) fn agent_notes(agent: &AgentBackupView) -> Vec<String> {
    let mut notes = Vec::new();
    if !agent.left_out.is_empty() {
        notes.push(format!("without {}", agent.left_out.join(", ")));
    }
    notes.extend(agent.error.clone());
    notes
}

pub(crate) fn age(taken: Option<Wall>, now: Wall) -> String {
    match taken {
        Some(time) => format!("{} old", text::ago(now, time)),
        None => "none".to_owned(),
    }
}

/// Formats the age of an agent's last verified backup for a table.
pub(crate) fn agent_age(view: &BackupView, name: &Name, now: Wall) -> String {
    let agent = view.agents.iter().find(|agent| agent.name == *name);
    age(agent.and_then(|agent| agent.taken), now)
}

/// Formats the line of `covey show` about an agent's backup.
pub(crate) fn agent_line(backup: &AgentBackupView, now: Wall) -> String {
    let mut parts = vec![format!("Backup of {}: {}", backup.name, age(backup.taken, now))];
    parts.extend(agent_notes(backup));
    parts.join("; ")
}

/// Formats the line of `covey status`. Its age is that of the oldest part of the backup.
pub(crate) fn status_line(view: &BackupView, now: Wall) -> String {
    if view.repository.is_none() {
        return "backup    off; turn it on with `covey backup setup FOLDER`".to_owned();
    }

    // `None` is less than any time, so one agent without a backup makes the whole incomplete.
    let oldest = view
        .agents
        .iter()
        .map(|agent| agent.taken)
        .fold(view.last_complete, Ord::min);
    if oldest.is_none() {
        return "backup    not complete yet; see `covey backup`".to_owned();
    }

    let remark = if !view.is_healthy {
        ", needs attention; see `covey backup`"
    } else if view.agents.iter().any(|agent| !agent.left_out.is_empty()) {
        ", without some files; see `covey backup`"
    } else {
        ""
    };
    format!("backup    {}{remark}", age(oldest, now))
}
