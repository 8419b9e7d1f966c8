//! Translates a pasted `docker run` line into the matching `covey start` line.
//!
//! The translation is only shown, never run. A line with an option that has no counterpart gets no
//! translation, because the container would behave differently.

use std::ffi::OsString;

use clap::Parser;

/// Options that `docker run` has, and `covey run` lacks.
const CONTAINER_OPTIONS: [&str; 6] = ["-p", "--publish", "-v", "--volume", "--name", "--restart"];

/// The part of `docker run` that `covey start` can express.
#[derive(Debug, Parser)]
struct DockerRun {
    #[arg(long, short)]
    detach: bool,
    #[arg(long)]
    name: Option<String>,
    #[arg(long, short)]
    publish: Vec<String>,
    #[arg(long, short)]
    volume: Vec<String>,
    #[arg(long, short)]
    env: Vec<String>,
    #[arg(long, value_parser = ["always", "unless-stopped", "on-failure", "no"])]
    restart: Option<String>,
    #[arg(required = true, trailing_var_arg = true)]
    image_and_command: Vec<String>,
}

/// Returns a tip if `arguments`, which Covey has refused, were written for `docker run`.
pub(super) fn tip(arguments: &[OsString]) -> Option<String> {
    let words: Vec<&str> = arguments.iter().skip(1).filter_map(|word| word.to_str()).collect();
    let words = without_global_options(&words);
    let verb = *words.first()?;
    let is_for_covey = words.iter().any(|word| *word == "--" || word.starts_with("--image"));
    if !["run", "start"].contains(&verb) || is_for_covey {
        return None;
    }

    match DockerRun::try_parse_from(words) {
        Ok(run) if run.describes_container() => {
            Some(format!("to keep this container running, use: {}", run.start_line()?))
        }
        Ok(run) if run.detach && verb == "run" => Some(format!(
            "for a command, use `covey run -d -- COMMAND`; for a container, use: {}",
            run.start_line()?
        )),
        Err(_) if verb == "run" && words.iter().any(|word| CONTAINER_OPTIONS.contains(word)) => {
            let tip = "`covey start NAME --image IMAGE` runs a container, with -p, -v and -e. For \
                       Docker's other options, write a compose file and run `covey apply`";
            Some(tip.to_owned())
        }
        _ => None,
    }
}

fn without_global_options<'a>(words: &'a [&'a str]) -> &'a [&'a str] {
    match words {
        ["--json", rest @ ..] | ["--data" | "--profile", _, rest @ ..] => {
            without_global_options(rest)
        }
        _ => words,
    }
}

impl DockerRun {
    /// Whether the line has an option that only makes sense for a container, and not for a job.
    fn describes_container(&self) -> bool {
        self.name.is_some()
            || self.restart.is_some()
            || !self.publish.is_empty()
            || !self.volume.is_empty()
    }

    /// Returns the equivalent `covey start` command, quoted for a shell.
    fn start_line(&self) -> Option<String> {
        let (image, command) = self.image_and_command.split_first()?;

        // Without `--name`, the image provides the name: `ghcr.io/acme/wiki:2` becomes `wiki`.
        let repository = image.rsplit('/').next()?.split([':', '@']).next()?;
        let name = self.name.as_deref().unwrap_or(repository).to_lowercase();

        let mut words = vec!["covey", "start", &name, "--image", image];
        for (option, values) in [("-p", &self.publish), ("-v", &self.volume), ("-e", &self.env)] {
            for value in values {
                words.extend([option, value.as_str()]);
            }
        }

        match self.restart.as_deref() {
            Some("on-failure") => words.extend(["--restart", "transient"]),
            Some("no") => words.extend(["--restart", "temporary"]),
            // Covey restarts an agent by default.
            _ => {}
        }
        if !command.is_empty() {
            words.push("--");
            words.extend(command.iter().map(String::as_str));
        }

        shlex::try_join(words).ok()
    }
}
