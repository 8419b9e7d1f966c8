//! Real model servers with small real models, and the Python clients of their APIs.
//!
//! The first test installs them below the target folder, which needs `micromamba` and takes some
//! minutes. A change of `install.sh` installs them again.

use std::{
    fs::{self, File},
    io::{self, Read as _, Write as _},
    net::{Ipv4Addr, TcpStream},
    os::unix::process::CommandExt as _,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::Duration,
};

use rustix::process::{Pid, Signal, kill_process_group};
use tempfile::TempDir;

use crate::{Node, eventually, model_endpoint};

const INSTALL_SCRIPT: &str = include_str!("model_servers/install.sh");
/// Time in which a server starts on a busy machine.
const START_TIMEOUT: Duration = Duration::from_secs(120);

/// Installation of Ollama, `llama-server`, two models, and the Python packages `openai`,
/// `anthropic`, `ollama` and `mcp`.
#[derive(Debug)]
pub struct ModelSoftware {
    folder: PathBuf,
}

/// Model server that no node manages; killed on drop. A failed test prints its log.
#[derive(Debug)]
pub struct RealServer {
    process: Option<Child>,
    port: u16,
    folder: TempDir,
}

impl ModelSoftware {
    /// Name of the chat model, which has 135 million parameters and a context of 2,048 tokens.
    pub const CHAT_MODEL: &str = "smol";

    /// Returns the installation, and creates it first if necessary.
    ///
    /// # Panics
    ///
    /// If the installation fails.
    #[must_use]
    pub fn install() -> Self {
        let folder = install().unwrap_or_else(|error| panic!("no model servers: {error}"));
        Self { folder }
    }

    /// Returns the Python interpreter that has the clients.
    #[must_use]
    pub fn python(&self) -> PathBuf {
        self.folder.join("venv/bin/python")
    }

    /// Returns the program `ollama`.
    #[must_use]
    pub fn ollama_program(&self) -> PathBuf {
        self.folder.join("ollama/bin/ollama")
    }

    /// Returns the program `llama-server`.
    #[must_use]
    pub fn llama_program(&self) -> PathBuf {
        self.folder.join("llama/bin/llama-server")
    }

    /// Returns the chat model as a GGUF file of 145 MB, which a test must not change.
    fn gguf(&self) -> PathBuf {
        self.folder.join("smol.gguf")
    }

    /// Starts Ollama with both models at port 11434 of a node's host, and waits until it answers.
    ///
    /// # Panics
    ///
    /// If the server does not start.
    #[must_use]
    pub fn ollama(&self, node: &Node) -> RealServer {
        let folder = self.server_folder();
        let mut copy = Command::new("cp");
        // Hard links cost no space, and Ollama changes no blob in place.
        copy.arg("-al")
            .arg(self.folder.join("store"))
            .arg(folder.path().join("models"));
        assert!(copy.status().is_ok_and(|status| status.success()), "cannot copy the models");

        let mut command = Command::new(self.ollama_program());
        command.arg("serve").env_remove("OLLAMA_HOST");
        command.env("OLLAMA_MODELS", folder.path().join("models"));
        command
            .env("OLLAMA_NO_CLOUD", "1")
            .env("OLLAMA_CONTEXT_LENGTH", "2048");
        RealServer::start(node, command, folder, 11_434, "/api/version")
    }

    /// Starts `llama-server` at port 8080 of a node's host, and waits until it has loaded the chat
    /// model. The server names the model `name`, and gets the further `arguments`.
    ///
    /// # Panics
    ///
    /// If the server does not start.
    #[must_use]
    pub fn llama_server(&self, node: &Node, name: &str, arguments: &[&str]) -> RealServer {
        let mut command = Command::new(self.llama_program());
        command
            .arg("-m")
            .arg(self.gguf())
            .args(["--alias", name, "--port", "8080"]);
        command
            .arg("--chat-template-file")
            .arg(self.folder.join("tools.jinja"));
        command.args(["--jinja", "--no-warmup", "-t", "1", "-c", "2048", "-np", "1"]);
        command.args(arguments);
        RealServer::start(node, command, self.server_folder(), 8_080, "/health")
    }

