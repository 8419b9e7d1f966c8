//! The file `README.txt`, for a person who has restored a snapshot with restic alone.

use std::collections::BTreeMap;

use covey_types::agent::Runtime;

use crate::manifest::{AgentManifest, ClusterManifest};

const INTRODUCTION: &str = "\
To bring it back into Covey, choose \"Restore from a backup\" there.
To use it without Covey, run restic as root, so that the files get their owners.
Keep this folder private: covey.json and other files contain your passwords.";

const STACK: &str = "\
To try the stack, run this here:

  sudo docker compose up

It uses the files in this folder, and gets its own containers and networks.
Writable mounts that aren't in the backup are empty. If the original still runs
on this computer, change the ports and fixed subnets in compose.yaml first.
The copy can still reach your network, your devices, and Docker if it mounts the
socket. When you're done, run `sudo docker compose down`.

If the original is gone, bring back any mounts that aren't in the backup. Then
run this, to get the original container names, networks and labels too:

  sudo docker compose -f compose.replace.yaml up -d";

const ORIGINALS: &str = "\
Your own compose files are in original/. Don't start them beside the original
stack, because they use its names, volumes and absolute paths.";

const GENERATED: &str = "\
To see the ports, run `sudo docker compose ps`. Covey wrote both compose files
from the settings in covey.json, without logging, links and some limits.";

const CLUSTER: &str = "\
covey.json has your settings, schedules and secrets, and the list of your agents.
The files of each agent are in a snapshot of their own:

  restic restore latest --tag NAME --target FOLDER";

pub(super) fn of_cluster(manifest: &ClusterManifest) -> String {
    let title = "This is a backup of the settings of a Covey cluster.";
    let mut paragraphs = Vec::from([title, INTRODUCTION, CLUSTER].map(str::to_owned));
    paragraphs.extend(list("THIS BACKUP IS INCOMPLETE:", &manifest.gaps));
    paragraphs.extend(list("Left out:", &manifest.left_out));
    paragraphs.join("\n\n") + "\n"
}

/// Returns the text for an agent. `paths` are the paths of its mounts, by their source.
pub(super) fn of_agent(manifest: &AgentManifest, paths: &BTreeMap<String, String>) -> String {
    let title = format!("This is Covey's backup of {}.", manifest.name);
    let mut paragraphs = vec![title, INTRODUCTION.to_owned()];
    paragraphs.extend(list("THIS BACKUP IS INCOMPLETE:", &manifest.gaps));

    let loads: Vec<String> = manifest
        .images
        .iter()
        .map(|(path, image)| {
            let load = format!("sudo docker load -i {path}");
            if image.id.is_some() {
                return load;
            }
            format!("sudo docker tag $({load} | sed 's/.* //') {}", image.name)
        })
        .collect();
    let heading = "On a new computer, first load the images that you built. The backup doesn't \
                   have the files that they were built from:";
    paragraphs.extend(list(heading, &loads));

    paragraphs.push(match &manifest.agent.spec.runtime {
        Runtime::Program(program) => format!(
            "The program's data is in data/, and the files that you sent are in program/.\n\
             Its variables are in covey.json. Its command was:\n\n  {}",
            program.command.join(" ")
        ),
        Runtime::Project(_) if manifest.sources.is_some() => format!("{STACK}\n\n{ORIGINALS}"),
        Runtime::Project(_) => format!("{STACK}\n\n{GENERATED}"),
        _ => "The data is in data/. The settings are in covey.json.".to_owned(),
    });

    if manifest.agent.spec.handoff.state && manifest.data.is_some() {
        paragraphs.push("Its state is the JSON file data/state.json.".to_owned());
    }

    let mounts: Vec<String> = paths
        .iter()
        .map(|(source, path)| format!("{source} is in {path}"))
        .collect();
    paragraphs.extend(list("Your folders and volumes:", &mounts));
    paragraphs.extend(list("Left out:", &manifest.left_out));
    paragraphs.join("\n\n") + "\n"
}

fn list(heading: &str, lines: &[String]) -> Option<String> {
    if lines.is_empty() {
        return None;
    }
    Some(format!("{heading}\n\n  {}", lines.join("\n  ")))
}
