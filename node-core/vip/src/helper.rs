//! The program `covey-address-helper`, which runs as root: its command line.
//!
//! `access` decides who may ask, `network` which addresses are safe, and `claim` when one is
//! raised. `server` and `leases` connect these rules to the system calls in `kernel`.
//! `conntrack` lets UDP clients follow an address.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "this is a command line program")]

mod access;
mod arp;
mod claim;
mod conntrack;
mod files;
mod install;
mod kernel;
mod leases;
mod network;
mod probe;
mod quota;
mod server;

use std::{
    env, io,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    process::ExitCode,
};

use rustix::{fs::Mode, process};

use self::access::AllowList;
use crate::{
    protocol::{CONFIG, FOLDER},
    users,
};

const USAGE: &str = "\
Lets Covey hold extra IP addresses on this computer. Run it with sudo.

  covey-address-helper allow IP... --user USER   allow addresses, and start the service
  covey-address-helper deny IP...                take addresses off the list
  covey-address-helper uninstall                 remove the list and the service
  covey-address-helper serve [--folder DIR]      run the service, for systems without systemd

In place of an IP, `any` stands for every private address.
With --config FILE, the list is in that file, and the service is left as it is.";

#[derive(Debug, Default)]
struct Arguments {
    command: String,
    addresses: Vec<Ipv4Addr>,
    /// `true` if the addresses include the word `any`.
    any: bool,
    user: Option<String>,
    config: Option<PathBuf>,
    folder: Option<PathBuf>,
}

/// Runs `covey-address-helper`, and returns its exit code.
pub fn helper_main() -> ExitCode {
    if env::args().any(|word| word == "--help" || word == "-h") {
        println!("{USAGE}");
        return ExitCode::SUCCESS;
    }

    match parse(env::args().skip(1)).and_then(|arguments| run(&arguments)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn parse(mut words: impl Iterator<Item = String>) -> io::Result<Arguments> {
    let command = words.next().ok_or_else(|| usage("a command is missing"))?;
    let mut arguments = Arguments { command, ..Arguments::default() };

    while let Some(word) = words.next() {
        let mut value = || words.next().ok_or_else(|| usage(&format!("{word} needs a value")));
        match (word.as_str(), word.parse()) {
            ("--user", _) => arguments.user = Some(value()?),
            ("--config", _) => arguments.config = Some(value()?.into()),
            ("--folder", _) => arguments.folder = Some(value()?.into()),
            ("any", _) => arguments.any = true,
            (_, Ok(ip)) => arguments.addresses.push(ip),
            _ => return Err(usage(&format!("{word} is not an address such as 192.168.1.5"))),
        }
    }

    Ok(arguments)
}

fn usage(fault: &str) -> io::Error {
    io::Error::other(format!("{fault}\n\n{USAGE}"))
}

fn run(arguments: &Arguments) -> io::Result<()> {
    if !process::getuid().is_root() {
        return Err(io::Error::other("only root may do this: run the command with sudo"));
    }
    process::umask(Mode::WGRP | Mode::WOTH);

    let Arguments { command, addresses, any, user, config, folder } = arguments;
    let manages_service = config.is_none();
    let config = config.as_deref().unwrap_or(Path::new(CONFIG));
    files::check_parents(config)?;

    let has_addresses = *any || !addresses.is_empty();
    match (command.as_str(), has_addresses, user, folder.as_deref()) {
        ("allow", true, Some(user), None) => {
            allow(config, arguments, user)?;
            if manages_service { install::install() } else { Ok(()) }
        }
        ("deny", true, None, None) => deny(config, arguments),
        ("uninstall", false, None, None) => {
            files::remove(config)?;
            if manages_service { install::uninstall() } else { Ok(()) }
        }
        ("serve", false, None, folder) => {
            server::serve(config, folder.unwrap_or(Path::new(FOLDER)))
        }
        _ => Err(usage("the command or its arguments are wrong")),
    }
}

fn allow(config: &Path, arguments: &Arguments, user: &str) -> io::Result<()> {
    let Some(uid) = users::id_of(user) else {
        return Err(io::Error::other(format!(
            "there is no local user {user}: give the name or id of the user who runs Covey"
        )));
    };

    let mut list: AllowList = files::read(config)?;
    let former_user = list.uid.filter(|former| *former != uid);
    list.allow(uid, &arguments.addresses)?;
    list.any |= arguments.any;
    files::write_json(config, &list)?;

    if let Some(former) = former_user {
        println!("The user {} may no longer hold any address.", users::name_of(former));
        println!("If you started `covey-address-helper serve` yourself, restart it.");
    }
    for ip in &list.addresses {
        println!("The user {user} may hold {ip}.");
    }
    if list.any {
        println!("The user {user} may hold any private address.");
    }
    Ok(())
}

fn deny(config: &Path, arguments: &Arguments) -> io::Result<()> {
    let addresses = &arguments.addresses;
    let mut list: AllowList = files::read(config)?;
    list.any &= !arguments.any;

    if list.any {
        return Err(io::Error::other(
            "Covey may hold any private address here: run `deny any`, and then allow those that \
             you want to keep",
        ));
    }
    if let Some(ip) = addresses.iter().find(|ip| !list.addresses.contains(ip)) {
        return Err(io::Error::other(format!("{ip} is not on the list in {}", config.display())));
    }

    list.addresses.retain(|ip| !addresses.contains(ip));
    files::write_json(config, &list)
}
