//! Transport for programs that are not agents: the HTTP API of the node on this computer.
//!
//! The API listens only on the loopback interface, so plain HTTP/1.0 suffices.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use serde::Deserialize;
use serde_json::Value;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};

use crate::{
    BoxFuture,
    client::{Client, Origin, Transport},
    connection::check_size,
    error::{Error, Result},
};

/// The node ends each request by its own deadline. Our timeout only guards against a frozen node.
const LONGEST_CALL: Duration = Duration::from_mins(10);
const TIMEOUT_MARGIN: Duration = Duration::from_secs(30);
/// Profiles of the system service that the Linux packages install.
const SERVICE_PROFILES: &str = "/var/lib/covey/.local/share/covey";

impl Client {
    /// Returns a client of the Covey on this computer. Like the command line, it follows
    /// `COVEY_HOME` and `COVEY_PROFILE`. Without them, a program that Covey has started gets its
    /// own, limited rights.
    ///
    /// # Errors
    ///
    /// `not_connected` if Covey does not run, or if such a program has dropped its token.
    pub fn connect() -> Result<Self> {
        HttpApi::from_env(path_from_env)?.into_client()
    }

    /// Returns a client of the Covey with this data folder, with the rights of its user.
    ///
    /// # Errors
    ///
    /// `not_connected` if Covey does not run.
    pub fn connect_to(data_folder: impl Into<PathBuf>) -> Result<Self> {
        HttpApi::of_user(&data_folder.into()).into_client()
    }
}

struct HttpApi {
    /// File with the node's URL, and with the user's token unless there is a `program_token`.
    file: PathBuf,
    /// Token of a job or a web service that Covey runs, which has fewer rights than the user's.
    program_token: Option<String>,
}

impl Transport for HttpApi {
    fn request<'a>(
        &'a self,
        command: &'a str,
        params: Value,
        _origin: &'a Origin,
    ) -> BoxFuture<'a, Result<Value>> {
        Box::pin(self.post(command, params))
    }
}

impl HttpApi {
    fn of_user(folder: &Path) -> Self {
        Self { file: folder.join("control.json"), program_token: None }
    }

    /// Chooses the node and the token by the environment, whose values `variable` returns.
    fn from_env(variable: impl Fn(&str) -> Option<PathBuf>) -> Result<Self> {
        let not_connected = |message: &str| Error::with_code("not_connected", message);
        let folder = || {
            data_folder(&variable).ok_or_else(|| not_connected("cannot find Covey: set COVEY_HOME"))
        };
        let token = variable("COVEY_ACCESS_TOKEN").map(|token| token.display().to_string());
        let is_node_stated = variable("COVEY_HOME").or_else(|| variable("COVEY_PROFILE")).is_some();

        match (variable("COVEY_ADDRESS_FILE"), token) {
            (None, None) => Ok(Self::of_user(&folder()?)),
            // Covey states no node, so the author of the program has chosen to act as the user.
            (Some(_), _) if is_node_stated => Ok(Self::of_user(&folder()?)),
            (Some(_), None) => Err(not_connected(
                "an agent or job acts only with its own COVEY_ACCESS_TOKEN; to act as the user \
                 who runs Covey, name Covey's data folder with `Client::connect_to`",
            )),
            (Some(file), program_token) => Ok(Self { file, program_token }),
            (None, program_token) => {
                Ok(Self { file: folder()?.join("public/address"), program_token })
            }
        }
    }

    fn into_client(self) -> Result<Client> {
        self.endpoint().map_err(|error| self.not_running(&error))?;
        Ok(Client::new(Arc::new(self)))
    }

    fn endpoint(&self) -> io::Result<Endpoint> {
        if let Some(token) = self.program_token.clone() {
            let url = fs::read_to_string(&self.file)?;
            return Ok(Endpoint { url, token });
        }

        Ok(serde_json::from_slice(&fs::read(&self.file)?)?)
    }

    async fn post(&self, command: &str, params: Value) -> Result<Value> {
        let body = params.to_string();
        check_size(&body)?;
        if !command.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(Error::with_code(
                "unknown_command",
                format!("{command:?} is not a command"),
            ));
        }

