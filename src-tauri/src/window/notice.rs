//! Notices: small windows with one message and buttons for the possible actions.
//!
//! The pages have no script, so notices work even when the panel does not. The buttons are links,
//! which this module intercepts and executes.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use tauri::{
    AppHandle, Manager as _, Url, WebviewUrl, WebviewWindowBuilder,
    http::{Request, Response, header},
};

use crate::{
    arguments::Arguments,
    node_process,
    window::{self, closing},
};

/// URI scheme of the pages.
pub(crate) const SCHEME: &str = "notice";

/// A message with its possible actions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Notice {
    /// Label of the window: a notice replaces the previous notice with the same label.
    pub(crate) label: &'static str,
    pub(crate) title: String,
    /// Explanation, in paragraphs.
    pub(crate) text: Vec<String>,
    /// Details for a bug report; may be empty.
    pub(crate) detail: String,
    /// Possible actions, the recommended first.
    pub(crate) choices: &'static [Choice],
}

/// An action that a notice offers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Choice {
    /// Close the notice.
    Understood,
    /// Close the notice and show the panel.
    Stay,
    /// Stop the node and end the app.
    Quit,
    /// Restart the app.
    Restart,
    /// Give the node a new identity, and restart the app.
    Separate,
    /// Open the panel of a node that is not the app's, and end the app.
    Browser,
}

impl Choice {
    const ALL: [Self; 6] =
        [Self::Understood, Self::Stay, Self::Quit, Self::Restart, Self::Separate, Self::Browser];

    /// Returns the name of the choice in the link of its button.
    fn word(self) -> &'static str {
        match self {
            Self::Understood => "understood",
            Self::Stay => "stay",
            Self::Quit => "quit",
            Self::Restart => "restart",
            Self::Separate => "separate",
            Self::Browser => "browser",
        }
    }

    fn caption(self) -> &'static str {
        match self {
            Self::Understood => "Understood",
            Self::Stay => "Keep it running",
            Self::Quit => "Quit Covey",
            Self::Restart => "Try again",
            Self::Separate => "Make this a new computer",
            Self::Browser => "Open it in the browser",
        }
    }
}

