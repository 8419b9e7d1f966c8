//! Battery of the machine, from the power supply class of Linux.

use std::{fs, path::Path};

/// Returns `true` if a battery powers this machine.
pub(crate) fn has_battery() -> bool {
    has_battery_in(Path::new("/sys/class/power_supply"))
}

/// Returns `true` if `supplies` lists a battery of the system itself.
///
/// Mice and headsets have the scope `Device`, and an uninterruptible power supply has the type
/// `UPS` or that scope. The battery of a laptop has the scope `System`, or none.
fn has_battery_in(supplies: &Path) -> bool {
    let Ok(entries) = fs::read_dir(supplies) else {
        return false;
    };

    entries.flatten().any(|entry| {
        let supply = entry.path();
        has_attribute(&supply, "type", "Battery")
            && !has_attribute(&supply, "scope", "Device")
            && !has_attribute(&supply, "present", "0")
    })
}

/// Returns `true` if the `attribute` of a power supply is readable and has this `value`.
fn has_attribute(supply: &Path, attribute: &str, value: &str) -> bool {
    fs::read_to_string(supply.join(attribute)).is_ok_and(|text| text.trim() == value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_battery_of_the_system_counts() {
        let folder = tempfile::tempdir().unwrap();
        let add = |name: &str, attributes: &[(&str, &str)]| {
            fs::create_dir(folder.path().join(name)).unwrap();
            for (key, value) in attributes {
                fs::write(folder.path().join(name).join(key), format!("{value}\n")).unwrap();
            }
            has_battery_in(folder.path())
        };

        assert!(!add("AC", &[("type", "Mains")]));
        assert!(!add("hidpp_battery_0", &[("type", "Battery"), ("scope", "Device")]));
        assert!(!add("ups", &[("type", "UPS")]));
        assert!(!add("BAT1", &[("type", "Battery"), ("present", "0")]), "an empty bay");
        assert!(add("BAT0", &[("type", "Battery"), ("present", "1")]));
        assert!(!has_battery_in(&folder.path().join("missing")));
    }
}
