//! Precedence of options, and the data folder of a profile.

use super::*;

#[test]
fn empty_folder_gives_the_defaults() {
    let dir = TempFolder::new("defaults");

    let options = StartOptions::in_folder(dir.0.clone()).unwrap();

    assert_eq!(options, StartOptions { data_dir: dir.0.clone(), ..StartOptions::default() });
}

#[test]
fn path_of_the_data_folder_is_absolute() {
    let options = StartOptions::in_folder(PathBuf::from("missing")).unwrap();

    assert_eq!(options.data_dir, std::env::current_dir().unwrap().join("missing"));
}

#[test]
fn settings_file_overrides_the_defaults() {
    let dir = TempFolder::new("file");
    let text = "name = \"kitchen\"\nlobby_port = 7000\nmdns = false\nsame_machine = false\n\
                programs = \"cluster\"\npeers = [\"10.0.0.1:4700\"]\n[labels]\nroom = \"1\"\n";
    std::fs::write(dir.0.join(StartOptions::FILE), text).unwrap();

    let options = StartOptions::in_folder(dir.0.clone()).unwrap();

    assert_eq!(options.name.as_deref(), Some("kitchen"));
    assert_eq!((options.lobby_port, options.fabric_port), (7_000, 0));
    assert_eq!((options.mdns, options.same_machine), (false, None));
    assert_eq!(options.programs, Some(ProgramPolicy::Cluster));
    assert_eq!(options.labels, Some(BTreeMap::from([("room".to_owned(), "1".to_owned())])));
}

#[test]
fn defaults_of_retention_are_those_of_the_node() {
    assert_eq!(StartOptions::default().retention(), Retention::default());
}

#[test]
fn cluster_settings_are_specified_by_key() {
    let dir = TempFolder::new("stated");
    let text = "weight = 20\nevent_days = 7\nevent_mib = 64\n[settings]\n\"log.level\" = \"warn\"\nlogs.lines = 50\n\
                locks.lease = \"90s\"\n";
    std::fs::write(dir.0.join(StartOptions::FILE), text).unwrap();

    let defaults = StartOptions::in_folder(dir.0.clone()).unwrap().cluster_defaults();

    let defaults: Vec<_> = defaults
        .iter()
        .map(|(key, text)| (key.as_str(), text.as_str()))
        .collect();
    let expected = [
        ("events.age", "7d"),
        ("events.size", "64"),
        ("locks.lease", "90s"),
        ("log.level", "warn"),
        ("logs.lines", "50"),
        ("placement.weight", "20"),
    ];
    assert_eq!(defaults, expected);
}

#[test]
fn unknown_invalid_or_cluster_wide_setting_is_refused() {
    let dir = TempFolder::new("unstated");
    for line in ["log.levle = \"warn\"", "logs.lines = \"many\"", "voters.absence = \"20s\""] {
        std::fs::write(dir.0.join(StartOptions::FILE), format!("[settings]\n{line}\n")).unwrap();

        let result = StartOptions::in_folder(dir.0.clone());

        assert!(matches!(result, Err(OptionsError::Parse { .. })), "{line}");
    }
}

#[test]
fn misspelt_setting_is_refused() {
    let dir = TempFolder::new("misspelt");
    std::fs::write(dir.0.join(StartOptions::FILE), "nmae = \"x\"\n").unwrap();

    let result = StartOptions::in_folder(dir.0.clone());

    assert!(matches!(result, Err(OptionsError::Parse { .. })));
}

#[test]
fn invalid_line_is_named_and_not_quoted() {
    let dir = TempFolder::new("unquoted");
    std::fs::write(dir.0.join(StartOptions::FILE), "\njoin_key = horse\n").unwrap();

    let error = StartOptions::in_folder(dir.0.clone()).err().unwrap();

    assert!(error.to_string().ends_with("at line 2"), "{error}");
    assert!(!format!("{error:?}").contains("horse"), "{error:?}");
}

#[test]
fn profile_cannot_leave_the_data_folder() {
    for name in ["", "..", "a/b", "a\\b"] {
        assert!(
            matches!(
                StartOptions::for_profile(name),
                Err(OptionsError::Profile(ProfileError::Name(_)))
            ),
            "{name}"
        );
    }
}

#[test]
fn join_key_that_a_person_chose_is_refused() {
    let error = toml::from_str::<StartOptions>("join_key = \"correct-horse-battery\"").unwrap_err();

    assert!(error.message().contains("covey node invite --reusable"), "{error}");
}

#[cfg(unix)]
#[test]
fn folder_that_others_can_enter_is_not_private() {
    use std::os::unix::fs::PermissionsExt as _;

    let dir = TempFolder::new("private");
    let inner = dir.0.join("inner");
    covey_os::folder::create_private(&inner).unwrap();
    assert!(covey_os::folder::check_private(&inner).is_ok());

    std::fs::set_permissions(&inner, std::fs::Permissions::from_mode(0o755)).unwrap();

    assert!(covey_os::folder::check_private(&inner).is_err());
}

struct TempFolder(PathBuf);

impl TempFolder {
    fn new(name: &str) -> Self {
        let dir = std::env::temp_dir().join(format!("covey-options-{}-{name}", std::process::id()));
        std::fs::create_dir_all(&dir).unwrap();
        Self(dir)
    }
}

impl Drop for TempFolder {
    fn drop(&mut self) {
        drop(std::fs::remove_dir_all(&self.0));
    }
}