/// Open notices by label.
#[derive(Debug, Default)]
pub(crate) struct Notices(Mutex<BTreeMap<&'static str, Notice>>);

impl Notices {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<&'static str, Notice>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Shows `notice` in a separate window.
pub(crate) fn show(app: &AppHandle, notice: &Notice) {
    let label = notice.label;
    app.state::<Notices>().lock().insert(label, notice.clone());

    if let Some(notice_window) = app.get_webview_window(label) {
        // The window stays open even if it cannot get the focus.
        let _ = notice_window.set_focus();
        return;
    }

    if let Err(error) = build(app, notice) {
        tracing::warn!(%error, title = notice.title, "notice could not be shown");
    }
}

/// Creates the window of a notice, which loads its page from `serve_page`.
fn build(app: &AppHandle, notice: &Notice) -> tauri::Result<()> {
    let label = notice.label;
    let address =
        Url::parse(&format!("{SCHEME}://localhost/{label}")).map_err(tauri::Error::InvalidUrl)?;

    let handle = app.clone();
    WebviewWindowBuilder::new(app, label, WebviewUrl::CustomProtocol(address))
        .title(format!("Covey: {}", notice.title))
        .inner_size(560.0, 380.0)
        .resizable(true)
        .on_navigation(move |url| {
            let Some(choice) = choice_from_url(url) else {
                return is_notice(url);
            };

            // The link of a button is executed instead of loaded.
            apply_choice(&handle, label, choice);
            false
        })
        .build()
        .map(drop)
}

fn is_notice(url: &Url) -> bool {
    url.scheme() == SCHEME || url.host_str() == Some("notice.localhost")
}

/// Parses the choice from the URL of a button.
fn choice_from_url(url: &Url) -> Option<Choice> {
    if !is_notice(url) {
        return None;
    }

    let word = url.path().strip_prefix("/choose/")?;
    Choice::ALL.into_iter().find(|choice| choice.word() == word)
}

/// Closes the notice `label`, and does what the user has chosen.
fn apply_choice(app: &AppHandle, label: &str, choice: Choice) {
    if let Some(notice) = app.get_webview_window(label) {
        // The choice takes effect even if the window fails to close.
        let _ = notice.destroy();
    }

    match choice {
        Choice::Understood => {}
        Choice::Stay => window::show(app),
        Choice::Quit => closing::quit(app),
        Choice::Restart => app.request_restart(),
        Choice::Separate => closing::restart_with_new_identity(app),
        Choice::Browser => {
            node_process::open_in_browser(&app.state::<Arguments>().profile);
            closing::quit(app);
        }
    }
}

/// Serves the page of a notice.
pub(crate) fn serve_page(app: &AppHandle, request: &Request<Vec<u8>>) -> Response<Vec<u8>> {
    let state = app.state::<Notices>();
    let open_notices = state.lock();
    let label = request.uri().path().trim_start_matches('/');
    let html = open_notices.get(label).map(page).unwrap_or_default();

    let mut response = Response::new(html.into_bytes());

    let headers = response.headers_mut();
    headers
        .insert(header::CONTENT_TYPE, header::HeaderValue::from_static("text/html; charset=utf-8"));
    let policy = header::HeaderValue::from_static("default-src 'none'; style-src 'unsafe-inline'");
    headers.insert(header::CONTENT_SECURITY_POLICY, policy);

    response
}

const STYLE: &str = "
:root { color-scheme: light dark; font: 15px/1.5 system-ui, sans-serif }
body { margin: 0; padding: 28px 32px; background: light-dark(#fff, #101419);
  color: light-dark(#171b21, #e6eaf0) }
h1 { font-size: 20px; margin: 0 0 12px }
p { margin: 0 0 12px }
pre { white-space: pre-wrap; overflow-wrap: anywhere; padding: 10px 12px; border-radius: 6px;
  background: light-dark(#f4f6f8, #181e25); font-size: 13px }
nav { display: flex; gap: 12px; margin-top: 20px }
a { padding: 8px 16px; border-radius: 6px; text-decoration: none; color: inherit;
  border: 1px solid light-dark(#7b8591, #7f8a97) }
a:first-child { background: #0a66c2; border-color: #0a66c2; color: #fff }
a:focus-visible { outline: 3px solid light-dark(#0a66c2, #6cc5ff); outline-offset: 2px }
";

/// Renders a notice as an HTML page.
fn page(notice: &Notice) -> String {
    let title = escaped(&notice.title);

    let mut paragraphs = String::new();
    for paragraph in &notice.text {
        paragraphs.push_str(&format!("<p>{}</p>", escaped(paragraph)));
    }

    let detail = match notice.detail.as_str() {
        "" => String::new(),
        detail => format!("<pre>{}</pre>", escaped(detail)),
    };

    let mut buttons = String::new();
    for choice in notice.choices {
        let word = choice.word();
        let caption = choice.caption();
        buttons.push_str(&format!("<a role=\"button\" href=\"/choose/{word}\">{caption}</a>"));
    }

    format!(
        "<!doctype html><html lang=\"en\"><head><meta charset=\"utf-8\"><title>{title}</title>\
         <style>{STYLE}</style></head><body><main><h1>{title}</h1>{paragraphs}{detail}\
         <nav>{buttons}</nav></main></body></html>"
    )
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_shows_text_as_text() {
        let notice = Notice {
            label: "failure",
            title: "<b>".to_owned(),
            text: vec!["a & b".to_owned()],
            detail: String::new(),
            choices: &[Choice::Restart, Choice::Quit],
        };

        let page = page(&notice);

        assert!(page.contains("<h1>&lt;b&gt;</h1><p>a &amp; b</p><nav>"), "{page}");
        assert!(page.contains("href=\"/choose/restart\">Try again<"), "{page}");
    }

    #[test]
    fn button_is_known_by_its_address_and_only_on_a_notice() {
        let choice = |text: &str| choice_from_url(&text.parse().unwrap());

        assert_eq!(choice("notice://localhost/choose/quit"), Some(Choice::Quit));
        assert_eq!(choice("http://notice.localhost/choose/stay"), Some(Choice::Stay));
        assert_eq!(choice("notice://localhost/choose/separate"), Some(Choice::Separate));
        assert_eq!(choice("notice://localhost/failure"), None);
        assert_eq!(choice("https://example.org/choose/quit"), None);
    }
}
