//! Requests that use a language model, as opposed to those that manage its server or account.
//!
//! Paths are compared with lists byte by byte, before any decoding. A path with dot segments,
//! escapes, doubled slashes or capitals is in no list, however a server would read that path.

/// Paths of OpenAI's API, and of its common extensions, at which a POST request runs a model.
pub const INFERENCE_PATHS: [&str; 17] = [
    "/v1/chat/completions",
    "/v1/completions",
    "/v1/responses",
    "/v1/embeddings",
    "/v1/moderations",
    "/v1/audio/speech",
    "/v1/audio/transcriptions",
    "/v1/audio/translations",
    "/v1/images/generations",
    "/v1/images/edits",
    "/v1/responses/input_tokens",
    "/v1/messages",
    "/v1/messages/count_tokens",
    "/v1/fim/completions",
    "/v1/rerank",
    "/v1/reranking",
    "/v1/score",
];

/// Headers with which some servers and proxies let a client replace the method or the path.
pub const OVERRIDE_HEADERS: [&str; 5] = [
    "x-http-method-override",
    "x-http-method",
    "x-method-override",
    "x-original-url",
    "x-rewrite-url",
];
