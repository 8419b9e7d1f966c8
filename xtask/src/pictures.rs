//! Two container formats for PNG images: `.ico` for Windows, `.icns` for macOS.

/// Encodes an `.ico` file: a directory entry of 16 bytes per image, then the images. `pictures`
/// holds pairs of size and PNG bytes; sizes above 256 are left out.
pub(crate) fn ico(pictures: &[(u32, Vec<u8>)]) -> Vec<u8> {
    const HEADER_BYTES: u32 = 6;
    const ENTRY_BYTES: u32 = 16;

    let small_pictures: Vec<_> = pictures.iter().filter(|(size, _)| *size <= 256).collect();

    // The header has three 16-bit fields: reserved, the type (1 for icons), and the image count.
    let mut out = vec![0, 0, 1, 0];
    let count = u16::try_from(small_pictures.len()).unwrap_or(u16::MAX);
    out.extend(count.to_le_bytes());

    let mut offset = HEADER_BYTES + ENTRY_BYTES * u32::from(count);
    for (size, bytes) in &small_pictures {
        let length = length(bytes);
        // The format writes a side of 256 as 0. The entry declares 1 colour plane and 32 bits per
        // pixel.
        let side = u8::try_from(*size).unwrap_or(0);
        out.extend([side, side, 0, 0, 1, 0, 32, 0]);
        out.extend(length.to_le_bytes());
        out.extend(offset.to_le_bytes());
        offset = offset.saturating_add(length);
    }

    for (_, bytes) in &small_pictures {
        out.extend(bytes);
    }

    out
}

/// Encodes `.icns`: a header, then type, length (these 8 bytes included) and data of each image.
pub(crate) fn icns(pictures: &[(u32, Vec<u8>)]) -> Vec<u8> {
    // Types that hold PNG, from the system's Icon Services.
    const TYPES: [(u32, &[u8; 4]); 7] = [
        (32, b"ic11"),
        (64, b"ic12"),
        (128, b"ic07"),
        (256, b"ic08"),
        (256, b"ic13"),
        (512, b"ic09"),
        (1024, b"ic10"),
    ];

    let mut body = Vec::new();
    for (size, kind) in TYPES {
        if let Some((_, bytes)) = pictures.iter().find(|(picture_size, _)| *picture_size == size) {
            body.extend(kind);
            body.extend(length(bytes).saturating_add(8).to_be_bytes());
            body.extend(bytes);
        }
    }

    let mut out = b"icns".to_vec();
    out.extend(length(&body).saturating_add(8).to_be_bytes());
    out.extend(body);
    out
}

fn length(bytes: &[u8]) -> u32 {
    u32::try_from(bytes.len()).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ico_points_at_each_picture() {
        let file = ico(&[(16, vec![1; 5]), (256, vec![2; 7]), (512, vec![3; 9])]);

        assert_eq!(&file[..6], [0, 0, 1, 0, 2, 0]);
        assert_eq!(&file[6..8], [16, 16]);
        assert_eq!(&file[22..24], [0, 0]);
        assert_eq!(&file[14..22], [5, 0, 0, 0, 38, 0, 0, 0]);
        assert_eq!(&file[30..38], [7, 0, 0, 0, 43, 0, 0, 0]);
        assert_eq!(file.len(), 50);
        assert_eq!(&file[43..], [2; 7]);
    }

    #[test]
    fn icns_counts_its_own_header() {
        let file = icns(&[(128, vec![1; 5])]);

        assert_eq!(&file[..4], b"icns");
        assert_eq!(&file[4..8], [0, 0, 0, 21]);
        assert_eq!(&file[8..12], b"ic07");
        assert_eq!(&file[12..16], [0, 0, 0, 13]);
    }
}
