//! One ACME order, from the account to the certificate (RFC 8555, section 7.4).

use std::{pin::pin, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use covey_types::{
    Wall,
    domain::{DomainAccess, DomainSettings, WildcardCertificate},
    event::Excerpt,
    secret::SecretValue,
};
use instant_acme::{
    Account, AuthorizationStatus, ChallengeType, Error, Identifier, Key, LetsEncrypt, NewOrder,
    Order, OrderStatus, RetryPolicy,
};
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use x509_parser::{pem::parse_x509_pem, time::ASN1Time};

use crate::{
    dns::Zone,
    error::ObtainError,
    http::{AuthorityClient, root_cause},
    provider::{RecordChange, TxtRecord},
};

/// Directory of the default certificate authority.
pub const LETS_ENCRYPT: &str = LetsEncrypt::Production.url();

const POLLING: RetryPolicy = RetryPolicy::new().backoff(1.5).timeout(Duration::from_mins(2));
/// Value of the TXT record if the authority remembers an earlier proof. The record is created
/// anyway, so that a wrong token is reported at once and not at the next renewal.
const TOKEN_TEST: &str = "covey-token-test";

/// Generates the key of an ACME account; `None` if the system provides no randomness.
#[must_use]
pub fn new_account_key() -> Option<SecretValue> {
    let (_, pkcs8) = Key::generate_pkcs8().ok()?;
    SecretValue::new(STANDARD.encode(pkcs8.secret_pkcs8_der())).ok()
}

/// Obtains a certificate for `*.DOMAIN` with a new key, and accepts the authority's terms.
///
/// This takes up to half an hour with a slow DNS provider. To stop early, complete `cancelled`:
/// dropping the future leaves a harmless TXT record behind.
///
/// # Errors
///
/// See [`ObtainError`].
pub async fn obtain(
    settings: &DomainSettings,
    access: &DomainAccess,
    cancelled: impl Future<Output = ()>,
) -> Result<WildcardCertificate, ObtainError> {
    let mut cancelled = pin!(cancelled);
    let name = format!("_acme-challenge.{}", settings.name);

    let (mut order, proof) = tokio::select! {
        result = Box::pin(place_order(settings, access)) => result?,
        () = &mut cancelled => return Err(ObtainError::Cancelled),
    };
    let zone = challenge_zone(settings, &name).await?;

    let value = proof.as_deref().unwrap_or(TOKEN_TEST);
    let record = TxtRecord { zone: &zone.name, name: &name, value };
    record.change(RecordChange::Add, settings, access).await?;

    let completion = Box::pin(async {
        if proof.is_some() {
            Box::pin(zone.await_record(&record)).await;
            validate(&mut order).await?;
        }
        finalize(&mut order).await
    });
    let result = tokio::select! {
        result = completion => result,
        () = cancelled => Err(ObtainError::Cancelled),
    };

    remove_record(&record, settings, access).await;
    result
}

/// Creates and removes the challenge's TXT record, without contacting the authority.
///
/// # Errors
///
/// Fails if the zone is not found, or the DNS provider refuses the record.
pub async fn test_token(
    settings: &DomainSettings,
    access: &DomainAccess,
) -> Result<(), ObtainError> {
    let name = format!("_acme-challenge.{}", settings.name);
    let zone = challenge_zone(settings, &name).await?;

    let record = TxtRecord { zone: &zone.name, name: &name, value: TOKEN_TEST };
    record.change(RecordChange::Add, settings, access).await?;
    remove_record(&record, settings, access).await;
    Ok(())
}

async fn challenge_zone(settings: &DomainSettings, name: &str) -> Result<Zone, ObtainError> {
    let Some(zone) = Box::pin(Zone::find(settings, name)).await else {
        return Err(ObtainError::NoZone(settings.name.clone()));
    };
    if let Some(target) = Box::pin(zone.explicit_alias(name)).await {
        return Err(ObtainError::Alias { name: name.to_owned(), target });
    }
    Ok(zone)
}

async fn remove_record(record: &TxtRecord<'_>, settings: &DomainSettings, access: &DomainAccess) {
    if let Err(error) = record.change(RecordChange::Remove, settings, access).await {
        tracing::warn!(%error, zone = record.zone, "cannot remove the ACME challenge's TXT record");
    }
}

/// Returns a new order with the value of its TXT record; `None` if the domain is proven already.
async fn place_order(
    settings: &DomainSettings,
    access: &DomainAccess,
) -> Result<(Order, Option<String>), ObtainError> {
    let pkcs8 = STANDARD
        .decode(access.account_key.reveal())
        .map_err(|_| Error::KeyRejected)?;
    let pkcs8 = PrivatePkcs8KeyDer::from(pkcs8);
    let key = (Key::from_pkcs8_der(pkcs8.clone_key())?, PrivateKeyDer::Pkcs8(pkcs8));

    // For a known key, the authority returns the existing account (section 7.3.1).
    let builder = Account::builder_with_http(Box::new(AuthorityClient::new(settings)?));
    let (account, _) = builder.create_from_key(key, settings.acme_url.clone()).await?;

    let identifiers = [Identifier::Dns(format!("*.{}", settings.name))];
    let mut order = account.new_order(&NewOrder::new(&identifiers)).await?;
    let proof = challenge_value(&mut order).await?;
    Ok((order, proof))
}

async fn challenge_value(order: &mut Order) -> Result<Option<String>, Error> {
    let mut authorizations = order.authorizations();
    let mut authorization = authorizations.next().await.ok_or("authorization")??;
    if authorization.status == AuthorizationStatus::Valid {
        return Ok(None);
    }

    let challenge = authorization.challenge(ChallengeType::Dns01).ok_or("DNS challenge")?;
    Ok(Some(challenge.key_authorization().dns_value()))
}

/// Asks the authority to look up the TXT record, and waits for its verdict.
async fn validate(order: &mut Order) -> Result<(), ObtainError> {
    submit_challenge(order).await?;
    let status = order.poll_ready(&POLLING).await;
    if matches!(status, Ok(OrderStatus::Ready)) {
        return Ok(());
    }

    // The reason is usually in the challenge, and not in the order.
    let reason = match challenge_error(order).await {
        Some(reason) => reason,
        None => format!("the order is {:?}", status?),
    };
    Err(ObtainError::Unverified(Excerpt::new(&reason).into()))
}

async fn submit_challenge(order: &mut Order) -> Result<(), Error> {
    let mut authorizations = order.authorizations();
    let mut authorization = authorizations.next().await.ok_or("authorization")??;
    let mut challenge = authorization.challenge(ChallengeType::Dns01).ok_or("DNS challenge")?;
    challenge.set_ready().await
}

async fn challenge_error(order: &mut Order) -> Option<String> {
    let mut authorizations = order.authorizations();
    let mut authorization = authorizations.next().await?.ok()?;
    let state = authorization.refresh().await.ok()?;
    state
        .challenges
        .iter()
        .find_map(|challenge| challenge.error.as_ref()?.detail.clone())
}

async fn finalize(order: &mut Order) -> Result<WildcardCertificate, ObtainError> {
    let key = order.finalize().await?;
    let chain = order.poll_certificate(&POLLING).await?;

    read_certificate(&chain, &key)
        .ok_or_else(|| ObtainError::Refused("its answer is not a usable certificate".to_owned()))
}

fn read_certificate(chain: &str, key: &str) -> Option<WildcardCertificate> {
    let (_, first) = parse_x509_pem(chain.as_bytes()).ok()?;
    let leaf = first.parse_x509().ok()?;

    Some(WildcardCertificate {
        pem: SecretValue::new(format!("{}\n{key}", chain.trim_end())).ok()?,
        issued: to_wall(leaf.validity().not_before)?,
        expires: to_wall(leaf.validity().not_after)?,
    })
}

fn to_wall(time: ASN1Time) -> Option<Wall> {
    u64::try_from(time.timestamp()).ok()?.checked_mul(1_000).map(Wall)
}

impl From<Error> for ObtainError {
    fn from(error: Error) -> Self {
        let reason = match error {
            Error::Other(cause) => return Self::Unreachable(root_cause(&*cause)),
            Error::Api(problem) => problem.detail.or(problem.r#type).unwrap_or_default(),
            Error::Json(_) => "its answer is not ACME: it is down, or its URL is wrong".to_owned(),
            error => error.to_string(),
        };
        Self::Refused(Excerpt::new(&reason).into())
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, KeyPair, date_time_ymd};

    use super::*;

    #[test]
    fn validity_is_read_from_the_certificate() {
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::new(["*.example.org".to_owned()]).unwrap();
        params.not_before = date_time_ymd(2020, 1, 1);
        params.not_after = date_time_ymd(2020, 1, 2);
        let chain = params.self_signed(&key).unwrap().pem();

        let certificate = read_certificate(&chain, &key.serialize_pem()).unwrap();

        assert_eq!(certificate.issued, Wall(1_577_836_800_000));
        assert_eq!(certificate.expires.since(certificate.issued), Duration::from_hours(24));
        assert_eq!(read_certificate("<html>", ""), None);
    }
}
