//! Limits on the arguments and the environment of a program, checked with its specification.
//!
//! Linux refuses to execute a program whose arguments and variables are too long (execve(2)).
//! Without this check, such an agent would be accepted, and then crash at each start.

use std::collections::BTreeMap;

use super::SpecError;
use crate::excerpt::Excerpt;

/// Maximum length of an argument, or of a variable as `NAME=value`, in bytes: Linux allows 128 KiB
/// with the terminating zero.
const MAX_STRING_LEN: usize = (128 << 10) - 1;

/// Maximum size of all arguments and variables, in bytes. Linux allows 2 MiB with the usual stack
/// size; the other half is for secrets, inherited variables and a pointer to each string.
const MAX_TOTAL_LEN: usize = 1 << 20;

/// Checks that a program can be started with these `arguments` and the variables of `env`.
pub(super) fn check<'a>(
    arguments: impl IntoIterator<Item = &'a String>,
    env: &BTreeMap<String, String>,
) -> Result<(), SpecError> {
    let mut total = 0;

    for argument in arguments {
        let size = argument.len();
        if size > MAX_STRING_LEN {
            let what = "an argument of the command".to_owned();
            return Err(SpecError::TooLong { what, size, max: MAX_STRING_LEN });
        }
        total += size;
    }

    for (name, value) in env {
        let size = name.len() + "=".len() + value.len();
        if size > MAX_STRING_LEN {
            let what = format!("the variable {}", Excerpt::new(name).as_str());
            return Err(SpecError::TooLong { what, size, max: MAX_STRING_LEN });
        }
        total += size;
    }

    if total > MAX_TOTAL_LEN {
        let what = "the command with its environment".to_owned();
        return Err(SpecError::TooLong { what, size: total, max: MAX_TOTAL_LEN });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Name,
        agent::{AgentSpec, Program, Project, ProjectService, Runtime},
    };

    #[test]
    fn command_or_environment_that_cannot_be_started_is_refused() {
        let longest_value = MAX_STRING_LEN - "V0=".len();

        for (argument_len, variables, value_len, refusal) in [
            (MAX_STRING_LEN, 1, longest_value, None),
            (MAX_STRING_LEN + 1, 0, 0, Some("an argument of the command has 131072 bytes")),
            (1, 1, longest_value + 1, Some("V0 has 131072 bytes, and the limit is 131071")),
            (1, 8, longest_value, None),
            (1, 9, longest_value, Some("the limit is 1048576")),
        ] {
            let command = vec!["x".repeat(argument_len)];
            let env = (0..variables)
                .map(|n| (format!("V{n}"), "x".repeat(value_len)))
                .collect();

            for runtime in runtimes(command, env) {
                let result = AgentSpec::new(Name::new("a").unwrap(), runtime).check();

                match refusal {
                    Some(text) => assert!(result.unwrap_err().to_string().contains(text), "{text}"),
                    None => result.unwrap(),
                }
            }
        }
    }

    /// Returns a program and a container with this command and environment.
    fn runtimes(command: Vec<String>, env: BTreeMap<String, String>) -> [Runtime; 2] {
        let program = Program { command: command.clone(), env: env.clone(), ..Program::default() };
        let image = "alpine".to_owned();
        let service = ProjectService { image, command, env, ..ProjectService::default() };
        let services = [("a".to_owned(), service)].into();
        [Runtime::Program(program), Runtime::Project(Project { services, ..Project::default() })]
    }
}