        // The address and the token may change when the node restarts.
        let Endpoint { url, token } = self.endpoint().map_err(|error| self.not_running(&error))?;
        let host = url.trim_start_matches("http://");
        let stream = TcpStream::connect(host)
            .await
            .map_err(|error| self.not_running(&error))?;

        let request = format!(
            "POST /api/command/{command} HTTP/1.0\r\nHost: {host}\r\n\
             Authorization: Bearer {token}\r\nContent-Type: application/json\r\n\
             Content-Length: {}\r\n\r\n{body}",
            body.len()
        );

        let wait_ms = params
            .get("wait_ms")
            .or(params.get("timeout_ms"))
            .and_then(Value::as_u64);
        let limit = wait_ms.map_or(LONGEST_CALL, Duration::from_millis) + TIMEOUT_MARGIN;
        let response = timeout(limit, exchange(stream, &request)).await;
        response
            .unwrap_or_else(|elapsed| Err(elapsed.into()))
            .map_err(|error| {
                Error::with_code("interrupted", format!("Covey did not answer {command}: {error}"))
            })?
    }

    fn not_running(&self, error: &io::Error) -> Error {
        let folder = self.file.parent().unwrap_or(&self.file).display();
        let message =
            format!("cannot reach Covey in {folder}: {error}; start it, or set COVEY_HOME");
        Error::with_code("not_connected", message)
    }
}

/// Sends a request, and returns the result of the command. The response ends with the connection.
async fn exchange(mut stream: TcpStream, request: &str) -> io::Result<Result<Value>> {
    stream.write_all(request.as_bytes()).await?;
    let mut response = String::new();
    stream.read_to_string(&mut response).await?;

    let (head, body) = response.split_once("\r\n\r\n").ok_or(io::ErrorKind::UnexpectedEof)?;
    let body = serde_json::from_str(body)?;
    match head.split(' ').nth(1) {
        Some("200") => Ok(Ok(body)),
        _ => Ok(Err(Error::from_api(&body))),
    }
}

#[derive(Deserialize)]
struct Endpoint {
    url: String,
    token: String,
}

fn data_folder(variable: impl Fn(&str) -> Option<PathBuf>) -> Option<PathBuf> {
    if let Some(folder) = variable("COVEY_HOME") {
        return Some(folder);
    }

    let profiles = if cfg!(windows) {
        variable("LOCALAPPDATA")?.join("Covey")
    } else if cfg!(target_os = "macos") {
        variable("HOME")?.join("Library/Application Support/Covey")
    } else if let Some(data_home) = variable("XDG_DATA_HOME") {
        data_home.join("covey")
    } else {
        variable("HOME")?.join(".local/share/covey")
    };

    let profile = variable("COVEY_PROFILE").unwrap_or_else(|| "default".into());
    let (own, service) = (profiles.join(&profile), Path::new(SERVICE_PROFILES).join(&profile));
    let uses_service = !own.join("control.json").exists() && service.exists();
    Some(if uses_service { service } else { own })
}

fn path_from_env(name: &str) -> Option<PathBuf> {
    env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn program_reads_the_token_of_the_user_only_if_it_names_the_folder() {
        let file_with = |variables: &[(&str, &str)]| {
            let variable = |name: &str| {
                let found = variables.iter().chain(&[("HOME", "/ada")]).find(|it| it.0 == name);
                found.map(|(_, value)| PathBuf::from(value))
            };
            HttpApi::from_env(variable).ok().map(|api| api.file)
        };
        let address = ("COVEY_ADDRESS_FILE", "/address");
        let token = ("COVEY_ACCESS_TOKEN", "07");
        let home = ("COVEY_HOME", "/covey");

        assert_eq!(file_with(&[address, token]), Some("/address".into()));
        assert_eq!(file_with(&[address]), None);
        assert_eq!(file_with(&[token, home]), Some("/covey/public/address".into()));
        assert_eq!(file_with(&[address, token, home]), Some("/covey/control.json".into()));
    }
}
