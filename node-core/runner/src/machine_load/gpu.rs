//! Reads the load, the memory and the temperature of GPUs.
//!
//! NVIDIA cards are read through `nvidia-smi`, AMD cards through the `sysfs` attributes of the
//! driver `amdgpu`, and Apple silicon through the I/O registry.
//!
//! A reading wakes a suspended card, and restarts the timer after which an idle card suspends.
//! Suspended cards are therefore not read, and idle cards that can suspend are read rarely.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use covey_types::node_summary::GpuReading;

use super::{mib, sysfs};

/// How long an idle card is left unread, so that it can suspend. Drivers do that within 20 s.
const IDLE_PAUSE: Duration = Duration::from_secs(30);
/// Product names of AMD cards, installed with `libdrm`.
const AMD_NAMES: &str = "/usr/share/libdrm/amdgpu.ids";
/// Columns that [`parse_nvidia`] expects.
const NVIDIA_QUERY: &str =
    "--query-gpu=index,name,temperature.gpu,memory.used,memory.total,utilization.gpu";

/// GPUs of a machine.
#[derive(Debug)]
pub(super) struct Gpus(Vec<GpuSource>);

/// Cards that are read together: all NVIDIA cards, or one AMD card.
#[derive(Debug)]
struct GpuSource {
    vendor: GpuVendor,
    /// PCI devices in `sysfs`; empty on systems without `sysfs`.
    devices: Vec<PathBuf>,
    /// Names and memory sizes of the cards.
    hardware: Vec<GpuReading>,
    /// Time until which the cards are not read, so that they can suspend.
    paused_until: Option<Instant>,
}

#[derive(Debug)]
enum GpuVendor {
    /// NVIDIA, with the path of `nvidia-smi` if that is installed.
    Nvidia(Option<PathBuf>),
    Amd,
    #[cfg(target_os = "macos")]
    Apple,
}

impl Gpus {
    /// Finds the GPUs of this machine, without waking any. `root` is the mount point of `sysfs`.
    pub(super) fn of_this_machine(root: &Path) -> Self {
        #[cfg(target_os = "macos")]
        if let hardware @ [_, ..] = super::macos::gpus().as_slice() {
            let hardware = hardware.iter().map(GpuReading::hardware).collect();
            let vendor = GpuVendor::Apple;
            return Self(vec![GpuSource { vendor, devices: vec![], hardware, paused_until: None }]);
        }

        let program = format!("nvidia-smi{}", env::consts::EXE_SUFFIX);
        let search_path = env::var_os("PATH").unwrap_or_default();
        let nvidia_smi = env::split_paths(&search_path)
            .map(|folder| folder.join(&program))
            .find(|path| path.is_file());
        let amd_names = fs::read_to_string(AMD_NAMES).unwrap_or_default();

        Self::find(root, nvidia_smi, &amd_names)
    }

    /// Lists the NVIDIA and AMD cards. `amd_names` is the content of the file `AMD_NAMES`.
    fn find(root: &Path, nvidia_smi: Option<PathBuf>, amd_names: &str) -> Self {
        let mut sources = Vec::new();

        let devices = pci_devices(root, "nvidia");
        if !devices.is_empty() || nvidia_smi.is_some() {
            let card = GpuReading { name: "NVIDIA GPU".to_owned(), ..GpuReading::default() };
            let hardware = vec![card; devices.len()];
            let vendor = GpuVendor::Nvidia(nvidia_smi);
            sources.push(GpuSource { vendor, devices, hardware, paused_until: None });
        }

        for device in pci_devices(root, "amdgpu") {
            let name = amd_name(&device, amd_names).unwrap_or("AMD GPU").to_owned();
            sources.push(GpuSource {
                vendor: GpuVendor::Amd,
                devices: vec![device],
                hardware: vec![GpuReading { name, ..GpuReading::default() }],
                paused_until: None,
            });
        }

        Self(sources)
    }

    /// Returns `true` if there is nothing to read.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the known cards, without readings.
    pub(super) fn hardware(&self) -> Vec<GpuReading> {
        self.0.iter().flat_map(|source| source.hardware.clone()).collect()
    }

