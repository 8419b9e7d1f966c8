//! The publisher's OpenPGP key, which signs the checksums and the apt repository.
//!
//! The key is imported into a private temporary keyring, so the user's own keyring and settings
//! are never involved. If the key has a passphrase, gpg asks for it once, when the key is loaded.

use std::{
    path::{Path, PathBuf},
    process::{Child, Stdio},
};

use crate::{
    packages,
    shell::{Cmd, Failure, cmd, write},
};

/// Keeps the passphrase for a day, because the signatures follow hours of building.
const AGENT_SETTINGS: &str = "default-cache-ttl 86400\nmax-cache-ttl 86400\n";

/// Deletes the keyring `$0` when its input closes, which also happens if this process is killed.
const JANITOR: &str =
    r#"trap '' HUP INT TERM; cat; gpgconf --homedir "$0" --kill all; rm -rf "$0""#;

/// Shortest RSA key that apt accepts.
const MIN_RSA_BITS: u32 = 2048;

/// Secret key that has been shown to sign.
#[derive(Debug)]
pub(crate) struct Key {
    keyring: Keyring,
    /// Fingerprint of the primary key, in hexadecimal.
    pub(crate) fingerprint: String,
    /// Public key, with ASCII armour.
    pub(crate) public: String,
}

impl Key {
    /// Loads the secret key in `file`, as `gpg --export-secret-keys` writes it.
    ///
    /// # Errors
    ///
    /// The file does not hold exactly one secret key, apt would refuse the key, or it cannot sign.
    pub(crate) fn load(file: &Path) -> Result<Self, Failure> {
        let keyring = Keyring::create()?;
        keyring.gpg().arg("--import").arg(file).read()?;
        Self::from_keyring(keyring)
    }

    /// Generates a key for a test. Nothing of it remains after the value is dropped.
    pub(crate) fn throwaway() -> Result<Self, Failure> {
        Self::from_keyring(Keyring::with_new_key("ed25519", "sign")?)
    }

    fn from_keyring(keyring: Keyring) -> Result<Self, Failure> {
        let listing = keyring.gpg().words("--list-secret-keys --with-colons").read()?;
        let fingerprint = usable_fingerprint(&listing).map_err(|reason| {
            Failure::Missing(format!(
                "the key cannot sign a release: {reason}; see CONTRIBUTING.md"
            ))
        })?;

        let public = keyring
            .gpg()
            .words("--armor --export-options export-minimal --export")
            .arg(&fingerprint)
            .read()?;
        let key = Self { keyring, fingerprint, public };

        // Only a signature shows that the passphrase is right and that the secret part is present.
        let sample = key.keyring.folder.join("sample");
        write(&sample, "")?;
        if key.sign_detached(&sample, &sample.with_extension("asc")).is_err() {
            let text = "the key did not sign; if it has a passphrase, gpg needs a terminal to ask";
            return Err(Failure::Missing(text.to_owned()));
        }

        Ok(key)
    }

    /// Writes a signature of `file` to `signature`.
    pub(crate) fn sign_detached(&self, file: &Path, signature: &Path) -> Result<(), Failure> {
        self.sign("--detach-sign", file, signature)
    }

    /// Writes the text of `file` with its signature to `signed`.
    pub(crate) fn sign_inline(&self, file: &Path, signed: &Path) -> Result<(), Failure> {
        self.sign("--clearsign", file, signed)
    }

    fn sign(&self, mode: &str, file: &Path, output: &Path) -> Result<(), Failure> {
        // `run` passes on the terminal, on which gpg asks for the passphrase.
        self.keyring
            .gpg()
            .words("--yes --armor --digest-algo SHA512")
            .args(&[mode, "--output"])
            .args(&[output, file])
            .run()
    }
}

