//! Requests that use a language model, as opposed to those that manage its server or account.
//!
//! The lists below are allowlists, and a path must match byte for byte, before any decoding.
//! Servers differ in how they read `..`, percent escapes, doubled slashes and capitals. By not
//! normalizing such paths, we avoid allowing one that a server would take for a management request.

/// Paths of the OpenAI-compatible API and its common extensions at which a POST runs a model.
pub const INFERENCE_PATHS: [&str; 19] = [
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
    "/v1/responses/compact",
    "/v1/responses/input_tokens",
    "/v1/chat/completions/input_tokens",
    "/v1/messages",
    "/v1/messages/count_tokens",
    "/v1/fim/completions",
    "/v1/rerank",
    "/v1/reranking",
    "/v1/score",
];

/// Paths of the API of Ollama at which a POST runs or describes a model.
pub const OLLAMA_MODEL_PATHS: [&str; 5] =
    ["/api/chat", "/api/generate", "/api/embed", "/api/embeddings", "/api/show"];

/// Further paths at which a POST runs or describes a model, specific to one kind of server.
const NATIVE_POST_PATHS: [&str; 24] = [
    // LM Studio.
    "/api/v0/chat/completions",
    "/api/v0/completions",
    "/api/v0/embeddings",
    // The server of llama.cpp.
    "/chat/completions",
    "/completion",
    "/completions",
    "/responses",
    "/chat/completions/input_tokens",
    "/responses/input_tokens",
    "/audio/transcriptions",
    "/embedding",
    "/embeddings",
    "/infill",
    "/rerank",
    "/reranking",
    "/tokenize",
    "/detokenize",
    "/apply-template",
    // vLLM.
    "/classify",
    "/pooling",
    "/score",
    "/v2/rerank",
    // The server of koboldcpp.
    "/api/v1/generate",
    "/api/extra/generate/stream",
];

/// Paths at which a GET request reads the models, the health or the chat page of a server. `/slots`
/// of llama.cpp is absent, because it may show the prompts of other clients.
const GET_PATHS: [&str; 19] = [
    "/",
    "/index.html",
    "/bundle.js",
    "/bundle.css",
    "/favicon.ico",
    "/health",
    "/v1/health",
    "/ping",
    "/version",
    "/metrics",
    "/props",
    "/models",
    "/v1/models",
    "/api/tags",
    "/api/ps",
    "/api/version",
    "/api/v0/models",
    "/api/v1/models",
    "/api/v1/model",
];

/// Prefixes of further paths for GET requests: single models, and the files of the chat page of
/// llama.cpp, whose names contain hashes.
const GET_PREFIXES: [&str; 2] = ["/v1/models/", "/_app/"];

/// Headers with which some servers and proxies let a client replace the method or the path.
pub const OVERRIDE_HEADERS: [&str; 5] = [
    "x-http-method-override",
    "x-http-method",
    "x-method-override",
    "x-original-url",
    "x-rewrite-url",
];

/// Returns `true` if the cluster's common address for all models accepts a POST to `path`.
#[must_use]
pub fn runs_model(path: &str) -> bool {
    INFERENCE_PATHS.contains(&path) || OLLAMA_MODEL_PATHS.contains(&path)
}

/// Returns `true` if a request merely uses a model server, and does not manage it. `path` is the
/// path as it was sent, without the query.
#[must_use]
pub fn is_use(method: &str, path: &str) -> bool {
    match method {
        "POST" => is_post_path(path),
        "GET" | "HEAD" => is_get_path(path),
        "OPTIONS" => is_post_path(path) || is_get_path(path),
        _ => false,
    }
}

fn is_post_path(path: &str) -> bool {
    runs_model(path) || NATIVE_POST_PATHS.contains(&path)
}

fn is_get_path(path: &str) -> bool {
    if GET_PATHS.contains(&path) {
        return true;
    }

    // The rest of the path is checked too, because `..` or an escape could leave the prefix.
    GET_PREFIXES
        .into_iter()
        .any(|prefix| path.strip_prefix(prefix).is_some_and(is_plain_path))
}

/// Returns `true` for a relative path such as `library/qwen2.5:7b`, which cannot lead elsewhere.
fn is_plain_path(path: &str) -> bool {
    path.split('/').all(|segment| {
        segment.starts_with(|c: char| c.is_ascii_alphanumeric())
            && segment
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "._-:@".contains(c))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_that_run_or_list_models_are_a_use() {
        for (method, path) in [
            ("POST", "/v1/chat/completions"),
            ("POST", "/api/chat"),
            ("OPTIONS", "/api/chat"),
            ("POST", "/v1/responses/compact"),
            ("POST", "/v1/chat/completions/input_tokens"),
            ("POST", "/audio/transcriptions"),
            ("GET", "/_app/immutable/assets/bundle.HCjcCZFH.css"),
            ("HEAD", "/"),
            ("GET", "/api/tags"),
            ("GET", "/v1/models/library/qwen2.5:7b"),
        ] {
            assert!(is_use(method, path), "{method} {path}");
        }
    }

    #[test]
    fn management_is_refused_with_every_method() {
        let ollama = ["/api/pull", "/api/push", "/api/create", "/api/copy", "/api/delete"];
        let llama = ["/slots", "/slots/0", "/lora-adapters", "/models/load", "/models/unload"];
        let others = ["/v1/load_lora_adapter", "/sleep", "/api/v1/models/download", "/api/blobs/a"];

        for path in ollama.into_iter().chain(llama).chain(others) {
            for method in ["GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS", "CONNECT"] {
                assert!(!is_use(method, path), "{method} {path}");
            }
        }
        assert!(!is_use("POST", "/props") && !is_use("POST", "/models"));
        assert!(!is_use("DELETE", "/v1/models/qwen"));
    }

    #[test]
    fn no_spelling_of_a_path_leads_to_management() {
        for path in [
            "/api/chat/../pull",
            "/api/chat/",
            "/api/%70ull",
            "//api/pull",
            "/API/PULL",
            "/api/chat;/../pull",
            "/v1/models/../../slots",
            "/v1/models/a/../../../slots",
            "/v1/models/%2e%2e/%2e%2e/slots",
            "/v1/models/a%2F..%2F..%2F..%2Fslots",
            "/v1/models/a\\..\\..\\..\\slots",
            "/v1/models//slots",
            "/_app/../slots",
        ] {
            assert!(!is_use("GET", path) && !is_use("POST", path), "{path}");
        }
    }
}
