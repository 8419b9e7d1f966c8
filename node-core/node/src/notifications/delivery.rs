//! Delivery of notifications to one destination.
//!
//! A destination is a webhook, an ntfy topic, or an email address. Its URL, or the mail server's
//! password, may be stored as a secret, which is decrypted anew for each attempt.

use std::time::Duration;

use covey_cluster_logic::settings::{AlertTarget, MailServer};
use covey_runner::http_client::{self, HttpClientError};
use covey_types::secret::{SecretName, SecretValue};
use hyper::StatusCode;
use tokio::time::timeout;

use super::{
    mail::{self, MailError},
    message::OutgoingMessage,
    quote::quote_response,
    service,
};
use crate::base::requests::RequestQueue;

/// Reason why a destination has not confirmed a notification.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DeliveryError {
    /// The server has not answered.
    #[error(transparent)]
    Post(#[from] HttpClientError),
    /// The server rejected the notification, with this explanation.
    #[error("the server answered with status {0}: \"{1}\"")]
    Refused(StatusCode, String),
    /// The server rejected the notification without an explanation.
    #[error("the server answered with status {0}")]
    Status(StatusCode),
    /// The mail server has not confirmed the email.
    #[error(transparent)]
    Mail(#[from] MailError),
    /// This node cannot read the secret with the address or the password.
    #[error("the stored address or password is missing, or only admins can read it")]
    Secret,
    /// The address is no valid URL. The reason is left out, because it may quote a credential.
    #[error("the address is invalid")]
    Address,
    /// The destination did not respond in time.
    #[error("no answer within {} s", TIMEOUT.as_secs())]
    TimedOut,
}

/// Timeout of one attempt. It is short, because a person may be waiting for a test message.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Sends a notification to a destination.
pub(crate) async fn deliver(
    requests: &RequestQueue,
    target: &AlertTarget,
    mail_server: &MailServer,
    message: &OutgoingMessage,
) -> Result<(), DeliveryError> {
    let attempt = send(requests, target, mail_server, message);
    timeout(TIMEOUT, attempt)
        .await
        .unwrap_or(Err(DeliveryError::TimedOut))
}

/// Fills in the secrets of a destination, and sends the message in the destination's format.
async fn send(
    requests: &RequestQueue,
    target: &AlertTarget,
    mail_server: &MailServer,
    message: &OutgoingMessage,
) -> Result<(), DeliveryError> {
    let target = match decrypt_secret(requests, target.secret()).await? {
        Some(url) => target.with_url(url.reveal()),
        None => target.clone(),
    };
    // All attempts carry the same key, so that the receiver can recognize a repeated message.
    let key = ("Idempotency-Key", message.id.as_str());
    let json_headers = [key, ("Content-Type", "application/json")];

    if let AlertTarget::Webhook(url) | AlertTarget::Ntfy(url) = &target
        && let Some((url, body)) = service::request_for(url, message)
    {
        return post(&url, &json_headers, body.to_string()).await;
    }

    match &target {
        AlertTarget::Webhook(url) => post(url, &json_headers, message.to_json().to_string()).await,
        AlertTarget::Ntfy(url) => {
            let (priority, tag) = message.level.ntfy_priority_and_tag();
            let title = message.title_header();
            let mut headers =
                vec![key, ("Title", title.as_str()), ("Priority", priority), ("Tags", tag)];
            if let Some(link) = &message.link {
                headers.push(("Click", link.as_str()));
            }

            post(url, &headers, message.body().to_owned()).await
        }
        AlertTarget::Mail(address) => {
            let password = decrypt_secret(requests, mail_server.secret()).await?;
            let with_password =
                password.map(|password| mail_server.with_password(password.reveal()));
            let server = with_password.as_ref().unwrap_or(mail_server);

            Ok(mail::send(server, address, message).await?)
        }
    }
}

/// Returns the value of `secret`; `None` for a setting that refers to no secret.
async fn decrypt_secret(
    requests: &RequestQueue,
    secret: Option<SecretName>,
) -> Result<Option<SecretValue>, DeliveryError> {
    let Some(name) = secret else { return Ok(None) };

    let result = requests.read(move |node| node.open_secrets(&[name])).await;
    let Ok(Ok(mut values)) = result else {
        return Err(DeliveryError::Secret);
    };

    Ok(values.pop().map(|(_, value)| value))
}

async fn post(url: &str, headers: &[(&str, &str)], body: String) -> Result<(), DeliveryError> {
    match http_client::post(url, headers, body).await {
        Ok((status, _)) if status.is_success() => Ok(()),
        Ok((status, response)) => match quote_response(&response, url) {
            reason if reason.is_empty() => Err(DeliveryError::Status(status)),
            reason => Err(DeliveryError::Refused(status, reason)),
        },
        Err(HttpClientError::Invalid(_)) => Err(DeliveryError::Address),
        Err(error) => Err(error.into()),
    }
}
