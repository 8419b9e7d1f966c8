//! Delivery of notifications to one destination.

use std::time::Duration;

use covey_host::http_client::{self, HttpClientError};
use covey_state::settings::{AlertTarget, MailServer};
use hyper::StatusCode;
use tokio::time::timeout;

use super::{
    mail::{self, MailError},
    message::AlertMessage,
};

/// Reason why a destination has not confirmed a notification.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DeliveryError {
    /// The server has not answered.
    #[error(transparent)]
    Post(#[from] HttpClientError),
    /// The server rejected the notification.
    #[error("the server answered with status {0}")]
    Status(StatusCode),
    /// The mail server has not confirmed the email.
    #[error(transparent)]
    Mail(#[from] MailError),
    /// The destination did not respond in time.
    #[error("no answer within {} s", TIMEOUT.as_secs())]
    TimedOut,
}

/// Timeout of an attempt; a person may wait for the outcome.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Sends a notification to a destination.
pub(crate) async fn deliver(
    target: &AlertTarget,
    mail_server: &MailServer,
    message: &AlertMessage,
) -> Result<(), DeliveryError> {
    let key = ("Idempotency-Key", message.id.as_str());
    let attempt = async {
        match target {
            AlertTarget::Webhook(url) => {
                let headers = [key, ("Content-Type", "application/json")];
                post(url, &headers, message.details.to_string()).await
            }
            AlertTarget::Ntfy(url) => {
                let (priority, tag) = message.level.ntfy_priority_and_tag();
                let title = ("Title", message.level.title());
                let headers = [key, title, ("Priority", priority), ("Tags", tag)];
                post(url, &headers, message.text.clone()).await
            }
            AlertTarget::Mail(address) => Ok(mail::send(mail_server, address, message).await?),
        }
    };
    timeout(TIMEOUT, attempt).await.unwrap_or(Err(DeliveryError::TimedOut))
}

async fn post(url: &str, headers: &[(&str, &str)], body: String) -> Result<(), DeliveryError> {
    let status = http_client::post(url, headers, body).await?;
    if status.is_success() { Ok(()) } else { Err(DeliveryError::Status(status)) }
}
