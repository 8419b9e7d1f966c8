// Sessions on three real nodes, driven by the panel: one of each protocol, with five agents of two
// runtimes. All windows must show the same result, which must follow from the responses.

import assert from "node:assert/strict";

import { go, seriousFaults } from "./support/harness.mjs";
import { cellsOf, namesOf, startAgents, story } from "./support/three.mjs";

/** Built-in delegates decide by the load of their machine, Python delegates by their arguments. */
const BUILTIN = namesOf("clerk", 2);
const PYTHON = namesOf("envoy", 3);
const AGENTS = [...BUILTIN, ...PYTHON];
const { three, step, screenshot } = story("sessions");

const sheetOf = ({ page }) => page.getByRole("complementary");

/** Starts a session in one window and opens it in all. Returns the responses and the result. */
async function settle(
  { page },
  about,
  protocol,
  { fields = {}, choices = {} },
) {
  await go(page, "#/sessions");
  await page
    .getByRole("button", { name: "Start a session", exact: true })
    .click();
  const dialog = page.getByRole("dialog", { name: "Start a session" });
  await dialog.getByLabel("Subject").fill(about);
  await dialog.getByLabel("Protocol").selectOption(protocol);
  for (const [label, value] of Object.entries(fields))
    await dialog.getByLabel(label, { exact: true }).fill(value);
  for (const [label, value] of Object.entries(choices))
    await dialog.getByLabel(label, { exact: true }).selectOption(value);
  for (const agent of AGENTS) await dialog.getByLabel(agent).check();
  await screenshot(page, `${protocol}-start`);
  await dialog.getByRole("button", { name: "Start session" }).click();
  await dialog.waitFor({ state: "detached" });

  const texts = [];
  for (const window of three.windows) {
    await go(window.page, "#/sessions");
    await window.page.getByRole("row", { name: about }).click();
    const sheet = sheetOf(window);
    await sheet.getByRole("heading", { name: about }).waitFor();
    await sheet.getByText("Completed", { exact: true }).waitFor();
    texts.push(await sheet.innerText());
  }
  for (const text of texts) assert.equal(text, texts[0]);
  await screenshot(page, protocol);
  return resultOf(page, protocol);
}

async function resultOf(page, protocol) {
  const sheet = sheetOf({ page });
  const journal = sheet.getByRole("table", { name: "Journal" });
  const responses = sheet.getByRole("table", { name: "Participants" });
  const rows = await cellsOf(responses);
  await assertDrawn(sheet, journal);
  await screenshot(page, `${protocol}-evidence`, journal);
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
  const evidence = (await cellsOf(journal)).map(([, who]) => who);
  const responded = evidence.filter((who) => who.startsWith("Response from"));
  const asked = evidence
    .filter((who) => who.startsWith("Round"))
    .flatMap((who) => who.split(": ")[1].split(", "));
  const chart = sheet.getByRole("img", { name: "Sequence of messages" });
  assert.equal(await chart.locator("g.answered").count(), responded.length);
  assert.equal(await chart.locator("g.asked").count(), asked.length);
  for (const agent of AGENTS) {
    assert.ok(asked.includes(agent), agent);
    assert.ok(
      responded.some((who) => who.includes(agent)),
      agent,
    );
  }
}

/** Returns the numbers that `pattern` captures in each participant's response. */
function figures(participants, pattern) {
  return participants.flatMap(({ agent, response }) => {
    const [, ...found] = pattern.exec(response) ?? [];
    return found.length === 0 ? [] : [{ agent, found: found.map(Number) }];
  });
}

const sum = (numbers) => numbers.reduce((all, one) => all + one, 0);

step(
  "five agents of two runtimes run on three nodes",
  async ([studio, kitchen]) => {
    await go(studio.page, "#/sessions");
    await studio.page.getByText("No sessions yet").waitFor();
    await screenshot(studio.page, "none");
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
  const { summary, tally, participants } = await settle(
    ...[studio, "deploy 2.4", "vote", { choices: { Early: "no" } }],
  );
  const nodes = new Set(participants.map(({ node }) => node));
  assert.equal(nodes.size, 3);
  const votes = (option) =>
    participants.filter(({ response }) => response.startsWith(`${option}:`))
      .length;
  assert.ok(votes("approve") >= PYTHON.length);
  assert.equal(summary, `approve, with ${votes("approve")} of 5 ballots`);
  assert.deepEqual(
    tally,
    ["approve", "reject"].map((option) => `${votes(option)} of 5`),
  );
});

step("support is weighted by each agent's record", async ([, kitchen]) => {
  const { summary, tally, participants } = await settle(
    ...[kitchen, "buy a rack", "weighted", { choices: { Early: "no" } }],
  );
  const responses = figures(
    participants,
    /^(\d+) % for it, (\d+) % sure; weight ([\d.]+)/,
  ).map(({ found }) => found);
  assert.equal(responses.length, AGENTS.length);
  const all = sum(responses.map(([, , weight]) => weight));
  const support = sum(
    responses.map(([for_, sure, weight]) => for_ * sure * weight),
  );
  const permille = support / all / 10;
  const shown = Number(/support ([\d.]+) %/.exec(summary)[1]) * 10;
  // Weights are shown with three digits.
  assert.ok(Math.abs(shown - permille) <= 1, `${shown}, not ${permille}`);
  assert.match(summary, permille >= 700 ? /^strong approve/ : /^approve/);
  assert.deepEqual(tally, [`${shown} of 1,000`, "1,000 of 1,000"]);
});

step("contract goes to the lowest price", async ([, , attic]) => {
  const { summary, participants } = await settle(
    ...[attic, "render scene 7", "contract_net", { fields: { Limit: "50" } }],
  );
  const bids = figures(participants, /^bids (\d+)/);
  const lowest = Math.min(...bids.map(({ found: [price] }) => price));
  const [, winner, price] = /^awarded to (\S+) at (\d+)$/.exec(summary);
  assert.equal(Number(price), lowest);
  const won = participants.find(({ agent }) => agent === winner);
  assert.match(
    won.response,
    new RegExp(`^bids ${price}\\b.*accepts the award`),
  );
});

step("resources are allocated fairly", async ([studio]) => {
  const { summary, tally, participants } = await settle(
    ...[studio, "tonight's processors", "allocation"],
    { fields: { Resources: "cpu=8" } },
  );
  const shares = figures(participants, /^cpu (\d+) of (\d+)$/).map(
    ({ found }) => found,
  );
  assert.equal(shares.length, AGENTS.length);
  assert.equal(summary, "given: cpu 8 of 8");
  assert.deepEqual(tally, ["8 of 8"]);
  assert.equal(sum(shares.map(([given]) => given)), 8);
  const most = Math.max(...shares.map(([given]) => given));
  for (const [given, wanted] of shares) {
    assert.ok(given <= wanted, `${given} of ${wanted}`);
    // Max-min fairness in whole units: an unsatisfied agent has at most one unit less than any
    // other.
    assert.ok(given === wanted || given >= most - 1, `${given} of ${wanted}`);
  }
  assert.deepEqual(await seriousFaults(studio.page), []);
  three.assertNoFaults();
});
