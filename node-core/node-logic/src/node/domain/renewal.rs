//! Decides which admin obtains the next certificate, and when.
//!
//! Admins take turns after failures, and each stands in shortly after the one before it. No
//! majority is needed: during a partition two admins may both succeed, and either result works.

use std::{sync::Arc, time::Duration};

use covey_types::{NodeId, Wall, domain::WildcardCertificate, event::EventKind};

use crate::{
    node::{Node, admins::AdminSecret},
    outbox::CommandError,
    records::{DomainAttempts, DomainCertificate, DomainRound, SharedKey, SharedValue},
    supervision::summary_of,
};

/// Time after which an attempt without a result is given up. `covey-acme` ends its work earlier.
pub(super) const ATTEMPT_TIMEOUT: Duration = Duration::from_mins(45);
/// Delay after the first failure. Doubled each time, it allows five attempts in the first hour,
/// which is the limit of Let's Encrypt for failed validations.
const FIRST_DELAY: Duration = Duration::from_mins(2);
const MIN_DELAY: Duration = Duration::from_secs(5);
const MAX_DELAY: Duration = Duration::from_hours(6);

impl Node {
    /// Returns the current round of attempts; `None` without a domain.
    #[must_use]
    pub fn domain_round(&self) -> Option<DomainRound> {
        self.domain_attempts().map(|attempts| attempts.round)
    }

    /// Returns `true` if this node should begin to obtain a certificate.
    #[must_use]
    pub fn is_domain_attempt_due(&self) -> bool {
        let Some(attempts) = self.domain_attempts() else {
            return false;
        };
        let due = self.next_domain_attempt(&attempts);
        if self.now.wall < due || self.is_domain_attempt_running(&attempts) {
            return false;
        }

        // A computer that is cut off would record failures that the cluster does not have.
        if !self.can_judge() || self.is_resuming() || !self.now.wall.is_set() {
            return false;
        }

        let issuers = self.domain_issuers();
        let turns = issuers
            .iter()
            .cycle()
            .skip(usize::try_from(attempts.count).unwrap_or(0));
        let own_turn = (0_u32..)
            .zip(turns.take(issuers.len()))
            .find(|(_, node)| **node == self.me);
        own_turn.is_some_and(|(rank, _)| self.now.wall >= due + self.domain_back_off(1) * rank)
    }

    /// Returns `true` if new settings can keep the certificate, so that only their token needs a
    /// test. Let's Encrypt issues five certificates a week for the same name.
    #[must_use]
    pub fn is_token_test_enough(&self) -> bool {
        let Some((config, certificate)) =
            self.gossip.domain_config().zip(self.gossip.domain_certificate())
        else {
            return false;
        };

        let (new, old) = (&config.settings, &certificate.settings);
        let is_duplicate =
            new.name == old.name && new.acme_url == old.acme_url && new.acme_root == old.acme_root;
        let is_untested = certificate.version != config.version
            && self
                .domain_attempts()
                .is_some_and(|attempts| !attempts.is_token_proven);
        let readers = self.admin_secret_readers(AdminSecret::DomainKey, certificate.id);
        let is_key_safe =
            readers.contains(&self.me) && readers.iter().all(|node| self.is_admin(*node));

        is_duplicate && is_untested && is_key_safe && self.now.wall < certificate.renews()
    }

    /// Returns the delay that follows the latest attempt if it fails.
    #[must_use]
    pub fn domain_retry_delay(&self) -> Duration {
        self.domain_back_off(self.domain_attempts().map_or(0, |attempts| attempts.count))
    }

    /// Returns the admins that are online and whose system has the DNS providers' clients.
    #[must_use]
    pub fn possible_domain_issuers(&self) -> Vec<NodeId> {
        let mut admins = self.admins();
        admins.retain(|node| {
            let os = summary_of(&self.gossip, *node).map(|summary| summary.os.as_str());
            self.membership.is_present(*node) && !matches!(os, None | Some("macos" | "windows"))
        });
        admins
    }

    /// Returns the possible issuers that have the credentials, fixed computers first.
    pub(super) fn domain_issuers(&self) -> Vec<NodeId> {
        let Some(config) = self.gossip.domain_config() else {
            return Vec::new();
        };

        let possible = self.possible_domain_issuers();
        let mut issuers = self.admin_secret_readers(AdminSecret::DomainAccess, config.version);
        issuers.retain(|node| possible.contains(node));
        issuers.sort_by_key(|node| self.local_view().is_portable(*node));
        issuers
    }

    /// Returns the attempts of the current round, which may be zero; `None` without a domain.
    pub(super) fn domain_attempts(&self) -> Option<DomainAttempts> {
        let config = self.gossip.domain_config()?;
        let replaces = self.gossip.domain_certificate().map(|certificate| certificate.id);

        let stored = self.gossip.shared().get(&SharedKey::DomainAttempts);
        if let Some(SharedValue::DomainAttempts(attempts)) = stored
            && attempts.round.version == config.version
            && attempts.round.replaces == replaces
        {
            return Some(DomainAttempts::clone(attempts));
        }

        let round = DomainRound { version: config.version, replaces, requested: None };
        Some(DomainAttempts {
            round,
            count: 0,
            running: None,
            at: config.changed,
            error: None,
            is_token_proven: false,
        })
    }

    /// Returns the time of the regular renewal; `None` if `round` needs a certificate at once.
    pub(super) fn regular_domain_renewal(&self, round: DomainRound) -> Option<Wall> {
        let certificate = self.gossip.domain_certificate()?;
        let is_proven =
            certificate.version == round.version || self.domain_attempts()?.is_token_proven;
        let is_adequate = is_proven && round.requested.is_none();
        is_adequate.then(|| certificate.renews())
    }

