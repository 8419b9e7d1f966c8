//! Attributes and temperature sensors in the `sysfs` of Linux. Other systems lack the folders, and
//! so have no readings.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// Drivers of CPU temperature sensors: Intel, AMD, and ARM boards such as the Raspberry Pi.
const CPU_DRIVERS: [&str; 5] = ["coretemp", "k10temp", "zenpower", "cpu_thermal", "soc_thermal"];

/// Returns the `hwmon` folders of the CPUs. Other sensors are never read, because a read may wake a
/// disk or a GPU.
pub(super) fn cpu_sensors(sysfs: &Path) -> Vec<PathBuf> {
    let mut sensors = entries(&sysfs.join("class/hwmon"));
    sensors.retain(|sensor| {
        text(&sensor.join("name")).is_some_and(|name| CPU_DRIVERS.contains(&name.as_str()))
    });
    sensors
}

/// Returns the highest temperature among `hwmon` folders, rounded to degrees Celsius.
pub(super) fn temperature(sensors: &[PathBuf]) -> Option<u32> {
    // The first input of a sensor measures the whole chip.
    let millidegrees = sensors
        .iter()
        .filter_map(|sensor| number(&sensor.join("temp1_input")))
        .max()?;
    u32::try_from(millidegrees.saturating_add(500) / 1_000).ok()
}

/// Returns the entries of a folder in order; empty if the folder cannot be read.
pub(super) fn entries(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(folder) else {
        return Vec::new();
    };

    let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

pub(super) fn text(attribute: &Path) -> Option<String> {
    Some(fs::read_to_string(attribute).ok()?.trim().to_owned())
}

pub(super) fn number(attribute: &Path) -> Option<u64> {
    text(attribute)?.parse().ok()
}

/// Writes attributes, given by their paths and values, below `folder`.
#[cfg(test)]
pub(super) fn write_all(folder: &Path, attributes: &[(&str, &str)]) {
    for (name, value) in attributes {
        let path = folder.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, format!("{value}\n")).unwrap();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_sensors_of_cpus_count() {
        let sysfs = tempfile::tempdir().unwrap();
        let hwmon = sysfs.path().join("class/hwmon");
        write_all(&hwmon, &[("hwmon0/name", "nvme"), ("hwmon0/temp1_input", "70850")]);
        assert_eq!(temperature(&cpu_sensors(sysfs.path())), None);

        write_all(&hwmon, &[("hwmon1/name", "k10temp"), ("hwmon1/temp1_input", "45750")]);

        assert_eq!(temperature(&cpu_sensors(sysfs.path())), Some(46));
    }
}
