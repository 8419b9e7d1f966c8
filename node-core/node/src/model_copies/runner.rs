//! Receiver of copies: checks requests, and works through the queue, one copy at a time.
//!
//! A request is checked before it enters the queue, so that the requester learns of a refusal at
//! once. The rights of the requester are checked again for each attempt, because a copy may wait
//! for a long time. `pull` or `gguf` then transfers the bytes.

use std::time::Duration;

use covey_net::Net;
use covey_runner::Host;
use covey_types::{NodeId, agent::ProgramPolicy, certificate::Role};
use tokio::time::{sleep, timeout};

use super::{
    gguf::{self, GgufDownload},
    layers,
    message::{CopyError, CopySource, ModelCopyState, ModelCopyView, ModelListing, SourceItem},
    pull::{self, OllamaPull},
    queue::{CopyQueue, CopyRecord},
    reader::{SourceReader, unreachable_source},
};
use crate::base::{Base, requests::RequestQueue};

/// Pause before the next attempt of an interrupted copy.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Timeout for the checks of a request. It is shorter than the timeout of the request itself.
const CHECK_TIMEOUT: Duration = Duration::from_secs(20);
/// Maximum length of a model's name in bytes, the same limit as in the cluster's list of models.
const MAX_NAME_LEN: usize = 256;

/// Parts of the node that a copy needs; cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct CopyRunner {
    net: Net,
    host: Host,
    requests: RequestQueue,
    queue: CopyQueue,
}

/// Connection to a source whose model has passed the checks.
struct CheckedCopySource {
    reader: SourceReader,
    listing: ModelListing,
    total_bytes: u64,
}

/// Works on the pending copies, until the node stops.
pub(super) async fn run(base: Base, runner: CopyRunner) {
    tokio::select! {
        () = base.inputs.closed() => {}
        () = runner.work() => {}
    }
}

impl CopyRunner {
    pub(super) fn new(base: &Base, queue: CopyQueue) -> Self {
        Self {
            net: base.net.clone(),
            host: base.host.clone(),
            requests: base.requests.clone(),
            queue,
        }
    }

    /// Queues a copy from the first of `sources` that passes all checks. If none does, returns the
    /// error of the first source.
    pub(super) async fn accept(
        &self,
        requester: NodeId,
        sources: Vec<CopySource>,
    ) -> Result<ModelCopyView, CopyError> {
        let search = async {
            let mut first_error = None;
            for source in sources {
                match self.check(requester, source).await {
                    Ok(record) => return Ok(record),
                    Err(error) => first_error = first_error.or(Some(error)),
                }
            }
            Err(first_error.unwrap_or_else(unreachable_source))
        };

        let record = timeout(CHECK_TIMEOUT, Box::pin(search))
            .await
            .map_err(|_| unreachable_source())??;
        self.queue.add(record).await
    }

    /// Checks that a copy from `source` can begin, and returns its record for the queue.
    async fn check(&self, requester: NodeId, source: CopySource) -> Result<CopyRecord, CopyError> {
        let model = source.item.name().to_owned();
        if model.len() > MAX_NAME_LEN {
            return Err(CopyError::refused("the name of the model is too long"));
        }

        let CheckedCopySource { listing, total_bytes, .. } = self.open(requester, &source).await?;
        if let ModelListing::Ollama { manifest } = &listing {
            // `has_model` fails if a different model already has this name, which a copy must never
            // replace. Only that error matters here.
            let ollama = pull::find_ollama(&self.host).await?;
            pull::has_model(ollama, &model, manifest).await?;
        }

        let view = ModelCopyView {
            model,
            from: source.node,
            to: self.net.node(),
            state: ModelCopyState::Queued,
            done_bytes: 0,
            total_bytes,
            reason: None,
            path: None,
        };
        Ok(CopyRecord::new(view, source.item, requester))
    }

