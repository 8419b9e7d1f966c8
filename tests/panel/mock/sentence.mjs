// Stand-ins for the sentences that a node sends with events, alerts and rules.

const RULE_TITLES = { node_lost: "Offline", cpu: "High CPU" };
const PRECEDENCES = { epoch: "newer instance", earlier: "claimed first" };

const spaced = (name) => name.replaceAll("_", " ");

export const ruleTitle = (rule) => RULE_TITLES[rule] ?? spaced(rule);

export function alertSentence(rule, subject) {
  return rule === "node_lost"
    ? [subject, " is offline"]
    : [ruleTitle(rule), " on ", subject];
}

export function eventSentence(fact, origin) {
  const { kind, name, node } = fact;
  if (kind === "reported") return [fact.type];
  if (kind === "member_down") return [{ node }, " went offline"];
  if (kind === "claim_lost") {
    const reason = `: ${PRECEDENCES[fact.reason]}`;
    return [
      { node: origin },
      " stopped its duplicate of ",
      { agent: name },
      reason,
    ];
  }
  const subject = kind.startsWith("agent_")
    ? { agent: name }
    : { node: node ?? origin };
  return [subject, `: ${spaced(kind)}`];
}
