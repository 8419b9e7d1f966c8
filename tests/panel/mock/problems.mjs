// Entries of the list of problems, as a node writes them.

const remedy = (label, line, action, more = {}) => ({
  ...{ label, line: `covey ${line}`, action },
  ...{ warning: null, snapshot_taken: null, ...more },
});
const open = (label, line, place) =>
  remedy(label, line, { command: "open", arguments: { place: `#/${place}` } });
const viewNode = ({ id, name }) =>
  open(`View ${name}`, "node ls", `computers/${id}`);

export const problem = (kind, subject, text, more = {}) => ({
  ...{ kind, subject, text, severity: "critical", detail: "", since: null },
  ...{ remedies: [], rule: null, alerted: null, ...more },
});

export const noQuorum = () =>
  problem(
    "no_quorum",
    { cluster: "c0" },
    "No majority: 1 of 2 needed voters reachable",
    { detail: "Locks, settings and tasks are refused." },
  );

export const survivor = () =>
  problem(
    "no_quorum",
    { cluster: "c0" },
    "Jobs and schedules continue on this computer",
    {
      severity: "notice",
      detail:
        "Locks, exclusive agents, payments, sessions and settings wait for the other computer.",
    },
  );

export const cutOff = ({ id }, since) =>
  problem(
    "cut_off",
    { node: id },
    "This computer is cut off: no connection to any other",
    {
      since,
      remedies: [open("Check connection", "doctor", "computers?do=check")],
    },
  );

export const nodeDown = (node, since) =>
  problem("node_down", { node: node.id }, `No connection to ${node.name}`, {
    detail: "Start Covey there, or check its power and network.",
    ...{ since, remedies: [viewNode(node)] },
  });

export const diskFault = (kind, node, text, detail) =>
  problem(kind, { node: node.id }, text, {
    detail,
    remedies: [
      kind === "store_damaged"
        ? remedy("Set the database aside", "node store quarantine", null)
        : viewNode(node),
    ],
  });

export const agentFailed = (name) =>
  problem("agent_failed", { agent: name }, `${name} keeps crashing`, {
    detail: "exited with code 1: RuntimeError: no route to the warehouse",
    remedies: [
      open("View logs", `logs ${name}`, `agents/${name}?tab=logs`),
      remedy("Restart", `restart ${name}`, {
        command: "agent.restart",
        arguments: { name },
      }),
    ],
  });

export const agentUnplaced = (name) =>
  problem("agent_unplaced", { agent: name }, `No node can run ${name}`, {
    ...{ severity: "warning", detail: "no eligible node" },
    remedies: [open("View placement", `agent why ${name}`, `agents/${name}`)],
  });

export const oneAdmin = () =>
  problem("one_admin", { cluster: "c0" }, "Only one admin", {
    severity: "notice",
    detail:
      "Without it, no computer can join. Give another member the role Admin.",
    remedies: [
      open("Change roles", "node role NODE admin", "computers?view=membership"),
    ],
  });

/** The problem of an alert about busy processors; a notice once it is acknowledged or muted. */
export const highCpu = ({ subject, value, state, muted, raised }, name) =>
  problem("threshold", subject, `High CPU on ${name}: ${value} %`, {
    severity: state === "active" && muted === null ? "warning" : "notice",
    ...{ since: raised, remedies: [open("View alert", "alert", "load")] },
  });

export const dataWaiting = (name, holder, target, taken) =>
  problem(
    "data_waiting",
    { agent: name },
    `${name} waits for ${holder}, which may have its newest data`,
    {
      detail: `It continues without a loss when ${holder} is back.`,
      remedies: [
        remedy(
          `Start on ${target}`,
          `data accept-loss ${name}`,
          { command: "data.accept_loss", arguments: { name } },
          {
            warning: `${name} starts without the changes after the snapshot. If ${holder} returns, its version is kept as a conflict.`,
            snapshot_taken: taken,
          },
        ),
      ],
    },
  );

export const scheduleFailed = (name, since) =>
  problem(
    "schedule_failed",
    { schedule: name },
    `Schedule ${name} failed: exited with code 1`,
    {
      ...{ severity: "warning", since },
      remedies: [
        open("View runs", `schedule show ${name}`, "load?tab=tasks"),
        remedy("Run now", `schedule run ${name}`, {
          command: "schedule.run",
          arguments: { name },
        }),
      ],
    },
  );
