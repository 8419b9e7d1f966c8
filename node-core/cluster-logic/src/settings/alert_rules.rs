//! User-defined alert rules, and their text format.
//!
//! Users write their own rules into a setting. The rule `late: agent worker queue > 100 for 30s`
//! raises the alert `late` once the metric `queue` of the agent `worker` has been above 100 for 30
//! seconds. This file parses and prints the rules; it does not evaluate them.

use std::{fmt, str::FromStr, time::Duration};

use covey_types::{
    alert::{AlertRule, MetricSubject, Subject},
    ids::NodeId,
    metric::Metric,
    short_name::ShortName,
};

use crate::settings::{Names, parse_span, write_span};

/// Rule that compares a metric with a limit.
#[derive(Clone, Debug, PartialEq)]
pub struct MetricRule {
    pub name: ShortName,
    pub subjects: RuleSubjects,
    /// Name of the metric. It is kept as text, because the rule may come from a node with a newer
    /// version of Covey, which knows more metrics.
    metric: String,
    /// Raises an alert below the limit instead of above.
    pub below: bool,
    pub limit: f32,
    /// Time that the metric must be beyond the limit.
    pub after: Duration,
}

/// The agents or nodes that a rule watches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RuleSubjects {
    /// Agents with matching names.
    Agents(Names),
    /// Node by its name or the beginning of its id, or `*` for all nodes.
    Nodes(String),
}

/// List of rules with different names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MetricRules(Vec<MetricRule>);

/// Error of a list of rules.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MetricRuleError {
    /// The text does not follow the format.
    #[error("expected a rule like \"late: agent worker queue > 100 for 30s\" instead of {rule:?}")]
    Syntax { rule: String },
    /// Two rules have the same name.
    #[error("two rules have the name {name}")]
    Repeated { name: ShortName },
    /// A rule has the same name as a built-in rule.
    #[error("the name {name} belongs to a rule of Covey")]
    Reserved { name: ShortName },
    /// No such metric exists for the subjects.
    #[error("there is no metric {metric} for the rule {name}")]
    UnknownMetric { name: ShortName, metric: String },
}

// `Eq` is sound because the parser accepts only finite limits, never NaN.
impl Eq for MetricRule {}

impl MetricRule {
    /// Minimum length of an id prefix, which is the length that screens show.
    const MIN_ID_LEN: usize = 8;

    /// Returns whether the rule watches agents or nodes.
    #[must_use]
    pub fn subject_kind(&self) -> MetricSubject {
        match self.subjects {
            RuleSubjects::Agents(_) => MetricSubject::Agent,
            RuleSubjects::Nodes(_) => MetricSubject::Node,
        }
    }

    /// Returns the metric; `None` if this version does not know the metric.
    #[must_use]
    pub fn metric(&self) -> Option<Metric> {
        Metric::find(&self.metric, self.subject_kind())
    }

    /// Share of a limit by which a value must be on its safe side before an alert clears. The gap
    /// keeps a metric that hovers around the limit from raising the alert again and again.
    pub const CLEAR_MARGIN_PERCENT: u8 = 10;

    /// Returns the limit at which an alert clears. For the rule `> 100`, this is 90.
    #[must_use]
    pub fn clear_limit(&self) -> f32 {
        let distance = self.limit.abs() * f32::from(Self::CLEAR_MARGIN_PERCENT) / 100.0;
        if self.below {
            self.limit + distance
        } else {
            self.limit - distance
        }
    }

    /// Returns `true` if the rule may apply to a subject. A rule for nodes matches every node here,
    /// because the subject lacks the node's name; [`Self::covers_node`] gives the exact answer.
    #[must_use]
    pub fn covers(&self, subject: &Subject) -> bool {
        match &self.subjects {
            RuleSubjects::Agents(names) => subject.agent().is_some_and(|name| names.has(name)),
            RuleSubjects::Nodes(_) => subject.node().is_some(),
        }
    }

