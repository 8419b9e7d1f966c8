//! Images of a runtime, and the digests that fix them.

use std::collections::BTreeMap;

use crate::agent::Runtime;

/// Digests by the name of their image, each as `sha256:` and 64 hexadecimal digits.
pub type ImageDigests = BTreeMap<String, String>;

/// Returns `true` for `sha256:` and 64 hexadecimal digits.
#[must_use]
pub fn is_digest(text: &str) -> bool {
    let digits = text.strip_prefix("sha256:").unwrap_or_default();
    digits.len() == 64 && digits.bytes().all(|digit| digit.is_ascii_hexdigit())
}

/// Returns the name under which an engine finds an image: `REPOSITORY@DIGEST` if it has a digest.
#[must_use]
pub fn reference(image: &str, digest: Option<&str>) -> String {
    let Some(digest) = digest else { return image.to_owned() };
    let name = image.split_once('@').map_or(image, |(name, _)| name);
    // A colon before the last slash belongs to the port of a registry.
    let tagged = name.rsplit_once(':').filter(|(_, tag)| !tag.contains('/'));
    format!("{}@{digest}", tagged.map_or(name, |(repository, _)| repository))
}

impl Runtime {
    /// Returns the images that are named by a tag, each with its digest if it is fixed.
    #[must_use]
    pub fn tagged_images(&self) -> Vec<(&str, Option<&str>)> {
        let Self::Project(project) = self else { return Vec::new() };
        let tagged = project.services.values().filter(|service| !service.image.contains('@'));
        tagged.map(|service| (service.image.as_str(), service.digest.as_deref())).collect()
    }

    /// Returns the digests of the images that are fixed.
    #[must_use]
    pub fn digests(&self) -> ImageDigests {
        let images = self.tagged_images().into_iter();
        images.filter_map(|(image, digest)| Some((image.to_owned(), digest?.to_owned()))).collect()
    }

    /// Fixes the images that `digests` names, unless they have a digest already.
    pub fn fill_digests(&mut self, digests: &ImageDigests) {
        for (image, digest) in self.images_mut() {
            *digest = digest.take().or_else(|| digests.get(image).cloned());
        }
    }

    /// Removes the digests of the images that `select` picks by name.
    pub fn clear_digests(&mut self, select: impl Fn(&str) -> bool) {
        for (image, digest) in self.images_mut() {
            *digest = digest.take().filter(|_| !select(image));
        }
    }

    /// Removes each digest that `old` has for an image of another name. Such a digest remains from
    /// a changed name, and would keep the former image running.
    pub fn clear_stale_digests(&mut self, old: &Self) {
        let old_digests = old.digests();
        for (image, digest) in self.images_mut() {
            let is_stale = |digest: &String| {
                old_digests.get(image) != Some(digest)
                    && old_digests.values().any(|old_digest| old_digest == digest)
            };
            *digest = digest.take().filter(|digest| !is_stale(digest));
        }
    }

    fn images_mut(&mut self) -> Vec<(&str, &mut Option<String>)> {
        let Self::Project(project) = self else { return Vec::new() };
        let services = project.services.values_mut();
        services.map(|service| (service.image.as_str(), &mut service.digest)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::agent::ProjectService;

    #[test]
    fn digest_takes_the_place_of_the_tag() {
        for (image, expected) in [
            ("postgres:16", "postgres@sha256:1"),
            ("nas:5000/app", "nas:5000/app@sha256:1"),
            ("nas:5000/app:2", "nas:5000/app@sha256:1"),
        ] {
            assert_eq!(reference(image, Some("sha256:1")), expected);
            assert_eq!(reference(image, None), image);
        }
    }

    #[test]
    fn digest_stays_with_its_image_and_never_passes_to_another() {
        let runtime = |image: &str, digest: Option<&str>| {
            let (image, digest) = (image.to_owned(), digest.map(str::to_owned));
            Runtime::standalone(ProjectService { image, digest, ..ProjectService::default() })
        };
        let old = runtime("app:1", Some("old"));
        let next = |mut runtime: Runtime| {
            runtime.clear_stale_digests(&old);
            runtime.fill_digests(&old.digests());
            runtime
        };

        assert_eq!(next(runtime("app:1", None)), old);
        assert_eq!(next(runtime("app:1", Some("new"))), runtime("app:1", Some("new")));
        assert_eq!(next(runtime("app:2", Some("old"))), runtime("app:2", None));
    }
}
