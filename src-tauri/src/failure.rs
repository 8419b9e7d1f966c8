//! Notices that explain a failed start to a person.

use covey_api::pipe::{FailureKind, StartFailure};

use crate::window::notice::{Choice, Notice};

/// Returns the notice that is shown in place of the panel.
pub(crate) fn notice(failure: StartFailure) -> Notice {
    let (title, text) = match failure.kind {
        FailureKind::Locked => (
            "Covey is running already",
            "Another Covey uses this data folder, probably the one that starts with the computer. \
             It has no window, but you can use all of it in your browser.",
        ),
        FailureKind::Outdated => (
            "Your data is from an older Covey",
            "This version cannot read your data folder, and has changed nothing in it. The \
             text below says what you can do.",
        ),
        FailureKind::Settings => (
            "The settings cannot be used",
            "You can see the file and its mistake below. Correct it and try again.",
        ),
        FailureKind::Other => (
            "Covey could not start",
            "You can see the cause below. Nothing in the data folder was deleted.",
        ),
    };

    let choices: &[Choice] = match failure.kind {
        FailureKind::Locked => &[Choice::Browser, Choice::Restart],
        _ => &[Choice::Restart, Choice::Quit],
    };

    Notice {
        label: "failure",
        title: title.to_owned(),
        text: vec![text.to_owned()],
        detail: failure.detail,
        choices,
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;

    #[derive(Debug, thiserror::Error)]
    #[error("the data folder cannot be used")]
    struct FolderError(#[source] io::Error);

    #[test]
    fn notice_names_the_cause_of_the_failure() {
        let error = FolderError(io::Error::other("no room"));

        let notice = notice(StartFailure::new(FailureKind::Other, &error));

        assert_eq!(notice.detail, format!("{error}:\nno room"));
        assert_eq!(notice.choices, [Choice::Restart, Choice::Quit]);
    }
}
