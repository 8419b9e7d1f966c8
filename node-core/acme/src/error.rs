//! Errors, worded for the person who has to act on them.

use covey_types::domain::DomainName;

/// Invalid settings of a domain. No server was contacted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SettingsError {
    /// The provider is not in [`PROVIDERS`](crate::PROVIDERS).
    #[error(
        "the DNS provider {0:?} is not supported; see `covey address providers`. You can keep your \
         domain where it is, and delegate a subdomain to a free provider such as deSEC"
    )]
    UnknownProvider(String),
    /// The provider has no such field, or a secret was given as an option.
    #[error("{provider} has no option {key:?}; see `covey address providers`")]
    UnknownField { provider: &'static str, key: String },
    /// A field without a default has no value.
    #[error("{key} is missing ({label})")]
    Missing { key: &'static str, label: &'static str },
    /// A value has the wrong form.
    #[error("{key} must be {expected}")]
    Invalid { key: &'static str, expected: &'static str },
}

/// Failure to obtain a certificate. The text consists of sentences, and contains no secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ObtainError {
    /// The settings come from another version of Covey.
    #[error("The settings of the domain are invalid: {0}.")]
    Settings(#[from] SettingsError),
    /// The name servers do not know the domain, or do not answer.
    #[error(
        "No DNS server answers for {0}. Check the spelling of the domain, its name servers, and \
         the internet connection."
    )]
    NoZone(DomainName),
    /// The name of the TXT record is an alias, which can have no other record (RFC 2181, 10.1).
    #[error(
        "{name} is a CNAME record for {target}, so Covey can't prove there that the domain is \
         yours. Delete that record. If another program needs it, give Covey a subdomain instead."
    )]
    Alias { name: String, target: String },
    /// The TXT record was not created.
    #[error(
        "The DNS provider didn't accept the record that proves the domain is yours ({0}). Check \
         that the token or key is valid and may edit this domain, and enter it again."
    )]
    Provider(String),
    /// The authority did not answer.
    #[error(
        "The certificate authority can't be reached ({0}). Check the internet connection and the \
         computer's clock."
    )]
    Unreachable(String),
    /// The authority did not find the TXT record.
    #[error(
        "The certificate authority couldn't verify the domain ({0}). Check that the domain uses \
         the name servers of this DNS provider, and has no CNAME record named _acme-challenge."
    )]
    Unverified(String),
    /// The authority refused a request, or its answer is unusable.
    #[error("The certificate authority issued no certificate ({0}).")]
    Refused(String),
    /// The caller has ended the attempt.
    #[error("The request was cancelled.")]
    Cancelled,
}
