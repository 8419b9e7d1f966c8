// Runs one session of each protocol on three real nodes, with five agents of two runtimes. All
// windows must show the same result, which must follow from the responses. The same cluster
// then shares models.

import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { go, findSeriousFaults } from "../support/harness.mjs";
import { serveModel } from "../support/models.mjs";
import { namesOf, startAgents, setUpStory } from "../support/three.mjs";

/** Built-in delegates decide by the load of their machine, Python delegates by their arguments. */
const BUILTIN = namesOf("clerk", 2);
const PYTHON = namesOf("envoy", 3);
const AGENTS = [...BUILTIN, ...PYTHON];
const { three, step, takeScreenshot } = setUpStory("sessions");

/** Returns the page without the headline, which names the computer of the window. */
const sheetOf = ({ page }) => page.locator("main > .content");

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
  await dialog.getByLabel("Question").fill(subject);
  await dialog.getByText("More options").click();
  await dialog.getByLabel("Kind").selectOption(protocol);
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
  return readResult(page);
}

/** Returns the result, the tally, and all words of each participant. */
async function readResult(page) {
  const region = (name) => page.getByRole("region", { name });
  const conversation = page.getByRole("log", { name: "Conversation" });
  const participants = [];
  for (const agent of AGENTS) {
    const turns = await conversation
      .getByRole("article", { name: agent })
      .allInnerTexts();
    const response = turns.join("\n");
    // Each contribution has a bar in the lane of its agent.
    const lane = region("Timeline").getByRole("img", { name: `${agent}: ` });
    assert.equal(
      await lane.locator(".turn:not(.open)").count(),
      turns.length,
      agent,
    );
    participants.push({
      agent,
      node: /^on (\w+)$/m.exec(response)[1],
      response,
    });
  }
  return {
    summary: await region("Result").getByRole("paragraph").first().innerText(),
    tally: await region("Tally").getByRole("definition").allInnerTexts(),
    participants,
  };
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
  "newcomer runs a vote with sample agents, and reads who said what",
  async ([{ page }]) => {
    await go(page, "#/sessions");
    await page.getByText("No sessions yet").waitFor();
    await takeScreenshot(page, "none");
    await page
      .getByRole("button", { name: "Try a vote with sample agents" })
      .click();
    await page.getByLabel("Question").fill("Pizza tonight?");
    await page.getByRole("checkbox", { checked: true }).nth(2).waitFor();
    await page.getByRole("button", { name: "Start session" }).click();

    await page
      .getByRole("heading", { name: "Pizza tonight?", level: 1 })
      .waitFor();
    await page
      .getByText(/^The answer is “(yes|no)”, with [23] of 3 votes\.$/)
      .waitFor();
    for (const name of ["sample-ada", "sample-ben", "sample-cleo"]) {
      const turn = page.getByRole("article", { name });
      await turn.getByText(/^Votes (yes|no)$/).waitFor();
      await turn.getByText("busy within the last minute").waitFor();
    }
  },
);

step(
  "five agents of two runtimes run on three nodes",
  async ([studio, kitchen]) => {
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
    ...[studio, "deploy 2.4", "vote", { choices: { "End early": "no" } }],
  );
  const nodes = new Set(participants.map(({ node }) => node));
  assert.equal(nodes.size, 3);
  const countVotes = (option) =>
    participants.filter(({ response }) => response.includes(`Votes ${option}`))
      .length;
  assert.ok(countVotes("yes") >= PYTHON.length);
  assert.equal(
    summary,
    `The answer is “yes”, with ${countVotes("yes")} of 5 votes.`,
  );
  assert.deepEqual(
    tally,
    ["yes", "no"].map((option) => `${countVotes(option)} of 5`),
  );
});

step("support is weighted by each agent's record", async ([, kitchen]) => {
  const { summary, tally, participants } = await runSession(
    ...[kitchen, "buy a rack", "weighted", { choices: { "End early": "no" } }],
  );
  // Weights in thousandths keep the sums exact at the limit between two verdicts.
  const responses = parseNumbers(
    participants,
    /(\d+) % in favour, (\d+) % sure.*Weight ([\d.]+)/s,
  ).map(({ numbers: [approval, confidence, weight] }) => [
    approval,
    confidence,
    Math.round(weight * 1_000),
  ]);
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
  assert.match(summary, permille >= 700 ? /^Strong approve/ : /^Approve/);
  assert.deepEqual(tally, [`${Math.round(shownPermille / 10)} %`, "100 %"]);
});

step("contract goes to the lowest price", async ([, , attic]) => {
  const { summary, participants } = await runSession(
    ...[
      attic,
      "render scene 7",
      "contract_net",
      { fields: { "Price limit": "50" } },
    ],
  );
  const bids = parseNumbers(participants, /^Offers (\d+)$/m);
  const lowestPrice = Math.min(...bids.map(({ numbers: [price] }) => price));
  const [, winner, price] = /^(\S+) gets the task, at a price of (\d+)\.$/.exec(
    summary,
  );
  assert.equal(Number(price), lowestPrice);
  const winnerRow = participants.find(({ agent }) => agent === winner);
  assert.match(
    winnerRow.response,
    new RegExp(`^Offers ${price}$.*^Accepts$`, "ms"),
  );
});