    /// Reads the cards. Blocks for as long as the drivers take.
    pub(super) fn read(&mut self, now: Instant) -> Vec<GpuReading> {
        let readings = self.0.iter_mut().flat_map(|source| source.read(now)).collect();
        // An installed `nvidia-smi` that finds no card is not run again.
        self.0.retain(|source| !source.hardware.is_empty());
        readings
    }
}

impl GpuSource {
    /// Reads the cards. Returns only their names and sizes if they must not or cannot be read.
    fn read(&mut self, now: Instant) -> Vec<GpuReading> {
        let is_paused = self.paused_until.is_some_and(|until| now < until);
        if is_paused || self.devices.iter().any(|device| is_suspended(device)) {
            return self.hardware.clone();
        }

        let readings: Vec<GpuReading> = match &self.vendor {
            GpuVendor::Nvidia(Some(program)) => read_nvidia(program).unwrap_or_default(),
            GpuVendor::Nvidia(None) => Vec::new(),
            #[cfg(target_os = "macos")]
            GpuVendor::Apple => super::macos::gpus(),
            GpuVendor::Amd => self
                .devices
                .iter()
                .zip(&self.hardware)
                .map(|(device, card)| read_amd(device, &card.name))
                .collect(),
        };

        // A card that has suspended before will do so again, if it is left alone for long enough.
        let is_idle = readings
            .iter()
            .all(|card| card.percent.is_none_or(|percent| percent == 0));
        if is_idle && self.devices.iter().any(|device| has_suspended(device)) {
            self.paused_until = Some(now + IDLE_PAUSE);
        }

        if readings.is_empty() {
            return self.hardware.clone();
        }
        self.hardware = readings.iter().map(GpuReading::hardware).collect();
        readings
    }
}

/// Returns the `sysfs` folders of the PCI devices that use `driver`.
fn pci_devices(root: &Path, driver: &str) -> Vec<PathBuf> {
    let mut devices = sysfs::entries(&root.join("bus/pci/drivers").join(driver));
    // The driver's folder also has entries that are not devices.
    devices.retain(|device| device.join("vendor").is_file());
    devices
}

fn is_suspended(device: &Path) -> bool {
    let status = sysfs::text(&device.join("power/runtime_status"));
    matches!(status.as_deref(), Some("suspended" | "suspending"))
}

/// Returns `true` if a device has been suspended since the machine booted.
fn has_suspended(device: &Path) -> bool {
    sysfs::number(&device.join("power/runtime_suspended_time")).is_some_and(|ms| ms > 0)
}

fn read_nvidia(program: &Path) -> Option<Vec<GpuReading>> {
    let mut command = Command::new(program);
    command
        .args([NVIDIA_QUERY, "--format=csv,noheader,nounits"])
        .stdin(Stdio::null());
    // The flag is `CREATE_NO_WINDOW`; without it, each run opens a console.
    #[cfg(windows)]
    std::os::windows::process::CommandExt::creation_flags(&mut command, 0x0800_0000);

    let output = command.output().ok()?;
    Some(parse_nvidia(&String::from_utf8_lossy(&output.stdout)))
}

/// Parses the output of `nvidia-smi`, which has a text such as `[N/A]` in place of a missing value.
/// Lines with error messages are skipped.
pub(crate) fn parse_nvidia(output: &str) -> Vec<GpuReading> {
    output.lines().filter_map(parse_nvidia_line).collect()
}

fn parse_nvidia_line(line: &str) -> Option<GpuReading> {
    let columns: Vec<&str> = line.split(',').map(str::trim).collect();
    let [index, name, temperature, used, total, load, ..] = *columns.as_slice() else {
        return None;
    };

    // An error message may contain commas too, but it does not begin with a number.
    integer_part(index)?;

    Some(GpuReading {
        name: name.to_owned(),
        percent: integer_part(load),
        memory_mib: integer_part(total),
        used_mib: integer_part(used),
        temperature_c: integer_part(temperature),
    })
}

/// Parses a number, and ignores its decimal places.
fn integer_part(text: &str) -> Option<u32> {
    text.split('.').next()?.parse().ok()
}