    /// Creates the home folder of a server, on the file system of the models.
    fn server_folder(&self) -> TempDir {
        let folder = tempfile::Builder::new().prefix("server-").tempdir_in(&self.folder);
        folder.unwrap_or_else(|error| panic!("cannot create the folder of a server: {error}"))
    }
}

impl RealServer {
    fn start(
        node: &Node,
        mut command: Command,
        folder: TempDir,
        port: u16,
        health_path: &str,
    ) -> Self {
        let log = File::create(folder.path().join("log"));
        let log = log.and_then(|log| Ok((log.try_clone()?, log)));
        let (out, errors) = log.unwrap_or_else(|error| panic!("a server has no log: {error}"));
        // Ollama runs each model in a child process, so the whole group is killed.
        command.env("HOME", folder.path()).process_group(0);
        command.stdin(Stdio::null()).stdout(out).stderr(errors);
        let process = node.lan().inside(node.host(), || command.spawn());
        let process = process.unwrap_or_else(|error| panic!("cannot run {command:?}: {error}"));
        let server = Self { process: Some(process), port, folder };
        eventually("the model server answers", START_TIMEOUT, || {
            let response = node.lan().inside(node.host(), || get(port, health_path));
            let response = response.map_err(|error| error.to_string())?;
            if response.split(' ').nth(1) == Some("200") {
                Ok(())
            } else {
                Err(response)
            }
        });
        server
    }

    /// Shares the server as the agent `name` of `node`, which is the node on the server's host.
    ///
    /// # Panics
    ///
    /// If the node refuses the agent.
    pub fn share(&self, node: &Node, name: &str) {
        node.start_agent(model_endpoint(name, node, self.port));
    }

    /// Returns the process group of the server; `None` after [`Self::kill`].
    #[must_use]
    pub fn process_group(&self) -> Option<Pid> {
        self.process.as_ref().map(Pid::from_child)
    }

    /// Returns the log so far.
    #[must_use]
    pub fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("log")).unwrap_or_default()
    }

    /// Kills the server with its child processes.
    pub fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            // The processes may have ended already.
            let _gone = kill_process_group(Pid::from_child(&process), Signal::KILL);
            drop(process.wait());
        }
    }
}

impl Drop for RealServer {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            let log = self.log();
            let lines: Vec<&str> = log.lines().collect();
            let tail = lines.get(lines.len().saturating_sub(30)..).unwrap_or_default();
            eprintln!("--- model server at port {}:\n{}", self.port, tail.join("\n"));
        }
    }
}

/// Installs the software unless the present script has done so, and returns the folder.
fn install() -> io::Result<PathBuf> {
    // The program is `TARGET/PROFILE/covey`.
    let program = crate::executable();
    let target = program.ancestors().nth(2).unwrap_or_else(|| Path::new("."));
    let lock = File::create(target.join("model-servers.lock"))?;
    lock.lock()?;
    let folder = target.join("model-servers");
    let marker = folder.join("installed.sh");
    if fs::read_to_string(&marker).is_ok_and(|script| script == INSTALL_SCRIPT) {
        return Ok(folder);
    }
    if fs::exists(&folder)? {
        fs::remove_dir_all(&folder)?;
    }
    fs::create_dir(&folder)?;
    let mut shell = Command::new("sh");
    let status = shell.args(["-c", INSTALL_SCRIPT]).current_dir(&folder).status()?;
    if !status.success() {
        return Err(io::Error::other(format!("the installation failed: {status}")));
    }
    fs::write(marker, INSTALL_SCRIPT)?;
    Ok(folder)
}

fn get(port: u16, path: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
    stream.set_read_timeout(Some(START_TIMEOUT))?;
    write!(stream, "GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    Ok(response)
}
