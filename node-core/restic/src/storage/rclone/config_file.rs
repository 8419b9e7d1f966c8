//! Temporary `rclone.conf`, to which rclone also writes the tokens that it renews.
//!
//! The file has rclone's own encryption, with a random password that exists only in memory. So
//! nobody can read a file that a killed node has left behind.

use std::{fs, io, path::PathBuf};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use covey_os::entropy;
use crypto_secretbox::{KeyInit as _, Nonce, XSalsa20Poly1305, aead::Aead as _};
use sha2::{Digest as _, Sha256};
use tempfile::TempDir;

/// Line that is followed by the nonce, the tag and the encrypted text, in Base64.
const HEADER: &str = "RCLONE_ENCRYPT_V0:";
const NONCE_LEN: usize = 24;

/// Encrypted file in a private folder, which is removed when this value is dropped.
pub(super) struct ConfigFile {
    folder: TempDir,
    pub(super) password: String,
}

impl ConfigFile {
    /// Creates the file. On Linux it is in memory, so that a full disk does not prevent a backup.
    pub(super) fn create(text: &str) -> io::Result<Self> {
        let mut builder = tempfile::Builder::new();
        builder.prefix("covey-rclone-");
        #[cfg(unix)]
        builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));

        let folder = if cfg!(target_os = "linux") {
            builder.tempdir_in("/dev/shm")?
        } else {
            builder.tempdir()?
        };
        let password = hex::encode(entropy::bytes::<32>().map_err(io::Error::other)?);

        let file = Self { folder, password };
        file.write(text)?;
        Ok(file)
    }

    pub(super) fn path(&self) -> PathBuf {
        self.folder.path().join("rclone.conf")
    }

    pub(super) fn write(&self, text: &str) -> io::Result<()> {
        let nonce = entropy::bytes::<NONCE_LEN>().map_err(io::Error::other)?;
        let encrypted = self
            .cipher()
            .encrypt(&Nonce::from(nonce), text.as_bytes())
            .map_err(|error| io::Error::other(error.to_string()))?;

        let sealed = [nonce.as_slice(), encrypted.as_slice()].concat();
        fs::write(self.path(), format!("{HEADER}\n{}", STANDARD.encode(sealed)))
    }

    /// Returns the current text; `None` if the file is missing or damaged.
    pub(super) fn read(&self) -> Option<String> {
        let file = fs::read_to_string(self.path()).ok()?;
        let (_, encoded) = file.split_once(HEADER)?;
        let sealed = STANDARD.decode(encoded.trim()).ok()?;
        let (nonce, encrypted) = sealed.split_first_chunk::<NONCE_LEN>()?;

        let content = self.cipher().decrypt(&Nonce::from(*nonce), encrypted).ok()?;
        String::from_utf8(content).ok()
    }

    /// Returns the cipher, with the key that rclone derives from the password.
    fn cipher(&self) -> XSalsa20Poly1305 {
        let key: [u8; 32] = Sha256::digest(format!("[{}][rclone-config]", self.password)).into();
        XSalsa20Poly1305::new(&key.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_that_rclone_has_written_opens_only_with_its_password() {
        let written = "# Encrypted rclone configuration File\n\nRCLONE_ENCRYPT_V0:\n\
            8dBoYZz2YZYJjFI3YX2qGvprWsbmV+GTdDJblxSXUfd3OvPr75XpWJz+nyHDsnl2vUsmdkBk681UbLpQ\
            1+ysP1Euj6YvoQ==";
        let mut file = ConfigFile::create("").unwrap();
        fs::write(file.path(), written).unwrap();
        assert_eq!(file.read(), None);

        "pw".clone_into(&mut file.password);
        assert_eq!(file.read().unwrap().trim(), "[a]\ntype = local\ntoken = new");
    }
}