    /// Returns `true` if the rule applies to a node with this name.
    #[must_use]
    pub fn covers_node(&self, node: NodeId, name: &str) -> bool {
        let RuleSubjects::Nodes(selector) = &self.subjects else {
            return false;
        };
        if selector == "*" || selector == name {
            return true;
        }

        // Any other selector can only be the beginning of an id.
        selector.len() >= Self::MIN_ID_LEN && node.to_string().starts_with(selector)
    }
}

impl MetricRules {
    /// Empty list.
    pub const NONE: Self = Self(Vec::new());

    /// Returns all rules in order.
    pub fn iter(&self) -> impl Iterator<Item = &MetricRule> {
        self.0.iter()
    }

    /// Returns the rule with this name.
    #[must_use]
    pub fn get(&self, name: ShortName) -> Option<&MetricRule> {
        self.0.iter().find(|rule| rule.name == name)
    }

    /// Checks that no rule has the name of a built-in rule, and that the metrics exist.
    ///
    /// Built-in rules and metrics differ between versions of Covey. If the state machine ran this
    /// check, nodes could disagree about a change. So only the node that proposes it checks.
    pub(super) fn check_names(&self) -> Result<(), MetricRuleError> {
        for rule in &self.0 {
            let name = rule.name;
            if AlertRule::ALL.iter().any(|built_in| built_in.name() == name.as_str()) {
                return Err(MetricRuleError::Reserved { name });
            }
            if rule.metric().is_none() {
                return Err(MetricRuleError::UnknownMetric { name, metric: rule.metric.clone() });
            }
        }
        Ok(())
    }
}

/// Parses rules separated by line breaks or semicolons.
impl FromStr for MetricRules {
    type Err = MetricRuleError;

    fn from_str(text: &str) -> Result<Self, MetricRuleError> {
        let mut rules = Self::NONE;
        for line in text.split(['\n', ';']).map(str::trim).filter(|line| !line.is_empty()) {
            let Some(rule) = parse(line) else {
                return Err(MetricRuleError::Syntax { rule: line.to_owned() });
            };
            if rules.get(rule.name).is_some() {
                return Err(MetricRuleError::Repeated { name: rule.name });
            }
            rules.0.push(rule);
        }

        Ok(rules)
    }
}

/// Parses `NAME: agent|node PATTERN METRIC >|< LIMIT for SPAN`.
fn parse(rule: &str) -> Option<MetricRule> {
    let words: Vec<&str> = rule.split_whitespace().collect();
    let &[name, kind, pattern, metric, comparison, limit, "for", span] = words.as_slice() else {
        return None;
    };

    let name: ShortName = name.strip_suffix(':')?.parse().ok()?;
    let subjects = match kind {
        "agent" if !pattern.contains(',') => RuleSubjects::Agents(pattern.parse().ok()?),
        "node" => RuleSubjects::Nodes(pattern.to_owned()),
        _ => return None,
    };

    // Only the spelling is checked, because a later version of Covey may know more metrics.
    if !metric.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9' | '_' | '-')) {
        return None;
    }

    let below = match comparison {
        ">" => false,
        "<" => true,
        _ => return None,
    };
    let limit: f32 = limit.replace('_', "").parse().ok()?;
    if !limit.is_finite() {
        return None;
    }

    let after = parse_span(span)?;
    Some(MetricRule { name, subjects, metric: metric.to_owned(), below, limit, after })
}

/// Formats the rules in the syntax of [`FromStr`].
impl fmt::Display for MetricRules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rules: Vec<String> = self.0.iter().map(ToString::to_string).collect();
        f.write_str(&rules.join("; "))
    }
}

impl fmt::Display for MetricRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, subjects, metric, below, limit, after } = self;
        match subjects {
            RuleSubjects::Agents(names) => write!(f, "{name}: agent {names}")?,
            RuleSubjects::Nodes(node) => write!(f, "{name}: node {node}")?,
        }

        let comparison = if *below { '<' } else { '>' };
        write!(f, " {metric} {comparison} {limit} for {}", write_span(*after))
    }
}
