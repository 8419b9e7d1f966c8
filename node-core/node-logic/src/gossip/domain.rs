//! Typed access to the shared values of the domain.

use covey_types::domain::DomainName;

use super::GossipState;
use crate::records::{DomainCertificate, DomainConfig, SharedKey, SharedValue};

impl GossipState {
    pub(crate) fn domain_config(&self) -> Option<&DomainConfig> {
        match self.shared().get(&SharedKey::DomainConfig)? {
            SharedValue::DomainConfig(config) => Some(config),
            _ => None,
        }
    }

    /// Returns the certificate in use, which may have expired.
    pub(crate) fn domain_certificate(&self) -> Option<&DomainCertificate> {
        // An admin that has missed the removal of the domain may have renewed the certificate.
        self.domain_config()?;

        match self.shared().get(&SharedKey::DomainCertificate)? {
            SharedValue::DomainCertificate(certificate) => Some(certificate),
            _ => None,
        }
    }

    /// Returns the domain of the certificate, or the configured domain before the first one.
    pub(crate) fn served_domain(&self) -> Option<&DomainName> {
        let configured = &self.domain_config()?.settings.name;
        Some(
            self.domain_certificate()
                .map_or(configured, |certificate| &certificate.settings.name),
        )
    }
}