    /// Connects to a source, and checks its model and the rights of `requester`.
    async fn open(
        &self,
        requester: NodeId,
        source: &CopySource,
    ) -> Result<CheckedCopySource, CopyError> {
        let (reader, listing) = SourceReader::open(&self.net, source).await?;

        let views = self
            .requests
            .view_now()
            .await
            .map_err(|_| CopyError::interrupted("the receiving computer is shutting down"))?;
        let member = match views.nodes.iter().find(|node| node.id == requester) {
            Some(member) if member.role >= Role::Operator => member,
            _ => {
                return Err(CopyError::refused(
                    "the computer that asked for the copy is no longer an operator",
                ));
            }
        };

        let sizes: Vec<u64> = match (&listing, &source.item) {
            (ModelListing::Gguf(files), _) => {
                gguf::check_names(files)?;
                files.iter().map(|file| file.size).collect()
            }
            (ModelListing::Ollama { .. }, SourceItem::File { .. }) => return Err(gguf::not_gguf()),
            (ModelListing::Ollama { manifest }, SourceItem::Served { .. }) => {
                // Sharing an Ollama lets others use its models, but not install new ones. So the
                // request must come from this node, unless this node lets others run programs.
                let is_own_request = member.this;
                let is_open_to_cluster = views
                    .nodes
                    .iter()
                    .any(|node| node.this && node.programs == ProgramPolicy::Cluster);
                if !is_own_request && !is_open_to_cluster {
                    return Err(CopyError::refused(
                        "the receiving computer does not let other computers run programs, or \
                         change its Ollama; start the copy on that computer",
                    ));
                }
                layers::parse(manifest)?.iter().map(|layer| layer.size).collect()
            }
        };

        let total_bytes = sizes.into_iter().fold(0, u64::saturating_add);
        Ok(CheckedCopySource { reader, listing, total_bytes })
    }

    /// Makes one attempt for each pending copy, and repeats that after a change or a pause.
    async fn work(&self) {
        let mut changes = self.queue.changes();
        loop {
            // A change from here on starts the next round without a pause.
            changes.mark_unchanged();
            self.queue.sweep().await;

            for record in self.queue.pending() {
                // A copy that is cancelled or replaced stops at once.
                tokio::select! {
                    biased;
                    () = self.queue.withdrawn(&record) => {}
                    result = Box::pin(self.attempt(&record)) => {
                        self.queue.settle(&record, result).await;
                    }
                }
                self.queue.sweep().await;
            }

            if self.queue.save_error().is_some() {
                self.queue.try_save().await;
            }

            let needs_retry = !self.queue.pending().is_empty() || self.queue.save_error().is_some();
            tokio::select! {
                _ = changes.changed() => {}
                () = sleep(RETRY_INTERVAL), if needs_retry => {}
            }
        }
    }

    /// Copies a model until it is complete or a step fails. Returns the path of the first GGUF
    /// file, or `None` for a model that went into Ollama.
    async fn attempt(&self, record: &CopyRecord) -> Result<Option<String>, CopyError> {
        let source = record.source();
        let CheckedCopySource { reader, listing, total_bytes } =
            self.open(record.requester, &source).await?;
        let verified = self.queue.begin(record, &listing, total_bytes);
        let progress = |done_bytes: u64| self.queue.set_progress(record, done_bytes);

        match &listing {
            ModelListing::Ollama { manifest } => {
                // The pull opens a separate tunnel for each range that it reads.
                drop(reader);

                let ollama = pull::find_ollama(&self.host).await?;
                let pull = OllamaPull {
                    ollama,
                    net: &self.net,
                    source: &source,
                    manifest,
                    progress: &progress,
                };
                pull.run().await?;
                Ok(None)
            }
            ModelListing::Gguf(files) => {
                let folder = &*self.queue.folder;
                let drafts = self.queue.drafts(&record.view.model);
                let download =
                    GgufDownload { reader, folder, drafts: &drafts, verified, progress: &progress };
                download.run(files).await?;
                Ok(files
                    .first()
                    .map(|file| folder.join(&file.name).display().to_string()))
            }
        }
    }
}