step("resources are allocated fairly", async ([studio]) => {
  const { summary, tally, participants } = await runSession(
    ...[studio, "tonight's processors", "allocation"],
    { fields: { Resources: "cpu=8" } },
  );
  const shares = parseNumbers(participants, /^Gets cpu (\d+) of (\d+)$/m).map(
    ({ numbers }) => numbers,
  );
  assert.equal(shares.length, AGENTS.length);
  assert.equal(summary, "Given: cpu 8 of 8.");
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

step(
  "model server is shared, a hosted API is added, and both answer",
  async ([{ page }, kitchen]) => {
    const local = await serveModel("llama");
    const hosted = await serveModel("gpt", "sk-test");
    try {
      await go(page, "#/models");
      await page.getByRole("button", { name: "Share a model server" }).click();
      const dialog = page.getByRole("dialog");
      await dialog.getByLabel("Address").fill(`localhost:${local.port}`);
      await dialog.getByRole("button", { name: "Share server" }).click();
      await page.getByRole("button", { name: "Add a hosted API" }).click();
      await dialog.getByLabel("Provider").selectOption("Another provider");
      await dialog.getByLabel("API key").fill("sk-test");
      await dialog
        .getByLabel("Address")
        .fill(`http://127.0.0.1:${hosted.port}`);
      await dialog.getByRole("button", { name: "Add API" }).click();

      await go(kitchen.page, "#/models");
      const chat = kitchen.page.getByRole("region", { name: "Chat" });
      // The second model gets the first message and its answer as well.
      for (const [model, messages] of [
        ["llama", 1],
        ["gpt", 3],
      ]) {
        await chat.getByLabel("Model").selectOption(model);
        await chat.getByLabel("Message").fill("Hello,\nmodel");
        await kitchen.page.keyboard.press("Enter");
        await chat
          .locator("strong", { hasText: `${model} read ${messages}` })
          .waitFor();
      }
      assert.equal(await chat.locator("img").count(), 0);
      assert.deepEqual(await chat.getByRole("link").allInnerTexts(), [
        "pixel",
        "pixel",
      ]);
      assert.deepEqual(await findSeriousFaults(kitchen.page), []);

      await chat.getByText(/^hosted on /u).waitFor();

      const servers = page.getByRole("region", { name: "Servers and APIs" });
      await servers.getByLabel("Use of hosted").selectOption("fallback");
      await kitchen.page.waitForFunction(
        (select) => select.value === "fallback",
        await kitchen.page.getByLabel("Use of hosted").elementHandle(),
      );
      await page.getByRole("button", { name: "Add a name…" }).click();
      await dialog.getByLabel("Name that programs use").fill("gpt-4o");
      await dialog.getByLabel("llama").check();
      await dialog.getByRole("button", { name: "Add name" }).click();
      const names = page.getByRole("region", { name: "Other names" });
      await names.getByText("gpt-4o stands for llama").waitFor();
      await names.getByRole("button", { name: "Remove" }).click();
      await names.getByRole("listitem").waitFor({ state: "detached" });

      for (const name of ["hosted", "models"]) {
        const item = servers
          .getByRole("listitem")
          .filter({ has: page.getByRole("link", { name }) });
        await item.getByRole("button", { name: "Remove…" }).click();
        await page.getByRole("button", { name: `Remove ${name}` }).click();
      }
      await page.getByText("No shared models yet").waitFor();
      three.assertNoFaults();
    } finally {
      local.close();
      hosted.close();
    }
  },
);

step("key for the models gets a budget, and is revoked", async ([{ page }]) => {
  await go(page, "#/models");
  await page.getByRole("button", { name: "New key…" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name").fill("Phone of Ann");
  await dialog.getByRole("button", { name: "Create key" }).click();
  await dialog.getByText(/^sk-covey-[\da-f]{64}$/u).waitFor();
  await dialog.getByRole("button", { name: "Done" }).click();

  const keys = page.getByRole("list", { name: "Keys for the models" });
  await keys.getByRole("button", { name: "Budget…" }).click();
  await dialog.getByRole("combobox").selectOption("Each month");
  await dialog.getByLabel("Tokens").fill("500");
  await dialog.getByRole("button", { name: "Save budget" }).click();
  await keys.getByText("0 of 500 tokens this month").waitFor();

  await keys.getByRole("button", { name: "Revoke…" }).click();
  await page
    .getByRole("button", { name: "Revoke the key of phone-of-ann" })
    .click();
  await keys.waitFor({ state: "detached" });
  three.assertNoFaults();
});

step(
  "model file is copied to another computer",
  async ([{ page }, kitchen]) => {
    const folder = await mkdtemp(join(tmpdir(), "covey-model-"));
    try {
      const file = join(folder, "tiny.gguf");
      await writeFile(file, "GGUF weights");
      await go(page, "#/models");
      await page.getByRole("button", { name: "Copy a model" }).click();
      const dialog = page.getByRole("dialog");
      const select = (name) =>
        dialog.getByRole("combobox", { name, exact: true });
      await select("Model").selectOption("A GGUF file of this computer");
      await dialog.getByRole("textbox", { name: "File" }).fill(file);
      await select("To").selectOption("kitchen");
      await dialog.getByRole("button", { name: "Copy model" }).click();

      await go(kitchen.page, "#/models");
      const copies = kitchen.page.getByRole("region", { name: "Copies" });
      const copy = await copies.locator("code").innerText();
      assert.deepEqual(await findSeriousFaults(kitchen.page), []);
      await copies.getByRole("button", { name: "Dismiss" }).click();
      await copies.waitFor({ state: "detached" });

      assert.equal(await readFile(copy, "utf8"), "GGUF weights");
      three.assertNoFaults();
    } finally {
      await rm(folder, { recursive: true });
    }
  },
);
