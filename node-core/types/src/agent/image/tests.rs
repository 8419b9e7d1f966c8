//! Names of images, and pins across edits.

use super::*;
use crate::agent::Project;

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
fn name_without_a_registry_is_on_docker_hub() {
    for (image, expected) in [
        ("postgres:16", ["docker.io", "postgres", "16"]),
        ("index.docker.io/library/postgres", ["docker.io", "postgres", "latest"]),
        ("owner/app:2@sha256:1", ["docker.io", "owner/app", "2"]),
        ("nas:5000/library/app", ["nas:5000", "library/app", "latest"]),
        ("localhost/app", ["localhost", "app", "latest"]),
    ] {
        let name = ImageName::parse(image);

        assert_eq!([name.registry, name.path, name.tag], expected);
    }
}

#[test]
fn pin_stays_with_its_image_and_never_passes_to_another() {
    let old = runtime("app:1", Some("digest"), Some("id"));
    let next = |mut runtime: Runtime| {
        runtime.inherit_image_state(&old);
        runtime
    };

    assert_eq!(next(runtime("app:1", None, None)), old);
    assert_eq!(
        next(runtime("app:1", Some("new"), Some("id"))),
        runtime("app:1", Some("new"), None)
    );
    assert_eq!(next(runtime("app:2", Some("digest"), Some("id"))), runtime("app:2", None, None));
}

#[test]
fn built_image_is_in_no_registry_even_with_a_digest() {
    let pin = Some("sha256:1".to_owned());
    let pulled =
        PinnedImage { name: "app".to_owned(), digest: pin.clone(), id: pin, never_pull: false };

    assert!(pulled.remote_reference().is_some());
    assert_eq!(PinnedImage { never_pull: true, ..pulled }.remote_reference(), None);
}

#[test]
fn services_with_one_tag_keep_their_own_pins() {
    let project = |ids: [Option<&str>; 2]| {
        let names = ["web", "worker"].map(str::to_owned).into_iter();
        let services = names.zip(ids.map(|id| service("app:1", None, id))).collect();
        Runtime::Project(Project { services, ..Project::default() })
    };
    let (old, mut edited) = (project([Some("new"), Some("old")]), project([None, None]));

    edited.inherit_image_state(&old);

    assert_eq!(edited, old);
}

fn runtime(image: &str, digest: Option<&str>, id: Option<&str>) -> Runtime {
    Runtime::standalone(service(image, digest, id))
}

fn service(image: &str, digest: Option<&str>, id: Option<&str>) -> ProjectService {
    let (digest, image_id) = (digest.map(str::to_owned), id.map(str::to_owned));
    ProjectService { image: image.to_owned(), digest, image_id, ..ProjectService::default() }
}
