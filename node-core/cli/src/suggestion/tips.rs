//! Tips for the words of other tools, such as `docker` and `systemctl`.

/// Wildcard in [`TIPS`] that matches any unknown word other than an option.
pub(super) const ANY: &str = "*";

/// Tips as `(command, unknown words after it, tip)`; an empty command is the top level. The first
/// match is used.
pub(super) const TIPS: &[(&str, &[&str], &str)] = &[
    (
        "",
        &["kill", "pause", "disable"],
        "`covey stop AGENT` stops an agent, and kills it after its stop timeout",
    ),
    (
        "",
        &["resume", "unpause", "enable"],
        "`covey start AGENT` starts a stopped agent; it also starts again after a reboot",
    ),
    ("", &["reload"], "`covey restart AGENT` restarts an agent"),
    (
        "",
        &["create", "deploy", "add", "new"],
        "`covey start NAME -- PROGRAM` starts an agent; `covey node invite` adds a computer",
    ),
    (
        "",
        &["scale", "replicas"],
        "`covey agent set AGENT --replicas COUNT` changes the number of replicas",
    ),
    (
        "",
        &["update", "edit", "upgrade", "rollout", "replace"],
        "`covey agent set AGENT --env NAME=VALUE` changes one value, and `covey pull AGENT` updates the images",
    ),
    (
        "",
        &["ssh", "shell", "sh", "enter"],
        "`covey exec AGENT` opens a shell in an agent; `covey run --on NODE -- COMMAND` runs a command on a computer",
    ),
    (
        "",
        &["attach", "tail", "journal", "follow"],
        "`covey logs -f AGENT` follows the log of an agent; `covey event tail` follows the cluster",
    ),
    (
        "",
        &["volume", "volumes"],
        "a volume belongs to its agent: `covey show AGENT` shows its data, and `covey data ls AGENT` lists its snapshots",
    ),
    (
        "",
        &["network", "networks"],
        "a stack gets the networks of its compose file; `covey stack edit STACK` changes them",
    ),
    ("", &["undo"], "`covey rollback AGENT` undoes the last change or image update"),
    (
        "",
        &["service"],
        "`covey autostart install` starts Covey with the computer; `covey ls` lists your services",
    ),
    (
        "",
        &["build", "push", "tag"],
        "build the image with Docker, and then run it with `covey start NAME --image IMAGE`",
    ),
    (
        "",
        &["rmi", "prune"],
        "Covey removes the images that it pulled once no version needs them; `covey rm AGENT` removes an agent",
    ),
    (
        "",
        &["compose"],
        "leave out `compose`: `covey apply` replaces `up`, and other commands take the stack's name, as in `covey logs STACK`, `covey pull STACK` and `covey stop STACK`",
    ),
    (
        "",
        &["cp", "copy"],
        "`covey exec AGENT cat FILE` prints one file; `covey data get AGENT FOLDER` copies all its data here, and `covey data put AGENT FOLDER` replaces all of it",
    ),
    (
        "",
        &["save", "snapshot", "snapshots"],
        "`covey backup now` makes a backup; `covey data ls AGENT` lists the snapshots",
    ),
    (
        "",
        &["restore", "recover"],
        "`covey data restore AGENT yesterday` restores files from a snapshot; `covey backup restore` restores from a backup",
    ),
    (
        "data",
        &["export", "backup"],
        "`covey backup setup FOLDER` sets up a nightly backup; `covey data get AGENT FOLDER` copies an agent's files",
    ),
    (
        "data",
        &["import"],
        "`covey backup restore` restores agents from a backup; `covey data put AGENT FOLDER` replaces an agent's files",
    ),
    ("", &["import"], "`covey apply compose.yaml` starts the services of a compose file"),
    (
        "",
        &["down", "shutdown", "destroy"],
        "`covey stop AGENT` stops an agent, and `covey rm AGENT` removes it; `covey release STACK` hands a stack back to Compose; `covey node stop` stops Covey on this computer",
    ),
    (
        "autostart",
        &["stop", "restart"],
        "`covey node stop` stops Covey on this computer, and `covey autostart start` starts it again",
    ),
    (
        "autostart",
        &["enable", "disable"],
        "`covey autostart install` turns it on, and `covey autostart uninstall` stops Covey and turns it off",
    ),
    (
        "",
        &["services", "container", "containers", "pods", "list-units", "get"],
        "services and containers are agents: `covey ls`, `covey show AGENT`, `covey start NAME -- PROGRAM`",
    ),
    (
        "",
        &["image", "images"],
        "`covey agent images AGENT` lists an agent's images, and `covey pull AGENT` updates them; `covey start NAME --image IMAGE` runs a new one",
    ),
    (
        "",
        &["addresses", "ip", "vip", "keepalived"],
        "`covey address` sets up an IP address that fails over, step by step",
    ),
    (
        "",
        &["domain", "dns", "acme", "letsencrypt", "certbot", "cert", "certificate", "ssl", "tls"],
        "`covey address domain DOMAIN --provider PROVIDER` gets a certificate for your domain; `covey https on` works without a domain",
    ),
    (
        "address",
        &["ls", "list", "show", "status"],
        "`covey address` shows the addresses, the domain and the next step",
    ),
    ("address", &["add", "create"], "`covey address set IP` gives your cluster an address"),
    (
        "address domain",
        &["--token", "--secret", "--key", "--api-key", "--password"],
        "leave the secret out: Covey asks for it, or reads it from standard input",
    ),
    ("", &["port", "ports"], "`covey url AGENT` prints the addresses of an agent"),
    (
        "",
        &["info", "cluster", "health", "system", "cluster-info"],
        "`covey status` shows the cluster and its problems; `covey nodes` lists its computers",
    ),
    ("", &["is-active", "is-failed"], "`covey status AGENT` exits with 0 if the agent runs"),
    (
        "",
        &["init", "daemon", "serve", "swarm"],
        "`covey node` runs Covey on this computer, and `covey join ADDRESS` connects it to another one",
    ),
    (
        "",
        &["hosts", "machines", "peers", "remote"],
        "`covey nodes` lists the computers of the cluster",
    ),
    ("", &["events"], "`covey event tail` follows the events; `covey event query` searches them"),
    (
        "",
        &["cron", "crontab", "timer", "list-timers"],
        "`covey schedule add NAME CRON -- COMMAND` adds a schedule; `covey schedule ls` lists them",
    ),
    ("", &["dashboard", "panel", "ui", "web"], "`covey open` opens the panel"),
    ("", &["load"], "`covey top` shows the load; `covey metric get NODE` prints its history"),
    ("", &["-v"], "`covey version` prints the version"),
    ("ls", &["-a", "--all"], "`covey ls` lists all agents already, including stopped ones"),
    (
        "rm",
        &["-f"],
        "leave out `-f`: `covey rm AGENT` also removes a running agent. `--force` means that you accept losing data",
    ),
    (
        "logs",
        &["-u", ANY],
        "`covey logs AGENT` prints one log; for one service of a stack, use `covey logs STACK --service NAME`",
    ),
    (
        "exec",
        &["-u", "--user"],
        "Covey can't choose the user. If the container runs as root, use `covey exec AGENT su USER -s /bin/sh -c COMMAND`",
    ),
    (
        "exec",
        &["-e", "--env"],
        "set the variable in the command: `covey exec AGENT env NAME=VALUE COMMAND`",
    ),
    (
        "exec",
        &["-w", "--workdir"],
        "change the folder in the command: `covey exec AGENT sh -c 'cd FOLDER && COMMAND'`",
    ),
    (
        "apply",
        &["-f", "--file", "-d", "--detach"],
        "`covey apply compose.yaml` needs neither `-f` nor `-d`",
    ),
    ("pull", &[ANY], "to update one service of a stack, use `covey pull STACK --service NAME`"),
    (
        "ps",
        &["--format", "--filter", "-f", ANY],
        "`covey show AGENT` shows one agent, and `covey ps --json` prints the list for scripts",
    ),
    (
        "rollback",
        &["--dry-run"],
        "nothing was changed. `covey history AGENT` shows what each version changed",
    ),
    (
        "node rebalance start",
        &["--dry-run"],
        "nothing was changed. `covey node rebalance preview` shows the moves",
    ),
    (
        "coordination recover",
        &["--dry-run"],
        "nothing was changed. `covey coordination recovery` shows what you would lose",
    ),
    (
        "top",
        &[ANY],
        "`covey top` shows all; `covey metric get --agent AGENT` prints the load of one agent",
    ),
    (
        "start",
        &[ANY],
        "start one agent at a time, with its name first: `covey start NAME -- PROGRAM`, or `covey start NAME --image IMAGE`",
    ),
    (
        "run",
        &["--name", "-p", "--port", "-v", "--restart", "--image", "--replicas"],
        "`covey run -- COMMAND` runs a job once; a service is `covey start NAME --port PORT --image IMAGE`, or `covey start NAME -- PROGRAM`",
    ),
    (
        "run",
        &["-i", "-t", "--rm"],
        "for a throwaway container, use Docker itself; `covey exec -it AGENT sh` opens a shell in a running agent",
    ),
    (
        "stack",
        &["ls", "ps", "deploy", "rm"],
        "stacks are agents: use `covey ls`, `covey apply` and `covey rm STACK`",
    ),
    ("run", &["--node", "--host"], "`covey run --on NODE -- COMMAND` chooses the computer"),
    (
        "run",
        &[ANY],
        "the command follows `--`: `covey run -- COMMAND`; a container is `covey start NAME --image IMAGE`",
    ),
    ("map", &[ANY], "the command follows `--`: `covey map -- COMMAND ::: ARGUMENTS`"),
    ("schedule add", &[ANY], "the command follows `--`: `covey schedule add NAME CRON -- COMMAND`"),
    ("job", &["run", "start", "submit", "create"], "`covey run -- COMMAND` starts a job"),
    ("job", &["kill", "stop", "rm"], "`covey job cancel JOB` stops a job"),
    ("node", &["start", "run", "up", "init"], "`covey node` alone runs Covey on this computer"),
    (
        "node",
        &["add", "create", "join", "accept", "token"],
        "`covey node invite` prints a link, and `covey join LINK` on the other computer uses it",
    ),
    (
        "node",
        &["rm", "remove", "delete"],
        "`covey node retire NODE` removes a computer safely, and `covey node revoke NODE` removes one that is lost; `covey node drain NODE` only moves its agents away",
    ),
    (
        "node",
        &["update"],
        "`covey node drain NODE` moves the agents away; `covey node label KEY=VALUE` sets labels",
    ),
    ("move", &["--to", "--on", "--node"], "the computer follows the name: `covey move AGENT NODE`"),
    ("event tail", &["-f", "--follow"], "`covey event tail` always follows"),
    ("coordination lock", &["ls", "list"], "`covey coordination` lists the locks"),
    ("coordination counter", &["ls", "list"], "`covey coordination` lists the counters"),
    ("coordination variable", &["ls", "list"], "`covey coordination` lists the variables"),
    ("node", &["top", "stats"], "`covey top` shows the load"),
    (
        "secret",
        &["add", "create"],
        "`covey secret set NAME` reads the value from the terminal or from standard input",
    ),
    (
        "secret set",
        &[ANY],
        "`covey secret set NAME` reads the value from the terminal or from standard input, which keeps it out of the history",
    ),
];

/// Tips for a missing or invalid value, as `(command, argument as clap prints it, tip)`.
pub(super) const VALUE_TIPS: &[(&str, &str, &str)] = &[
    ("address", "--provider <PROVIDER>", "`covey address providers` lists the DNS providers"),
    (
        "start",
        "<AGENT>",
        "give it a name: `covey start NAME --image IMAGE`, or `covey start NAME -- PROGRAM`",
    ),
    (
        "start",
        "--restart <RESTART>",
        "use permanent for Docker's always and unless-stopped, transient for on-failure, and temporary for no",
    ),
    (
        "pull",
        "<AGENT>",
        "give a name from `covey ls`. To download and run a new image, use `covey start NAME --image IMAGE`",
    ),
];
