//! Environment variables that programs get from their node on Windows.

/// Inherited variables, in upper case. Without `SYSTEMROOT`, a program cannot even open a socket.
const INHERITED: &str = "ALLUSERSPROFILE APPDATA COMPUTERNAME COMSPEC HOME HOMEDRIVE HOMEPATH LANG \
    LANGUAGE LOCALAPPDATA NUMBER_OF_PROCESSORS OS PATH PATHEXT PROGRAMDATA PROGRAMW6432 \
    PSMODULEPATH PUBLIC SYSTEMDRIVE SYSTEMROOT TEMP TMP TZ USERDOMAIN USERNAME USERPROFILE WINDIR";
/// Prefixes of further inherited variables.
const PREFIXES: [&str; 4] = ["COMMONPROGRAM", "LC_", "PROCESSOR_", "PROGRAMFILES"];

/// Returns `true` if programs inherit the variable `name`, whose case does not matter.
pub(super) fn is_inherited(name: &str) -> bool {
    let name = name.to_ascii_uppercase();
    INHERITED.split(' ').any(|inherited| inherited == name)
        || PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        || name.ends_with("_PROXY")
}

/// Returns the variables that programs get unless their specification sets them. Logs and messages
/// are UTF-8, while Python would write to a pipe in the code page of the system.
pub(super) fn default_variables() -> Vec<(&'static str, String)> {
    vec![("PYTHONUTF8", "1".to_owned())]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_get_the_variables_of_the_system_in_any_case() {
        for name in ["Path", "SystemRoot", "ComSpec", "ProgramFiles(x86)", "https_proxy"] {
            assert!(is_inherited(name), "{name}");
        }
        for name in ["COVEY_JOIN_KEY", "OPENAI_API_KEY", ""] {
            assert!(!is_inherited(name), "{name}");
        }
    }
}
