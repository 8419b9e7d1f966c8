//! View and problems of the domain. Every member derives them, also while no admin is up.

use covey_types::{
    alert::Subject,
    domain::{DomainCertificateView, DomainSettings, DomainState, DomainView},
};

use super::renewal::ATTEMPT_TIMEOUT;
use crate::{
    node::{Node, headline::list_or_count},
    problems::{ProblemKind, ProblemSeverity, ProblemView, Remedy},
    records::DomainAttempts,
};

impl Node {
    /// Returns the settings of the domain and the state of its certificate.
    #[must_use]
    pub fn domain_view(&self) -> Option<DomainView> {
        let settings = self.domain_settings()?;
        let attempts = self.domain_attempts()?;

        let renewal = self.regular_domain_renewal(attempts.round);
        let state = if self.is_domain_attempt_running(&attempts) {
            DomainState::Requesting
        } else if attempts.count > 0 && attempts.error.is_some() {
            DomainState::Failed
        } else if renewal.is_some_and(|renewal| self.now.wall < renewal) {
            DomainState::Ready
        } else {
            DomainState::Requesting
        };

        let next_attempt = self.next_domain_attempt(&attempts).max(self.now.wall);
        let certificate = self.gossip.domain_certificate().map(|it| DomainCertificateView {
            domain: it.settings.name.clone(),
            issued: it.issued,
            expires: it.expires,
            renews: it.renews(),
        });
        Some(DomainView {
            name: settings.name,
            provider: settings.provider,
            options: settings.options,
            acme_url: settings.acme_url,
            state,
            certificate,
            error: attempts.error,
            next_attempt: (state == DomainState::Failed).then_some(next_attempt),
            issuers: self.domain_issuers(),
        })
    }

    pub(in crate::node) fn domain_problems(&self) -> Vec<ProblemView> {
        let failure = self.domain_renewal_problem();
        failure
            .into_iter()
            .chain(self.exposed_token_problem())
            .chain(self.domain_record_problem())
            .collect()
    }

    fn domain_record_problem(&self) -> Option<ProblemView> {
        // The record is the step after the first certificate.
        self.gossip.domain_certificate()?;
        let finding = self.domain_record()?;
        let fault = finding.fault.clone()?;

        let text = format!("Names under {} don't lead to your cluster", finding.domain);
        Some(
            self.domain_problem(ProblemKind::Unreachable, text)
                .severity(ProblemSeverity::Warning)
                .detail(fault),
        )
    }

    fn domain_renewal_problem(&self) -> Option<ProblemView> {
        let config = self.gossip.domain_config()?;
        let name = &config.settings.name;
        let attempts = self.domain_attempts()?;
        let mut detail = self.domain_renewal_obstacle(&attempts)?;

        if let Some(certificate) = self.gossip.domain_certificate() {
            let domain = &certificate.settings.name;
            if certificate.expires <= self.now.wall {
                let text = format!("The certificate for *.{domain} has expired");
                let problem = self
                    .domain_problem(ProblemKind::HttpsFailing, text)
                    .severity(ProblemSeverity::Critical);
                return Some(problem.detail(detail).since(certificate.expires));
            }

            let time_left = match certificate.expires.since(self.now.wall).as_secs() / 86_400 {
                0 | 1 => "less than two days".to_owned(),
                days => format!("{days} days"),
            };
            detail = format!(
                "{detail} The current certificate for *.{domain} stays in use, and expires in \
                 {time_left}."
            );
            if certificate.version != config.version && !attempts.is_token_proven {
                detail = format!(
                    "{detail} It won't be renewed, because the settings that obtained it were \
                     replaced. Before then, make the new settings work, or enter the earlier ones \
                     again with a valid token: {}.",
                    settings_phrase(&certificate.settings)
                );
            }
        }

        let text = format!("Covey can't get a certificate for *.{name}");
        Some(self.domain_problem(ProblemKind::HttpsFailing, text).detail(detail))
    }

    /// Returns the reason why a certificate that is due does not arrive, as sentences.
    fn domain_renewal_obstacle(&self, attempts: &DomainAttempts) -> Option<String> {
        // A renewal may wait for a sleeping admin: of 90 days, until 20 are left.
        let certificate = self.gossip.domain_certificate();
        let is_overdue =
            certificate.is_some_and(|it| self.now.wall > it.renews() + it.lifetime() / 9);
        let is_stalled = self.regular_domain_renewal(attempts.round).is_none()
            && self.now.wall.since(attempts.at) > ATTEMPT_TIMEOUT;

        let obstacle = match &attempts.error {
            None if !is_overdue && !is_stalled => return None,
            _ if self.domain_issuers().is_empty() => {
                "No admin that runs Linux and has the DNS provider's token is online. Switch one \
                 on, or enter the domain and the token again."
                    .to_owned()
            }
            Some(error) => format!("{error} Covey tries again by itself."),
            None => "The renewal is late. Run `covey address renew` to try again now.".to_owned(),
        };
        Some(obstacle)
    }

    fn exposed_token_problem(&self) -> Option<ProblemView> {
        let readers = self.domain_token_readers().into_iter();
        let former_admins = readers.filter(|node| !self.is_admin(*node));
        let names =
            Vec::from_iter(former_admins.map(|node| self.subject_name(&Subject::Node(node))));
        if names.is_empty() {
            return None;
        }

        let names = list_or_count(&Vec::from_iter(names.iter().map(String::as_str)), "computers");
        let text = format!("A former admin may still have your DNS provider's token: {names}");
        Some(self.domain_problem(ProblemKind::SecretExposed, text).detail(
            "If you still have that computer, or have erased it, dismiss this problem. Otherwise, \
             delete the token at your DNS provider, and enter the domain again with a new token. \
             Covey replaces the certificate by itself, but the copy on that computer stays valid \
             until it expires.",
        ))
    }

    fn domain_problem(&self, kind: ProblemKind, text: String) -> ProblemView {
        ProblemView::new(kind, Subject::Cluster(self.cluster()), text)
            .remedy(Remedy::view_address())
    }
}

fn settings_phrase(settings: &DomainSettings) -> String {
    let DomainSettings { name, provider, options, acme_url, .. } = settings;
    let mut parts = vec![format!("domain {name}, provider {provider}")];
    parts.extend(options.iter().map(|(key, value)| format!("{key} {value}")));
    format!("{}, authority {acme_url}", parts.join(", "))
}
