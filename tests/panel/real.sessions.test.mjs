// Runs one session of each protocol on three real nodes, with five agents of two runtimes. All
// windows must show the same result, which must follow from the responses.

import assert from "node:assert/strict";

import { go, findSeriousFaults } from "./support/harness.mjs";
import {
  readCells,
  namesOf,
  startAgents,
  setUpStory,
} from "./support/three.mjs";

/** Built-in delegates decide by the load of their machine, Python delegates by their arguments. */
const BUILTIN = namesOf("clerk", 2);
const PYTHON = namesOf("envoy", 3);
const AGENTS = [...BUILTIN, ...PYTHON];
const { three, step, takeScreenshot } = setUpStory("sessions");

const sheetOf = ({ page }) => page.getByRole("complementary");

/** Starts a session in one window and opens it in all. Returns the responses and the result. */
async function runSession(
  { page },
  subject,
  protocol,
  { fields = {}, choices = {} },
) {
  await go(page, "#/sessions");
  await page
    .getByRole("button", { name: "Start a session", exact: true })
    .click();
  const dialog = page.getByRole("dialog", { name: "Start a session" });
  await dialog.getByLabel("Subject").fill(subject);
  await dialog.getByLabel("Protocol").selectOption(protocol);
  for (const [label, value] of Object.entries(fields))
    await dialog.getByLabel(label, { exact: true }).fill(value);
  for (const [label, value] of Object.entries(choices))
    await dialog.getByLabel(label, { exact: true }).selectOption(value);
  for (const agent of AGENTS) await dialog.getByLabel(agent).check();
  await takeScreenshot(page, `${protocol}-start`);
  await dialog.getByRole("button", { name: "Start session" }).click();
  await dialog.waitFor({ state: "detached" });

  const texts = [];
  for (const window of three.windows) {
    await go(window.page, "#/sessions");
    await window.page.getByRole("row", { name: subject }).click();
    const sheet = sheetOf(window);
    await sheet.getByRole("heading", { name: subject }).waitFor();
    await sheet.getByText("Completed", { exact: true }).waitFor();
    texts.push(await sheet.innerText());
  }
  for (const text of texts) assert.equal(text, texts[0]);
  await takeScreenshot(page, protocol);
  return readResult(page, protocol);
}

async function readResult(page, protocol) {
  const sheet = sheetOf({ page });
  const journal = sheet.getByRole("table", { name: "Journal" });
  const responses = sheet.getByRole("table", { name: "Participants" });
  const rows = await readCells(responses);
  await assertDrawn(sheet, journal);
  await takeScreenshot(page, `${protocol}-evidence`, journal);
  return {
    summary: await sheet.getByRole("status").innerText(),
    tally: await sheet.getByRole("definition").allInnerTexts(),
    participants: rows.map(([agent, node, , response]) => ({
      agent,
      node,
      response,
    })),
  };
}

/**
 * Checks that each request and response has an arrow, and that every agent was asked and responded.
 */
async function assertDrawn(sheet, journal) {
  const entries = (await readCells(journal)).map(([, entry]) => entry);
  const responseEntries = entries.filter((entry) =>
    entry.startsWith("Response from"),
  );
  const recipients = entries
    .filter((entry) => entry.startsWith("Round"))
    .flatMap((entry) => entry.split(": ")[1].split(", "));
  const chart = sheet.getByRole("img", { name: "Sequence of messages" });
  assert.equal(
    await chart.locator("g.answered").count(),
    responseEntries.length,
  );
  assert.equal(await chart.locator("g.asked").count(), recipients.length);
  for (const agent of AGENTS) {
    assert.ok(recipients.includes(agent), agent);
    assert.ok(
      responseEntries.some((entry) => entry.includes(agent)),
      agent,
    );
  }
}

/** Returns the numbers that `pattern` captures in each participant's response. */
function parseNumbers(participants, pattern) {
  return participants.flatMap(({ agent, response }) => {
    const [, ...numbers] = pattern.exec(response) ?? [];
    return numbers.length === 0
      ? []
      : [{ agent, numbers: numbers.map(Number) }];
  });
}

const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);

