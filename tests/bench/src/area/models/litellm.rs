//! `LiteLLM` as a proxy in front of a model server.

use std::{fs, num::NonZero, path::Path, process::Command, thread::available_parallelism};

use serde_json::json;

use super::KEY;
use crate::{backend::MODEL, error::BenchError, peer::PeerServer, site::Site};

/// Starts `LiteLLM` on the port `from`, with a worker for each CPU, as a proxy for the server on
/// the port `to`. Returns `None` if the virtual environment in `folder` lacks the program.
pub(super) fn start(
    site: &Site,
    folder: &Path,
    from: u16,
    to: u16,
) -> Result<Option<PeerServer>, BenchError> {
    let server = json!({
        "model": format!("openai/{MODEL}"),
        "api_base": format!("http://127.0.0.1:{to}/v1"),
        "api_key": KEY,
    });
    let models = json!([{ "model_name": MODEL, "litellm_params": server }]);
    // JSON is valid YAML.
    let path = site.path().join("litellm.yaml");
    let settings = json!({ "model_list": models });
    let write_result = fs::write(&path, settings.to_string());
    write_result.map_err(BenchError::io("write the settings of LiteLLM"))?;
    let workers = available_parallelism().map_or(1, NonZero::get).to_string();
    let mut litellm = Command::new(folder.join("litellm/bin/litellm"));
    litellm
        .current_dir(site.path())
        .arg("--config")
        .arg(path)
        .args(["--host", "127.0.0.1", "--port", &from.to_string(), "--num_workers", &workers])
        // By default, a worker that is busy for five seconds is killed.
        .args(["--timeout_worker_healthcheck", "60"])
        .env("LITELLM_MASTER_KEY", KEY)
        // Otherwise, LiteLLM downloads a list of prices, and logs each request.
        .env("LITELLM_LOCAL_MODEL_COST_MAP", "True")
        .env("LITELLM_LOG", "ERROR");
    PeerServer::start(&mut litellm)
}