    pub(super) fn next_domain_attempt(&self, attempts: &DomainAttempts) -> Wall {
        let renewal = self.regular_domain_renewal(attempts.round).unwrap_or_default();

        // The time of a clock that was ahead must not postpone the renewal.
        if self.now.wall.is_far_behind(attempts.at) {
            return renewal;
        }
        renewal.max(attempts.at + self.domain_back_off(attempts.count))
    }

    /// Returns `true` if an admin has begun an attempt, and has not left or restarted since.
    pub(super) fn is_domain_attempt_running(&self, attempts: &DomainAttempts) -> bool {
        let Some(node) = attempts.running else { return false };

        // An attempt that this node began with its clock ahead would not time out until that date.
        if node == self.me && self.now.wall.is_far_behind(attempts.at) {
            return false;
        }

        self.is_present_admin(node)
            && summary_of(&self.gossip, node).is_some_and(|summary| summary.started <= attempts.at)
            && self.now.wall.since(attempts.at) < ATTEMPT_TIMEOUT
    }

    fn domain_back_off(&self, failures: u32) -> Duration {
        back_off(failures, self.gossip.domain_certificate().map(DomainCertificate::lifetime))
    }

    pub(super) fn request_domain_renewal(&mut self) {
        let Some(attempts) = self.domain_attempts() else { return };

        let at = self.now.wall;
        let round = DomainRound { requested: Some(at), ..attempts.round };
        self.share_domain_attempts(DomainAttempts {
            round,
            count: 0,
            running: None,
            at,
            ..attempts
        });
    }

    pub(super) fn begin_domain_attempt(&mut self, round: DomainRound) -> Result<(), CommandError> {
        let current = self.domain_attempts().filter(|attempts| attempts.round == round);
        let Some(mut attempts) = current.filter(|_| self.is_domain_attempt_due()) else {
            return Err(CommandError::Invalid { field: "round", value: format!("{round:?}") });
        };

        attempts.count = attempts.count.saturating_add(1);
        attempts.running = Some(self.me);
        attempts.at = self.now.wall;
        self.share_domain_attempts(attempts);
        Ok(())
    }

    pub(super) fn fail_domain_attempt(&mut self, round: DomainRound, error: String) {
        // The settings may have changed, or another admin may have taken over while this one slept.
        if let Some(mut attempts) = self.domain_attempts()
            && attempts.round == round
            && attempts.running == Some(self.me)
        {
            attempts.running = None;
            attempts.at = self.now.wall;
            attempts.error = Some(error);
            self.share_domain_attempts(attempts);
        }
    }

    pub(super) fn accept_domain_token(&mut self, round: DomainRound) {
        if self.domain_round() == Some(round) && self.is_token_test_enough() {
            self.share_domain_attempts(DomainAttempts {
                round: DomainRound { requested: None, ..round },
                count: 0,
                running: None,
                at: self.now.wall,
                error: None,
                is_token_proven: true,
            });
        } else {
            self.fail_domain_attempt(round, "The certificate needs a renewal.".to_owned());
        }
    }

    pub(super) fn store_domain_certificate(
        &mut self,
        round: DomainRound,
        new: &WildcardCertificate,
    ) {
        let version = round.version;
        let Some(config) = self.gossip.domain_config().filter(|it| it.version == version) else {
            return;
        };

        let settings = config.settings.clone();
        let id = self.out.random_below(u64::MAX);
        let certificate =
            DomainCertificate { id, version, settings, issued: new.issued, expires: new.expires };

        // Accepting this certificate would start the next renewal at once, without end.
        if certificate.renews() <= self.now.wall {
            let error = format!(
                "The new certificate already looks old to {}. Correct that computer's clock.",
                self.profile.name
            );
            return self.fail_domain_attempt(round, error);
        }

        // In this order, no admin is without the key of the current certificate.
        self.seal_admin_secret(AdminSecret::DomainKey, id, &new.pem);
        self.out
            .event(EventKind::DomainCertified { domain: certificate.settings.name.clone() });
        let value = SharedValue::DomainCertificate(Arc::new(certificate));
        self.out.write_shared(SharedKey::DomainCertificate, value);
        self.delete_admin_envelopes(AdminSecret::DomainKey, Some(id));
    }

    fn share_domain_attempts(&mut self, attempts: DomainAttempts) {
        let value = SharedValue::DomainAttempts(Arc::new(attempts));
        self.out.write_shared(SharedKey::DomainAttempts, value);
    }
}

/// Returns the delay after a number of failures. It is at most a twentieth of the certificate's
/// `lifetime`, so that several attempts fit into the last third.
fn back_off(failures: u32, lifetime: Option<Duration>) -> Duration {
    let Some(doublings) = failures.checked_sub(1) else {
        return Duration::ZERO;
    };

    let limit = lifetime.map_or(MAX_DELAY, |lifetime| (lifetime / 20).clamp(MIN_DELAY, MAX_DELAY));
    FIRST_DELAY.saturating_mul(2_u32.saturating_pow(doublings)).min(limit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sixth_attempt_comes_after_the_first_hour() {
        let sixth: Duration = (0..=5).map(|failures| back_off(failures, None)).sum();

        assert!(sixth > Duration::from_hours(1));
    }

    #[test]
    fn back_off_is_limited_by_the_lifetime() {
        assert_eq!(back_off(u32::MAX, Some(Duration::from_hours(90 * 24))), MAX_DELAY);
        assert_eq!(back_off(9, Some(Duration::from_mins(2))), Duration::from_secs(6));
    }
}
