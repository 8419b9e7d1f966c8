// Parts of the node's summary of the cluster, which Home shows in different places.

/** Beginning of the node's last sentence, if agents use folders that snapshots leave out. */
const LEFT_OUT = "Covey takes no snapshots of";

/** Splits the summary. A sentence that is not recognized stays in `data`, and so in the headline. */
export function splitSummary(summary: string) {
  const [computers = ""] = /^\d+ computers? (?:is|are) on.*?\.(?= |$)/u.exec(summary) ?? [];
  const end = summary.includes(LEFT_OUT) ? summary.indexOf(LEFT_OUT) : summary.length;

  return {
    computers,
    data: summary.slice(computers.length, end).trim(),
    leftOut: summary.slice(end),
  };
}
