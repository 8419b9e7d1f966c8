//! Finds the links to icons in a page. This is no full HTML parser: a wrong link costs one request.

use std::cmp::Reverse;

/// Maximum number of links that are tried.
const MAX_LINKS: usize = 3;
/// Maximum length of a link in bytes.
const MAX_LINK_LEN: usize = 1_024;
/// Side in pixels from which an icon is sharp on a dense screen.
const SHARP_SIDE: u32 = 64;
/// Side of an `apple-touch-icon` that states none.
const TOUCH_SIDE: u32 = 180;

/// Links of a page, as it has written them.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct IconLinks {
    /// Value of `<base href>`.
    pub(crate) base: Option<String>,
    /// Icons, the most suitable first.
    pub(crate) icons: Vec<String>,
}

/// Returns the links to the raster icons of a page.
pub(crate) fn icon_links(html: &str) -> IconLinks {
    let mut base = None;
    let mut icons = Vec::new();

    for text in html.split('<').skip(1) {
        let tag = text.split_once('>').map_or(text, |(tag, _)| tag);
        let Some((name, rest)) = tag.split_once(|c: char| c.is_ascii_whitespace()) else {
            continue;
        };

        if name.eq_ignore_ascii_case("base") && base.is_none() {
            base = href(rest);
        } else if name.eq_ignore_ascii_case("link") {
            icons.extend(icon_side(rest).zip(href(rest)).filter(|(_, link)| is_raster(link)));
        }
    }

    // The smallest icon that is sharp comes first, because a larger one may exceed the limits.
    icons.sort_by_key(|(side, _)| (Reverse((*side).min(SHARP_SIDE)), *side));
    let icons = icons.into_iter().map(|(_, link)| link).take(MAX_LINKS).collect();
    IconLinks { base, icons }
}

/// Returns the side that a `<link>` states for its icon, or 0; `None` for other kinds of links.
fn icon_side(attributes: &str) -> Option<u32> {
    let relations = attribute(attributes, "rel")?.to_ascii_lowercase();
    let default = relations
        .split_ascii_whitespace()
        .find_map(|relation| match relation {
            "icon" => Some(0),
            "apple-touch-icon" | "apple-touch-icon-precomposed" => Some(TOUCH_SIDE),
            _ => None,
        })?;

    let width = attribute(attributes, "sizes").and_then(|sizes| sizes.split(['x', 'X']).next());
    Some(width.and_then(|width| width.parse().ok()).unwrap_or(default))
}

fn href(attributes: &str) -> Option<String> {
    let link = attribute(attributes, "href").filter(|link| link.len() <= MAX_LINK_LEN)?;
    Some(link.trim().replace("&amp;", "&"))
}

/// Returns `false` for a link that is not worth a request.
fn is_raster(link: &str) -> bool {
    !link.is_empty() && !link.starts_with("data:") && !link.contains(".svg")
}

/// Returns the value of an attribute, which may be in double quotes, single quotes or none.
fn attribute<'a>(mut attributes: &'a str, wanted: &str) -> Option<&'a str> {
    loop {
        let (names, rest) = attributes.split_once('=')?;
        let rest = rest.trim_start();
        let (value, rest) = match rest.split_at_checked(1) {
            Some((quote @ ("\"" | "'"), quoted)) => quoted.split_once(quote)?,
            _ => rest
                .split_once(|c: char| c.is_ascii_whitespace())
                .unwrap_or((rest, "")),
        };

        // Attributes without a value may precede the name.
        let name = names.split_ascii_whitespace().next_back();
        if name.is_some_and(|name| name.eq_ignore_ascii_case(wanted)) {
            return Some(value);
        }
        attributes = rest;
    }
}
