//! Measurements of one cluster, and their output formats.

/// Measurements of one cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct Figures {
    pub(crate) nodes: usize,
    pub(crate) names: usize,
    /// Latency from the acceptance of a change to its arrival at a node: the median over all
    /// changes and nodes.
    pub(crate) change_p50_ms: f64,
    /// Maximum of the same latency.
    pub(crate) change_max_ms: f64,
    /// Messages per change, over all nodes.
    pub(crate) change_messages: u64,
    /// Bytes per change, over all nodes.
    pub(crate) change_bytes: u64,
    /// Bytes per second and idle node: failure detection.
    pub(crate) idle_detect_bytes: u64,
    /// Bytes per second and idle node: anti-entropy.
    pub(crate) idle_repair_bytes: u64,
    /// Memory of a node.
    pub(crate) node_kib: u64,
    /// Time from the start of a node until its state has converged.
    pub(crate) join_ms: f64,
    /// Bytes that all nodes send during the join, without heartbeats.
    pub(crate) join_bytes: u64,
    /// Bytes per second and node under churn, in the worst second, without heartbeats.
    pub(crate) churn_bytes: u64,
    /// Maximum change latency under churn.
    pub(crate) churn_change_max_ms: f64,
}

const TABLE_HEADER: &str = "\
| nodes × names | change p50 / max, ms | messages, bytes a change | idle bytes/s a node: heartbeats + \
repair | KiB a node | join, ms / bytes | churn of 1 %/min: bytes/s a node, change max, ms |
| --- | ---: | ---: | ---: | ---: | ---: | ---: |";

/// Formats measurements as a Markdown table.
pub(crate) fn table(rows: &[Figures]) -> String {
    let lines = rows.iter().map(|row| {
        format!(
            "| {} × {} | {:.1} / {:.1} | {}, {} | {} + {} | {} | {:.0} / {} | {}, {:.1} |",
            row.nodes,
            with_separators(u64::try_from(row.names).unwrap_or(u64::MAX)),
            row.change_p50_ms,
            row.change_max_ms,
            with_separators(row.change_messages),
            with_separators(row.change_bytes),
            with_separators(row.idle_detect_bytes),
            with_separators(row.idle_repair_bytes),
            with_separators(row.node_kib),
            row.join_ms,
            with_separators(row.join_bytes),
            with_separators(row.churn_bytes),
            row.churn_change_max_ms,
        )
    });
    std::iter::once(TABLE_HEADER.to_owned())
        .chain(lines)
        .collect::<Vec<_>>()
        .join("\n")
}

impl Figures {
    /// Formats each measurement as a JSON object, like the other areas of the benchmark.
    pub(crate) fn lines(&self) -> Vec<String> {
        let integer = |figure: u64| figure.to_string();
        let one_decimal = |figure: f64| format!("{figure:.1}");
        [
            ("change_p50", "ms", one_decimal(self.change_p50_ms)),
            ("change_max", "ms", one_decimal(self.change_max_ms)),
            ("change_messages", "count", integer(self.change_messages)),
            ("change_bytes", "bytes", integer(self.change_bytes)),
            ("idle_detect", "B/s", integer(self.idle_detect_bytes)),
            ("idle_repair", "B/s", integer(self.idle_repair_bytes)),
            ("node", "KiB", integer(self.node_kib)),
            ("join", "ms", one_decimal(self.join_ms)),
            ("join_bytes", "bytes", integer(self.join_bytes)),
            ("churn", "B/s", integer(self.churn_bytes)),
            ("churn_change_max", "ms", one_decimal(self.churn_change_max_ms)),
        ]
        .map(|(name, unit, value)| {
            let Self { nodes, names, .. } = self;
            format!(
                "{{\"area\":\"scale\",\"name\":\"{name}_{nodes}x{names}\",\"value\":{value},\
                 \"unit\":\"{unit}\",\"n\":1,\"min\":{value},\"max\":{value}}}"
            )
        })
        .into()
    }
}

/// Formats a number with thousands separators.
fn with_separators(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}
