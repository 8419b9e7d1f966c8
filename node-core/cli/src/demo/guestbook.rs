//! Guest book of the demo, and its client. It is an ordinary web service that appends to a file.
//!
//! The service knows nothing about replication: the file is in its data folder, which Covey copies
//! to other computers. It serves a page at `/` for browsers, and JSON at `/entries` for the demo's
//! commands.

use std::{
    env,
    fs::{self, OpenOptions},
    io::{self, Write as _},
    path::PathBuf,
};

use axum::{
    Json, Router,
    body::Body,
    extract::State,
    response::{Html, IntoResponse as _, Redirect, Response},
    routing::get,
};
use covey_node::control::ListNodes;
use covey_os::task::TaskSet;
use covey_types::agent::DataFolder;
use http_body_util::BodyExt as _;
use hyper::{HeaderMap, Method, Request, StatusCode, header};
use percent_encoding::percent_decode_str;
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;

use super::{cannot, http};
use crate::{CliError, CliResult, client::Client};

/// Name of the agent.
pub(super) const NAME: &str = "guestbook";
/// Maximum length of an entry in characters: a line or two.
const MAX_ENTRY_LEN: usize = 140;
/// Size of the file in bytes at which the book is full: over a thousand ordinary entries.
const MAX_BOOK_LEN: u64 = 256 << 10;

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Book {
    /// Computer on which the guest book runs now.
    pub(super) computer: String,
    /// Entries, the newest first.
    pub(super) entries: Vec<Entry>,
    /// Size of the file. It only grows, so a snapshot of this size has all entries.
    pub(super) size_bytes: u64,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) text: String,
    /// Computer on which the guest book ran when the entry was added.
    pub(super) computer: String,
}

/// File with one entry on each line, as JSON.
#[derive(Clone, Debug)]
struct BookFile {
    path: PathBuf,
    /// Name of the computer on which this process runs.
    computer: String,
}

type HttpResult<T> = Result<T, (StatusCode, String)>;

impl BookFile {
    fn read(&self) -> HttpResult<Book> {
        let text = fs::read_to_string(&self.path).map_err(|error| disk_error(&error))?;
        let entries = text
            .lines()
            .rev()
            .filter_map(|line| serde_json::from_str(line).ok())
            .collect();

        Ok(Book { computer: self.computer.clone(), entries, size_bytes: text.len() as u64 })
    }

    fn sign(&self, text: &str) -> HttpResult<()> {
        let text = text.trim();
        if !(1..=MAX_ENTRY_LEN).contains(&text.chars().count()) {
            let rule = format!("An entry has 1 to {MAX_ENTRY_LEN} characters.");
            return Err((StatusCode::BAD_REQUEST, rule));
        }
        if fs::metadata(&self.path).is_ok_and(|file| file.len() >= MAX_BOOK_LEN) {
            return Err((StatusCode::CONFLICT, "The guest book is full.".to_owned()));
        }

        let entry = Entry { text: text.to_owned(), computer: self.computer.clone() };
        self.append(&format!("{}\n", serde_json::json!(entry)))
            .map_err(|error| disk_error(&error))
    }

    fn append(&self, text: &str) -> io::Result<()> {
        OpenOptions::new()
            .create(true)
            .append(true)
            .open(&self.path)?
            .write_all(text.as_bytes())
    }
}

/// Refuses a post that another website makes from the user's browser. The service must check this
/// itself, because such a site can reach its port directly, without passing Covey's gateway.
fn check_site(headers: &HeaderMap) -> HttpResult<()> {
    let site = headers.get("sec-fetch-site").and_then(|value| value.to_str().ok());
    if matches!(site, Some("cross-site" | "same-site")) {
        return Err((StatusCode::FORBIDDEN, "Sign the guest book on its own page.".to_owned()));
    }
    Ok(())
}

fn disk_error(error: &io::Error) -> (StatusCode, String) {
    (StatusCode::INTERNAL_SERVER_ERROR, format!("The guest book cannot use its file: {error}"))
}

/// Serves the guest book. One of the demo's nodes runs this as an agent.
pub(super) async fn serve(node: &Client) -> CliResult<()> {
    let computers = node.request(&ListNodes {}).await?;
    let this_computer = computers.into_iter().find(|computer| computer.this);
    let file = BookFile {
        path: PathBuf::from(variable(DataFolder::VARIABLE)?).join("entries.jsonl"),
        computer: this_computer.map(|computer| computer.name).unwrap_or_default(),
    };

    // Appending nothing creates the file if it is missing, so that an empty book can be read.
    file.append("").map_err(cannot("create the guest book"))?;

    let routes = Router::new()
        .route("/", get(show_page).post(sign_page))
        .route("/entries", get(list_entries).post(add_entry))
        .with_state(file);

    let address = format!("127.0.0.1:{}", variable("PORT")?);
    let listener = TcpListener::bind(address).await.map_err(cannot("listen"))?;
    axum::serve(listener, routes)
        .await
        .map_err(cannot("serve the guest book"))
}

