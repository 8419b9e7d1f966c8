//! Notifications by email, through the SMTP server of the setting `alerts.smtp`.

use covey_cluster_logic::settings::{MailServer, SmtpUrl};
use covey_runner::{CertificateError, http_client::is_loopback};
use lettre::{
    Address, AsyncSmtpTransport, AsyncTransport as _, Message, Tokio1Executor,
    address::AddressError,
    message::{Mailbox, header::ContentType},
    transport::smtp::{self, authentication::Credentials},
};

use super::{
    message::OutgoingMessage,
    quote::{decode, quote_smtp},
};

type SmtpTransport = AsyncSmtpTransport<Tokio1Executor>;

/// Reason why the mail server has not confirmed an email.
#[derive(Debug, thiserror::Error)]
pub(crate) enum MailError {
    /// The settings name no server.
    #[error("no mail server is set: enter one in the setting alerts.smtp")]
    NoServer,
    /// The address of the sender or the recipient is invalid.
    #[error("an email address is invalid: {0}")]
    Address(#[from] AddressError),
    /// The email cannot be encoded.
    #[error("the email is invalid: {0}")]
    Message(#[from] lettre::error::Error),
    /// The certificate of the server was refused; the password was not sent.
    #[error(transparent)]
    Certificate(CertificateError),
    /// The server is unreachable, offers no TLS, or has rejected the login or the email.
    #[error("the mail server did not accept the email: {0}")]
    Smtp(String),
}

/// Sends a notification to an email address.
pub(super) async fn send(
    server: &MailServer,
    recipient: &str,
    message: &OutgoingMessage,
) -> Result<(), MailError> {
    let url = server.url().ok_or(MailError::NoServer)?;
    let explain = |error: smtp::Error| match CertificateError::find(&error) {
        Some(refusal) => MailError::Certificate(refusal),
        None => MailError::Smtp(quote_smtp(&error.to_string(), url.login)),
    };

    let transport = transport(url).map_err(explain)?;
    transport
        .send(email(url, recipient, message)?)
        .await
        .map_err(explain)?;
    Ok(())
}

/// Configures the connection. TLS is required, except for `smtp://` to this computer.
fn transport(url: SmtpUrl<'_>) -> Result<SmtpTransport, smtp::Error> {
    let mut builder = if url.has_implicit_tls {
        SmtpTransport::relay(url.host)?
    } else if is_loopback(url.host) {
        SmtpTransport::builder_dangerous(url.host)
    } else {
        SmtpTransport::starttls_relay(url.host)?
    };

    if let Some(port) = url.port {
        builder = builder.port(port);
    }
    if let Some((user, password)) = url.login {
        builder = builder.credentials(Credentials::new(decode(user), decode(password)));
    }

    Ok(builder.build())
}

/// Builds the email. The sender is taken from the URL, or else is the account or the recipient.
fn email(
    url: SmtpUrl<'_>,
    recipient: &str,
    message: &OutgoingMessage,
) -> Result<Message, MailError> {
    let OutgoingMessage { id, text, link, .. } = message;
    let recipient: Address = recipient.parse()?;

    // Most servers accept only the address of the account as sender.
    let account: Option<Address> = url.login.and_then(|(user, _)| decode(user).parse().ok());
    let sender = match url.from {
        Some(from) => from.parse::<Address>()?,
        None => account.unwrap_or_else(|| recipient.clone()),
    };

    let builder = Message::builder()
        .from(Mailbox::new(Some("Covey".to_owned()), sender))
        .to(recipient.into())
        .subject(text.clone())
        .message_id(Some(format!("<{id}@covey>")))
        .header(ContentType::TEXT_PLAIN);

    let link = link.as_ref().map(|link| format!("\n{link}\n")).unwrap_or_default();
    Ok(builder.body(format!("{}\n{link}", message.body()))?)
}
