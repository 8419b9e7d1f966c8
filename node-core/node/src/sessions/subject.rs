//! Stores and loads session subjects that are too long for the Raft log.
//!
//! The subject is the text that a session is about, such as a patch to review. For a long subject,
//! the log has only an excerpt and the id of the stored text. Other members fetch the text from the
//! *origin*, the node that started the session, or from any member that has a copy.

use std::path::Path;

use covey_blobs::{ContentError, ContentStore, FileChunk};
use covey_cluster_logic::sessions::StoredSubject;
use covey_types::{ContentId, NodeId};

use crate::blob_transfer::{Content, ContentFetchError};

/// Reason why a stored subject cannot be read. Nothing changed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SubjectError {
    /// The files are on no reachable member, or the store failed.
    #[error(transparent)]
    Unavailable(#[from] ContentFetchError),
    /// The text exceeds [`StoredSubject::MAX_BYTES`]: divide it among several sessions.
    #[error(
        "the subject has more than {} MiB: divide it among several sessions",
        StoredSubject::MAX_BYTES >> 20
    )]
    TooLong,
    /// The stored files are not the text of a subject.
    #[error("the subject is not a text in UTF-8")]
    NotText,
}

impl From<ContentError> for SubjectError {
    fn from(error: ContentError) -> Self {
        Self::Unavailable(error.into())
    }
}

/// Stores a subject on this node, and offers it to the members.
pub(crate) async fn store(content: &Content, text: String) -> Result<StoredSubject, SubjectError> {
    if text.len() > StoredSubject::MAX_BYTES {
        return Err(SubjectError::TooLong);
    }

    let bytes = text.len() as u64;
    let id = content
        .run(move |store| store.put_bytes(StoredSubject::FILE, text.as_bytes()))
        .await?;
    content.provide(id);

    Ok(StoredSubject { content: id, bytes })
}

/// Returns the text of a stored subject, which is fetched from `origin` or any other provider.
pub(crate) async fn load(
    content: &Content,
    id: ContentId,
    origin: NodeId,
) -> Result<String, SubjectError> {
    // The guard keeps the store from evicting the text between the fetch and the read.
    let _guard = content.store().guard();
    content.fetch(id, &[origin]).await?;
    content.run(move |store| Ok(read(store, id))).await?
}

/// Copies a subject to this node, so that the session outlasts the loss of `origin`.
pub(super) async fn replicate(content: Content, id: ContentId, origin: NodeId) {
    match content.fetch(id, &[origin]).await {
        Ok(()) => content.provide(id),
        Err(error) => tracing::debug!(%error, "the subject of a session is not copied"),
    }
}

/// Reads a subject that is in the local store.
fn read(store: &ContentStore, id: ContentId) -> Result<String, SubjectError> {
    // The caller chooses `id`, and the ids of agents' data snapshots are not secret. Refuse those,
    // or anyone could read a file of an agent by naming its snapshot as the subject of a session.
    let root = store.object(&id.into())?.ok_or(ContentError::Missing(id))?;
    if ContentStore::agent_of(&root).is_some() {
        return Err(SubjectError::NotText);
    }

    let mut bytes = Vec::new();
    for chunk in store.file_chunks(id, Path::new(StoredSubject::FILE))? {
        let part = match chunk {
            FileChunk::Inline(part) => part,
            FileChunk::Object(object) => store.object(&object)?.ok_or(ContentError::Missing(id))?,
        };
        bytes.extend(part);

        if bytes.len() > StoredSubject::MAX_BYTES {
            return Err(SubjectError::TooLong);
        }
    }

    String::from_utf8(bytes).map_err(|_| SubjectError::NotText)
}

#[cfg(test)]
mod tests {
    use covey_types::Name;

    use super::*;

    #[test]
    fn subject_is_read_whole_but_never_from_a_data_folder() {
        let folder = tempfile::tempdir().unwrap();
        let store = ContentStore::open(folder.path().join("content"), 1 << 30).unwrap();
        let text = "ä line of a patch\n".repeat(40_000);
        let id = store.put_bytes(StoredSubject::FILE, text.as_bytes()).unwrap();
        let data = store.put_as_data(&Name::new("db").unwrap(), id).unwrap().content;

        assert_eq!(read(&store, id).unwrap(), text);
        assert!(matches!(read(&store, data), Err(SubjectError::NotText)));
    }
}
