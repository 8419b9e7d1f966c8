//! Checks of an icon file, by its bytes alone. No pixel is decoded here.
//!
//! The file is rebuilt from the parts that a still image needs. A browser therefore never sees
//! animations, compressed metadata, further images, or anything after those parts. The parts
//! themselves can still hold any bytes, so an icon may only be shown as an image.

use std::{ops::RangeInclusive, time::Duration};

use base64::{Engine as _, prelude::BASE64_STANDARD};

/// Allowed width and height in pixels. They limit a decoded image to about 1 MiB, however well it
/// compresses. Smaller images are placeholders.
const SIDES: RangeInclusive<u32> = 8..=512;

const PNG_SIGNATURE: &[u8] = b"\x89PNG\r\n\x1a\n";
/// Bytes of a PNG chunk besides its data: the length, the type and the checksum.
const CHUNK_OVERHEAD: usize = 12;

const ICO_SIGNATURE: &[u8] = &[0, 0, 1, 0];
const ICO_HEADER_LEN: usize = 6;
const ICO_ENTRY_LEN: usize = 16;
/// Offset of the image in an ICO file with one entry: 6 + 16.
const ICO_IMAGE_OFFSET: u32 = 22;
/// Length of `BITMAPINFOHEADER`, with which an uncompressed image in an ICO file begins.
const BITMAP_HEADER_LEN: u32 = 40;

/// Still PNG or ICO image of a bounded size.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Icon {
    bytes: Vec<u8>,
    /// Width in pixels.
    width: u32,
}

impl Icon {
    /// Maximum size in bytes. A window loads the icons of all apps.
    pub const MAX_LEN: usize = 96 << 10;
    /// Time for all requests of one attempt to fetch an icon.
    pub const FETCH_TIMEOUT: Duration = Duration::from_secs(8);

    /// Returns the icon in a file; `None` for other formats, and beyond the limits.
    #[must_use]
    pub fn parse(file: &[u8]) -> Option<Self> {
        if file.starts_with(ICO_SIGNATURE) {
            largest_in_ico(file)
        } else {
            png(file)
        }
    }

    /// Returns the file, which [`Self::parse`] accepts unchanged.
    #[must_use]
    pub fn into_bytes(self) -> Vec<u8> {
        self.bytes
    }

    /// Returns the icon as a `data:` URL.
    #[must_use]
    pub fn data_url(&self) -> String {
        let subtype = if self.bytes.starts_with(PNG_SIGNATURE) {
            "png"
        } else {
            "x-icon"
        };
        format!("data:image/{subtype};base64,{}", BASE64_STANDARD.encode(&self.bytes))
    }
}

/// Rebuilds a PNG file from its header, palette and pixels (PNG specification, section 5).
fn png(file: &[u8]) -> Option<Icon> {
    let (header, mut rest) = split_chunk(file.strip_prefix(PNG_SIGNATURE)?)?;
    let width = u32::from_be_bytes(bytes_at(header, 8)?);
    let height = u32::from_be_bytes(bytes_at(header, 12)?);
    if &bytes_at(header, 4)? != b"IHDR" || !SIDES.contains(&width) || !SIDES.contains(&height) {
        return None;
    }

    let mut bytes = [PNG_SIGNATURE, header].concat();
    while bytes.len() <= Icon::MAX_LEN {
        let (chunk, after) = split_chunk(rest)?;
        rest = after;

        match &bytes_at(chunk, 4)? {
            b"PLTE" | b"tRNS" | b"IDAT" => bytes.extend_from_slice(chunk),
            b"IEND" if chunk.len() == CHUNK_OVERHEAD => {
                bytes.extend_from_slice(chunk);
                return (bytes.len() <= Icon::MAX_LEN).then_some(Icon { bytes, width });
            }
            _ => {}
        }
    }
    None
}

/// Returns the first chunk, and what follows it.
fn split_chunk(chunks: &[u8]) -> Option<(&[u8], &[u8])> {
    let len = usize::try_from(u32::from_be_bytes(bytes_at(chunks, 0)?)).ok()?;
    chunks.split_at_checked(len.checked_add(CHUNK_OVERHEAD)?)
}

/// Returns the largest image of an ICO file that is within the limits.
fn largest_in_ico(file: &[u8]) -> Option<Icon> {
    /// Real files have about ten images. Each may cost a pass over the whole file.
    const MAX_IMAGES: u16 = 32;

    let count = u16::from_le_bytes(bytes_at(file, 4)?).min(MAX_IMAGES);
    let (entries, _) = file.get(ICO_HEADER_LEN..)?.as_chunks::<ICO_ENTRY_LEN>();

    entries
        .iter()
        .take(count.into())
        .filter_map(|entry| {
            let len = usize::try_from(u32::from_le_bytes(bytes_at(entry, 8)?)).ok()?;
            let offset = usize::try_from(u32::from_le_bytes(bytes_at(entry, 12)?)).ok()?;
            let image = file.get(offset..)?.get(..len)?;
            png(image).or_else(|| bitmap(image))
        })
        .max_by_key(|icon| (icon.width, icon.bytes.len()))
}

/// Wraps an uncompressed image in an ICO file. The size is taken from the image, which a decoder
/// believes, and not from the directory of the file.
fn bitmap(image: &[u8]) -> Option<Icon> {
    let number_at = |offset| bytes_at(image, offset).map(u32::from_le_bytes);
    let (width, compression) = (number_at(4)?, number_at(16)?);
    // The height includes the mask for transparency.
    let height = number_at(8)? / 2;

    let is_plain = number_at(0)? == BITMAP_HEADER_LEN && compression == 0;
    let fits = ICO_HEADER_LEN + ICO_ENTRY_LEN + image.len() <= Icon::MAX_LEN;
    if !is_plain || !fits || !SIDES.contains(&width) || !SIDES.contains(&height) {
        return None;
    }

    let planes_and_depth: [u8; 4] = bytes_at(image, 12)?;
    let mut bytes = ICO_SIGNATURE.to_vec();
    bytes.extend(1_u16.to_le_bytes());
    bytes.extend([u8::try_from(width).ok()?, u8::try_from(height).ok()?, 0, 0]);
    bytes.extend(planes_and_depth);
    bytes.extend(u32::try_from(image.len()).ok()?.to_le_bytes());
    bytes.extend(ICO_IMAGE_OFFSET.to_le_bytes());
    bytes.extend_from_slice(image);
    Some(Icon { bytes, width })
}

fn bytes_at<const N: usize>(bytes: &[u8], offset: usize) -> Option<[u8; N]> {
    bytes.get(offset..)?.first_chunk().copied()
}