/// Returns an environment variable that the node sets for its agents.
fn variable(name: &str) -> CliResult<String> {
    env::var(name).map_err(|error| CliError::Usage(format!("{name}: {error}")))
}

async fn show_page(file: State<BookFile>) -> HttpResult<Response> {
    let book = file.read()?;

    // A browser's cache would keep the entries on disk after the demo has ended.
    let headers = [(header::CACHE_CONTROL, "no-store")];
    Ok((headers, Html(page(&book))).into_response())
}

async fn sign_page(
    file: State<BookFile>,
    headers: HeaderMap,
    form: String,
) -> HttpResult<Redirect> {
    check_site(&headers)?;
    file.sign(&form_text(&form))?;
    Ok(Redirect::to("/"))
}

async fn list_entries(file: State<BookFile>) -> HttpResult<Json<Book>> {
    file.read().map(Json)
}

async fn add_entry(
    file: State<BookFile>,
    headers: HeaderMap,
    text: String,
) -> HttpResult<Json<Book>> {
    check_site(&headers)?;
    file.sign(&text)?;
    file.read().map(Json)
}

/// Returns the field `text` of a submitted form.
fn form_text(form: &str) -> String {
    let value = form
        .split('&')
        .find_map(|field| field.strip_prefix("text="))
        .unwrap_or_default();
    percent_decode_str(&value.replace('+', " "))
        .decode_utf8_lossy()
        .into_owned()
}

fn page(book: &Book) -> String {
    let hint = if book.entries.iter().any(|entry| entry.computer != book.computer) {
        "It has moved here with its entries. Go back to the demo for the next step."
    } else {
        "Sign it, go back to the demo and switch {computer} off. \
         Then <a href=\"/\">reload this page</a>."
    };

    // The entries are inserted last, so that a placeholder in their text is not replaced.
    include_str!("guestbook.html")
        .replace("{hint}", hint)
        .replace("{max}", &MAX_ENTRY_LEN.to_string())
        .replace("{computer}", &escape(&book.computer))
        .replace("{entries}", &book.entries.iter().map(list_item).collect::<String>())
}

fn list_item(entry: &Entry) -> String {
    let Entry { text, computer } = entry;
    format!("<li><q>{}</q><small>signed on {}</small></li>", escape(text), escape(computer))
}

/// Escapes text for the content of an HTML element.
fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;")
}

/// Reads the guest book through the node or proxy at `port`, which finds it by its host name.
pub(super) async fn read(port: u16) -> CliResult<Book> {
    let empty_body = "";
    request(port, Method::GET, empty_body).await
}

/// Adds an entry through the node or proxy at `port`.
pub(super) async fn sign(port: u16, text: &str) -> CliResult<Book> {
    request(port, Method::POST, text).await
}

async fn request(port: u16, method: Method, text: &str) -> CliResult<Book> {
    let request = Request::builder()
        .method(method)
        .uri("/entries")
        .header(header::HOST, format!("{NAME}.localhost:{port}"))
        .body(Body::from(text.to_owned()))
        .map_err(CliError::malformed)?;

    let connections = TaskSet::default();
    let response = http::send(port, request, &connections)
        .await
        .map_err(cannot("reach the guest book"))?;
    let (head, body) = response.into_parts();

    let body = body.collect().await.map_err(|_lost| CliError::Lost)?.to_bytes();
    if !head.status.is_success() {
        return Err(CliError::Failed(String::from_utf8_lossy(&body).trim().to_owned()));
    }
    serde_json::from_slice(&body).map_err(CliError::malformed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn post_of_a_foreign_page_is_refused() {
        let is_accepted = |site: &str| {
            let request = Request::builder().header("sec-fetch-site", site).body(()).unwrap();
            check_site(request.headers()).is_ok()
        };

        assert_eq!(
            ["same-origin", "same-site", "cross-site"].map(is_accepted),
            [true, false, false]
        );
        check_site(&HeaderMap::new()).unwrap();
    }

    #[test]
    fn full_book_takes_no_entry() {
        let folder = tempfile::tempdir().unwrap();
        let file = BookFile { path: folder.path().join("entries"), computer: "attic".to_owned() };
        fs::File::create(&file.path)
            .unwrap()
            .set_len(MAX_BOOK_LEN - 1)
            .unwrap();

        file.sign("last").unwrap();

        assert_eq!(file.sign("one more").unwrap_err().0, StatusCode::CONFLICT);
    }

    #[test]
    fn entry_of_a_form_is_shown_as_text_and_an_empty_or_long_one_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let file = BookFile { path: folder.path().join("entries"), computer: "attic".to_owned() };

        file.sign(&form_text("text=%3Cb%3EZo%C3%AB+%26+%7Bmax%7D%2B"))
            .unwrap();
        file.sign(" ").unwrap_err();
        file.sign(&"a".repeat(MAX_ENTRY_LEN + 1)).unwrap_err();

        let book = file.read().unwrap();
        assert_eq!(book.entries.len(), 1);
        assert!(page(&book).contains("<q>&lt;b>Zoë &amp; {max}+</q>"));
    }
}