step(
  "five agents of two runtimes run on three nodes",
  async ([studio, kitchen]) => {
    await go(studio.page, "#/sessions");
    await studio.page.getByText("No sessions yet").waitFor();
    await takeScreenshot(studio.page, "none");
    await startAgents(studio.page, {
      ...{ template: "Delegate", name: "clerk", copies: BUILTIN.length },
    });
    await startAgents(kitchen.page, {
      ...{ template: "Program", name: "envoy", copies: PYTHON.length },
      ...{ command: "python3 agent.py --price 12 --want cpu=3" },
      ...{ example: "delegate/agent.py" },
    });
  },
);

step("vote is settled by the ballots of more than half", async ([studio]) => {
  const { summary, tally, participants } = await runSession(
    ...[studio, "deploy 2.4", "vote", { choices: { Early: "no" } }],
  );
  const nodes = new Set(participants.map(({ node }) => node));
  assert.equal(nodes.size, 3);
  const countVotes = (option) =>
    participants.filter(({ response }) => response.startsWith(`${option}:`))
      .length;
  assert.ok(countVotes("approve") >= PYTHON.length);
  assert.equal(summary, `approve, with ${countVotes("approve")} of 5 ballots`);
  assert.deepEqual(
    tally,
    ["approve", "reject"].map((option) => `${countVotes(option)} of 5`),
  );
});

step("support is weighted by each agent's record", async ([, kitchen]) => {
  const { summary, tally, participants } = await runSession(
    ...[kitchen, "buy a rack", "weighted", { choices: { Early: "no" } }],
  );
  const responses = parseNumbers(
    participants,
    /^(\d+) % for it, (\d+) % sure; weight ([\d.]+)/,
  ).map(({ numbers }) => numbers);
  assert.equal(responses.length, AGENTS.length);
  const totalWeight = sum(responses.map(([, , weight]) => weight));
  const support = sum(
    responses.map(
      ([approval, confidence, weight]) => approval * confidence * weight,
    ),
  );
  const permille = support / totalWeight / 10;
  const shownPermille = Number(/support ([\d.]+) %/.exec(summary)[1]) * 10;
  // Weights are shown with three digits.
  assert.ok(
    Math.abs(shownPermille - permille) <= 1,
    `${shownPermille}, not ${permille}`,
  );
  assert.match(summary, permille >= 700 ? /^strong approve/ : /^approve/);
  assert.deepEqual(tally, [`${shownPermille} of 1,000`, "1,000 of 1,000"]);
});

step("contract goes to the lowest price", async ([, , attic]) => {
  const { summary, participants } = await runSession(
    ...[attic, "render scene 7", "contract_net", { fields: { Limit: "50" } }],
  );
  const bids = parseNumbers(participants, /^bids (\d+)/);
  const lowestPrice = Math.min(...bids.map(({ numbers: [price] }) => price));
  const [, winner, price] = /^awarded to (\S+) at (\d+)$/.exec(summary);
  assert.equal(Number(price), lowestPrice);
  const winnerRow = participants.find(({ agent }) => agent === winner);
  assert.match(
    winnerRow.response,
    new RegExp(`^bids ${price}\\b.*accepts the award`),
  );
});

step("resources are allocated fairly", async ([studio]) => {
  const { summary, tally, participants } = await runSession(
    ...[studio, "tonight's processors", "allocation"],
    { fields: { Resources: "cpu=8" } },
  );
  const shares = parseNumbers(participants, /^cpu (\d+) of (\d+)$/).map(
    ({ numbers }) => numbers,
  );
  assert.equal(shares.length, AGENTS.length);
  assert.equal(summary, "given: cpu 8 of 8");
  assert.deepEqual(tally, ["8 of 8"]);
  assert.equal(sum(shares.map(([share]) => share)), 8);
  const largestShare = Math.max(...shares.map(([share]) => share));
  for (const [share, demand] of shares) {
    assert.ok(share <= demand, `${share} of ${demand}`);
    // Max-min fairness in whole units: an unsatisfied agent has at most one unit less than any
    // other.
    assert.ok(
      share === demand || share >= largestShare - 1,
      `${share} of ${demand}`,
    );
  }
  assert.deepEqual(await findSeriousFaults(studio.page), []);
  three.assertNoFaults();
});