fn read_amd(device: &Path, name: &str) -> GpuReading {
    let number = |attribute: &str| sysfs::number(&device.join(attribute));
    GpuReading {
        name: name.to_owned(),
        percent: number("gpu_busy_percent").and_then(|percent| u32::try_from(percent).ok()),
        memory_mib: number("mem_info_vram_total").map(mib),
        used_mib: number("mem_info_vram_used").map(mib),
        temperature_c: sysfs::temperature(&sysfs::entries(&device.join("hwmon"))),
    }
}

/// Finds a card in `names`, whose lines have a device id, a revision and a product name.
fn amd_name<'a>(device: &Path, names: &'a str) -> Option<&'a str> {
    let device_id = parse_hex(&sysfs::text(&device.join("device"))?)?;
    let device_revision = parse_hex(&sysfs::text(&device.join("revision"))?)?;

    for line in names.lines() {
        let columns: Vec<&str> = line.splitn(3, ',').map(str::trim).collect();
        if let [id, revision, name] = *columns.as_slice()
            && parse_hex(id) == Some(device_id)
            && parse_hex(revision) == Some(device_revision)
        {
            return Some(name);
        }
    }

    None
}

fn parse_hex(text: &str) -> Option<u32> {
    u32::from_str_radix(text.trim_start_matches("0x"), 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_of_nvidia_smi_is_parsed_and_missing_values_are_absent() {
        // Output of real cards, with a further column for the power draw.
        let output = "0, NVIDIA A10, 45, 19676, 23028, 0, 58.98\n\
                      1, NVIDIA A100-PCIE-40GB, 38, 74, 40960, [N/A], 36.79\n";

        let cards = parse_nvidia(output);

        let first = GpuReading {
            name: "NVIDIA A10".to_owned(),
            percent: Some(0),
            memory_mib: Some(23_028),
            used_mib: Some(19_676),
            temperature_c: Some(45),
        };
        assert_eq!(cards[0], first);
        assert_eq!((cards[1].percent, cards[1].used_mib), (None, Some(74)));
        assert_eq!(parse_nvidia("No devices were found\n"), []);
    }

    #[test]
    fn attributes_of_an_amd_card_are_read() {
        let (mut gpus, _root, _) = amd_card();

        let expected = GpuReading {
            name: "AMD Radeon RX 6800 XT".to_owned(),
            percent: Some(4),
            memory_mib: Some(8_176),
            used_mib: Some(1_421),
            temperature_c: Some(47),
        };
        assert_eq!(gpus.read(Instant::now()), [expected]);
    }

    #[test]
    fn suspended_card_is_listed_but_not_read() {
        let (mut gpus, _root, device) = amd_card();
        let awake = gpus.read(Instant::now());

        sysfs::write_all(&device, &[("power/runtime_status", "suspended")]);

        assert_eq!(gpus.read(Instant::now()), [awake[0].hardware()]);
    }

    #[test]
    fn idle_card_gets_time_to_suspend() {
        let (mut gpus, _root, device) = amd_card();
        let idle = [("gpu_busy_percent", "0"), ("power/runtime_suspended_time", "81234")];
        sysfs::write_all(&device, &idle);
        let start = Instant::now();

        let loads =
            [0, 4, 30].map(|seconds| gpus.read(start + Duration::from_secs(seconds))[0].percent);

        assert_eq!(loads, [Some(0), None, Some(0)]);
    }

    /// Returns a machine with one AMD card, the root of its `sysfs`, and the folder of the card.
    fn amd_card() -> (Gpus, tempfile::TempDir, PathBuf) {
        let root = tempfile::tempdir().unwrap();
        let driver = root.path().join("bus/pci/drivers/amdgpu");
        let device = driver.join("card");
        let attributes = [
            ("vendor", "0x1002"),
            ("device", "0x73bf"),
            ("revision", "0xc1"),
            ("gpu_busy_percent", "4"),
            ("mem_info_vram_total", "8573157376"),
            ("mem_info_vram_used", "1490378752"),
            ("hwmon/hwmon2/temp1_input", "47000"),
            ("power/runtime_status", "active"),
        ];
        sysfs::write_all(&device, &attributes);
        sysfs::write_all(&driver, &[("bind", "")]);
        let names = "1.0.0\n73BF,\tC0,\tAMD Radeon RX 6900 XT\n73BF,\tC1,\tAMD Radeon RX 6800 XT\n";
        (Gpus::find(root.path(), None, names), root, device)
    }
}
