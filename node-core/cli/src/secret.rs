//! Implements `covey secret`.
//!
//! A secret is a value, such as a password, that only the programs of agents see. Its *audience* is
//! the set of members that may read it. The value is never an argument, which keeps it out of the
//! shell's history.

use std::io::{self, IsTerminal as _};

use covey_node::control::{ListSecrets, RemoveSecret, RevertSecret, SetSecret, ShareSecret};
use covey_node_logic::secrets::SecretView;
use covey_os::clock;
use covey_types::{Wall, audience::Audience, secret::SecretValue};

use super::{
    CliError, CliResult,
    args::SecretVerb,
    client::Client,
    find_node, node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

pub(super) async fn run(client: &Client, out: &Out, verb: SecretVerb) -> CliResult<()> {
    match verb {
        SecretVerb::Set { name, readers } => {
            let audience = find_node::audience(client, &readers).await?;
            let value = read_value(out, &format!("the value of {name}")).await?;
            client
                .request(&SetSecret { name: name.clone(), value, audience })
                .await?;
            out.done(&format!("set {name}; agents get the value at their next start"));
        }
        SecretVerb::Share { name, readers, admins } => {
            let audience = match find_node::audience(client, &readers).await? {
                Some(chosen) if !admins => chosen,
                _ => Audience::Admins,
            };
            client.request(&ShareSecret { name: name.clone(), audience }).await?;
            out.done(&format!(
                "changed the readers of {name}; change its value if one was removed"
            ));
        }
        SecretVerb::Revert { name } => {
            client.request(&RevertSecret { name: name.clone() }).await?;
            out.done(&format!("reverted {name}; agents get the value at their next start"));
        }
        SecretVerb::Ls => {
            let secrets = client.request(&ListSecrets {}).await?;
            let names = node::names_for(client, out).await?;
            out.result(&secrets, || secret_table(&secrets, &names, clock::wall()));
        }
        SecretVerb::Rm { name } => {
            client.request(&RemoveSecret { name: name.clone() }).await?;
            out.done(&format!("removed {name}"));
        }
    }

    Ok(())
}

fn secret_table(secrets: &[SecretView], names: &NodeNameTable, now: Wall) -> String {
    if secrets.is_empty() {
        return "No secrets yet. Set one: covey secret set API_TOKEN".to_owned();
    }

    let rows: Vec<_> = secrets.iter().map(|secret| secret_row(secret, names, now)).collect();
    table(&["NAME", ">SET", "OWNER", "READERS", "NOTE"], &rows)
}

fn secret_row(secret: &SecretView, names: &NodeNameTable, now: Wall) -> Vec<String> {
    let readers: Vec<String> = secret.readers.iter().map(|node| names.of(*node)).collect();
    let audience = match secret.audience {
        Audience::Admins => format!("admins: {}", readers.join(", ")),
        Audience::Only(_) => readers.join(", "),
    };
    let note = match secret.exposed_to.as_slice() {
        [] => "-".to_owned(),
        former_readers => format!("rotate: {} could read it", former_readers.join(", ")),
    };

    vec![secret.name.to_string(), text::ago(now, secret.at), names.of(secret.owner), audience, note]
}

/// Reads the value of a secret from the terminal, without echo, or from a pipe or file. Trailing
/// newlines are removed, as by `$(…)` in a shell. `subject` names the value in the prompt.
pub(super) async fn read_value(out: &Out, subject: &str) -> CliResult<SecretValue> {
    let input = if io::stdin().is_terminal() {
        out.note(&format!("type {subject}, which is not shown, and press Enter:"));
        read_hidden().await
    } else {
        io::read_to_string(io::stdin())
    };
    let text = input.map_err(|source| CliError::Io { what: "read the value", source })?;

    let value = text.trim_end_matches(['\r', '\n']).to_owned();
    SecretValue::new(value).map_err(|error| CliError::Usage(error.to_string()))
}

/// Reads a line from the terminal without echo. The echo is restored at the end, also after Ctrl-C.
async fn read_hidden() -> io::Result<String> {
    use tokio::sync::oneshot;

    let restore_echo = hide_input()?;

    // Use a detached thread: a blocking task of the runtime would delay the exit after Ctrl-C until
    // the user enters a line.
    let (sender, receiver) = oneshot::channel();
    let spawned = std::thread::Builder::new().spawn(move || {
        let mut line = String::new();
        let result = io::stdin().read_line(&mut line).map(|_| line);
        // After Ctrl-C, nothing waits for the line any more.
        let _ = sender.send(result);
    });
    if let Err(error) = spawned {
        restore_echo()?;
        return Err(error);
    }

    let line = tokio::select! {
        line = receiver => line.map_err(io::Error::other).flatten(),
        _ = tokio::signal::ctrl_c() => Err(io::ErrorKind::Interrupted.into()),
    };
    restore_echo()?;
    line
}

/// Turns the echo of the terminal off, and returns the function that restores it.
#[cfg(unix)]
fn hide_input() -> io::Result<impl FnOnce() -> io::Result<()>> {
    use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};

    let original_mode = tcgetattr(io::stdin())?;
    let mut no_echo_mode = original_mode.clone();
    no_echo_mode.local_modes.remove(LocalModes::ECHO);
    tcsetattr(io::stdin(), OptionalActions::Flush, &no_echo_mode)?;

    Ok(move || Ok(tcsetattr(io::stdin(), OptionalActions::Flush, &original_mode)?))
}

/// Turns the echo of the console off, and returns the function that restores it.
#[cfg(windows)]
fn hide_input() -> io::Result<impl FnOnce() -> io::Result<()>> {
    use winsafe::{HSTD, co};

    // The handle is leaked, because dropping its guard would close standard input.
    let console = HSTD::GetStdHandle(co::STD_HANDLE::INPUT)
        .map_err(io::Error::other)?
        .leak();
    let mode = console.GetConsoleMode().map_err(io::Error::other)?;
    console
        .SetConsoleMode(mode & !co::CONSOLE::ENABLE_ECHO_INPUT)
        .map_err(io::Error::other)?;
    Ok(move || console.SetConsoleMode(mode).map_err(io::Error::other))
}
