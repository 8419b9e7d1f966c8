//! Notices that explain a failed start to a person.

use std::error::Error;

use covey_node::driver::StartError;

use crate::{
    embedded_node::StartFailure,
    window::notice::{Choice, Notice},
};

impl StartFailure {
    /// Notice that is shown in place of the panel.
    pub(crate) fn notice(&self) -> Notice {
        let (title, text) = match self {
            Self::Node(StartError::Locked { .. }) => (
                "Covey is running already",
                "Another Covey uses this data folder, perhaps without a window. Close it and try \
                 again, or start this one with --profile and another name.",
            ),
            Self::Node(StartError::Outdated { .. }) => (
                "Your data is from an older Covey",
                "This version cannot read your data folder, and has changed nothing in it. The \
                 text below says what you can do.",
            ),
            Self::Options(_) => (
                "The settings cannot be used",
                "You can see the file and its mistake below. Correct it and try again.",
            ),
            Self::Node(_) | Self::Endpoint(_) | Self::Thread(_) => (
                "Covey could not start",
                "You can see the cause below. Nothing in the data folder was deleted.",
            ),
        };

        Notice {
            label: "failure",
            title: title.to_owned(),
            text: vec![text.to_owned()],
            detail: chain(self),
            choices: &[Choice::Restart, Choice::Quit],
        }
    }
}

/// Formats an error and its causes, one per line.
pub(crate) fn chain(error: &dyn Error) -> String {
    let mut lines = vec![error.to_string()];
    let mut cause = error.source();
    while let Some(error) = cause {
        lines.push(error.to_string());
        cause = error.source();
    }

    lines.join(":\n")
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;

    #[test]
    fn notice_names_the_cause_of_the_failure() {
        let failure = StartFailure::Thread(io::Error::other("no room"));

        let notice = failure.notice();

        assert_eq!(notice.detail, "no thread could be started for the node:\nno room");
        assert_eq!(notice.choices, [Choice::Restart, Choice::Quit]);
    }
}
