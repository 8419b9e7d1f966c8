//! Habits from `docker`, `systemctl` and `git` work, or lead to the right command.

use super::{ErrorKind, OsString, TIPS};
use crate::args::Covey;

#[test]
fn commands_of_other_tools_work() {
    for line in [
        "ps",
        "ps -aq",
        "exec -it web sh -c ls",
        "pull web --dry-run",
        "rollback web",
        "history web",
        "apply --dry-run",
        "adopt wiki --dry-run",
        "start -d --name web --image nginx -p 8081:80",
        "list",
        "agent list",
        "inspect web",
        "status web",
        "start web",
        "stop web db",
        "restart web",
        "remove web",
        "log web",
        "logs -f --tail 20 web",
        "logs -n 20 web",
        "top",
        "stats",
        "nodes",
        "node list",
        "node inspect attic",
        "node log",
        "version",
        "job list",
        "secret delete KEY",
        "config set log.level=debug",
        "run -d -e A=1 -- make",
        "start web --image nginx -p 80 -e A=1 -v site:/srv",
    ] {
        assert_eq!(parse(line).err().map(|error| error.to_string()), None, "{line}");
    }
}

#[test]
fn error_for_an_unknown_word_suggests_the_intended_command() {
    for (line, expected_tip) in [
        ("kill web", "`covey stop AGENT`"),
        ("agent kill web", "`covey stop AGENT`"),
        ("--json --profile second ssh web sh", "`covey run --on NODE -- COMMAND`"),
        ("scale web=3", "`covey agent set AGENT --replicas COUNT`"),
        ("cp web:/a .", "`covey data get AGENT FOLDER`"),
        ("ls -a", "`covey ls` lists all"),
        ("rm -f web", "also removes a running agent"),
        ("run uname -a", "`covey run -- COMMAND`"),
        ("run -d --name web nginx", "covey start web --image nginx\n"),
        ("run -d -p 8081:80 nginx", "covey start nginx --image nginx -p 8081:80\n"),
        ("start -dp 8081:80 ghcr.io/a/b:1", "covey start b --image ghcr.io/a/b:1 -p 8081:80\n"),
        ("run -v a:/a --restart=no b sh -e", "--image b -v a:/a --restart temporary -- sh -e\n"),
        ("run -p 53:53 --privileged dns", "write a compose file"),
        ("exec -u www web sh", "su USER"),
        ("rm web --dry-run", "nothing was changed. This command has no preview"),
        ("data export /mnt/usb", "`covey backup setup FOLDER`"),
        ("data import /mnt/usb", "`covey backup restore`"),
        ("apply --plan", "Use `--dry-run`"),
        ("compose up -d", "`covey apply`"),
        ("up -d", "`covey apply compose.yaml`"),
        ("pull nginx:latest", "a name from `covey ls`"),
        ("start --image nginx -p 8081:80", "give it a name"),
        ("start web --image nginx --restart always", "use permanent"),
        ("add web", "`covey start NAME -- PROGRAM`"),
        ("vip", "`covey address`"),
        ("address domain a.org", "`covey address providers`"),
        ("address domain a.org --token b", "Covey asks for it"),
        ("volume ls", "`covey data ls AGENT`"),
        ("lock acquire door", "`covey coordination lock`"),
        ("service install", "`covey autostart install`"),
        ("agent undo web", "`covey rollback AGENT`"),
        ("stop -x web", "unexpected argument '-x'"),
        ("start web python3 app.py", "`covey start NAME -- PROGRAM`"),
        ("start web --replica 3", "'--replicas'"),
        ("node rm attic", "`covey node revoke NODE`"),
        ("drain attic", "`covey node drain`"),
        ("jobs", "`covey job ls`"),
        ("ls nodes", "`covey node ls`"),
        ("get secrets", "`covey secret ls`"),
        ("job schedule ls", "`covey schedule`"),
        ("workflow rm release", "are start, ls, show, cancel"),
        ("restrat web", "'restart'"),
    ] {
        let error = parse(line).unwrap_err().to_string();

        assert!(error.contains(expected_tip), "{line}: {error}");
        assert!(!error.contains("as a value"), "{line}: {error}");
    }
}

#[test]
fn tips_name_only_commands_and_options_that_exist() {
    let spans = TIPS.iter().flat_map(|(.., tip)| tip.split('`'));
    for line in spans.filter_map(|span| span.strip_prefix("covey ")) {
        // Placeholders are no valid names, and would end the parsing early.
        let line = line.replace("COUNT", "2").replace("PORT", "80").to_lowercase();

        let kind = parse(&line).err().map(|error| error.kind());

        assert!(matches!(kind, None | Some(ErrorKind::ValueValidation)), "{line}: {kind:?}");
    }
}

fn parse(line: &str) -> Result<Covey, clap::Error> {
    let arguments: Vec<_> = format!("covey {line}").split(' ').map(OsString::from).collect();
    crate::parse(&arguments)
}