/// Returns the fingerprint of the only key in `listing`, or the reason why it is of no use.
///
/// `doc/DETAILS` of GnuPG describes the fields.
fn usable_fingerprint(listing: &str) -> Result<String, &'static str> {
    let mut primary_keys = 0;
    let mut fingerprint = None;
    let mut can_sign = false;

    for line in listing.lines() {
        match line.split(':').collect::<Vec<_>>().as_slice() {
            ["fpr", _, _, _, _, _, _, _, _, value, ..] => {
                fingerprint = fingerprint.or(Some(*value));
            }
            [kind @ ("sec" | "ssb"), validity, bits, algorithm, _, _, _, _, _, _, _, uses, ..] => {
                primary_keys += usize::from(*kind == "sec");

                let is_expired_or_revoked = ["e", "r"].contains(validity);
                if uses.contains('s') && !is_expired_or_revoked {
                    let is_rsa = *algorithm == "1" && bits.parse().unwrap_or(0) >= MIN_RSA_BITS;
                    if !is_rsa && !line.contains(":ed25519:") {
                        return Err("it must be Ed25519, or RSA with at least 2048 bits");
                    }
                    can_sign = true;
                }
            }
            _ => {}
        }
    }

    match fingerprint {
        None => Err("the file has no secret key"),
        Some(_) if primary_keys > 1 => Err("the file has more than one key"),
        Some(_) if !can_sign => Err("it has expired, is revoked, or is not made for signing"),
        Some(fingerprint) => Ok(fingerprint.to_owned()),
    }
}

/// Home folder of gpg that only this user can read, and that ends with this value.
#[derive(Debug)]
struct Keyring {
    folder: PathBuf,
    janitor: Child,
}

impl Keyring {
    fn create() -> Result<Self, Failure> {
        packages::ensure(packages::REPOSITORY)?;

        // The target folder is no place for a secret, and its path may be too long for a socket.
        let folder = PathBuf::from(cmd("mktemp").words("-dt covey-key.XXXXXX").read()?.trim());
        let janitor = cmd("sh")
            .args(&["-c", JANITOR])
            .arg(&folder)
            .into_command()
            .stdin(Stdio::piped())
            .spawn()
            .map_err(|source| Failure::Start { program: "sh".to_owned(), source })?;

        let keyring = Self { folder, janitor };
        write(&keyring.folder.join("gpg-agent.conf"), AGENT_SETTINGS)?;
        Ok(keyring)
    }

    fn with_new_key(algorithm: &str, usage: &str) -> Result<Self, Failure> {
        let keyring = Self::create()?;
        keyring
            .gpg()
            .args(&["--passphrase", "", "--quick-generate-key", "Test key", algorithm, usage])
            .read()?;
        Ok(keyring)
    }

    fn gpg(&self) -> Cmd {
        cmd("gpg").words("--batch --quiet --homedir").arg(&self.folder)
    }
}

impl Drop for Keyring {
    fn drop(&mut self) {
        // `wait` closes the janitor's input. It fails only if the janitor has already ended.
        self.janitor.wait().ok();
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;
    use crate::places;

    #[test]
    fn exported_key_is_loaded_and_leaves_no_copy() {
        let original = Key::throwaway().unwrap();
        let file = export(&original.keyring, "--export-secret-keys", "secret-key");

        let key = Key::load(&file).unwrap();

        assert_eq!(key.public, original.public);
        let folder = key.keyring.folder.clone();
        drop(key);
        assert!(!folder.exists());
    }

    #[test]
    fn key_that_cannot_sign_for_apt_is_refused_with_the_reason() {
        for (algorithm, usage, part, reason) in [
            ("ed25519", "sign", "--export", "no secret key"),
            ("ed25519", "cert", "--export-secret-keys", "not made for signing"),
            ("rsa1024", "sign", "--export-secret-keys", "2048 bits"),
        ] {
            let keyring = Keyring::with_new_key(algorithm, usage).unwrap();

            let failure = Key::load(&export(&keyring, part, "useless-key")).unwrap_err();

            assert!(failure.to_string().contains(reason), "{failure}");
        }
    }

    fn export(keyring: &Keyring, part: &str, test: &str) -> PathBuf {
        let file = places::scratch_folder(test).join("key.asc");
        write(&file, &keyring.gpg().args(&["--armor", part]).read().unwrap()).unwrap();
        file
    }
}
