// Tests sessions and questions to people on real nodes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { eventually, expect } from "../support/expect.mjs";
import { namesOf, startFromForm } from "../support/forms.mjs";
import {
  expectAccessible,
  go,
  setUpPanel,
  THREE_ADMINS,
} from "../support/harness.mjs";
import { serveModel } from "../support/models.mjs";
import { takeScreenshot } from "../support/review.mjs";
import { LONG_DURATION_MS, withAgents } from "../support/seed.mjs";

/** Built-in delegates decide by the load of their machine, Python delegates by their arguments. */
const BUILTIN = namesOf("clerk", 2);
const PYTHON = namesOf("envoy", 3);
const AGENTS = [...BUILTIN, ...PYTHON];
const { real } = setUpPanel();

/** Returns the page without the headline, which names the computer of the window. */
const sheetOf = ({ page }) => page.locator("main > .content");

test("response is rated, and participants are ranked by their records", async () => {
  await real({ seed: withAgents("clerk-1") }, async ({ page, node, go }) => {
    const { session } = await node.call("session.start", {
      protocol: "vote",
      participants: ["clerk-1"],
      answer_timeout_ms: LONG_DURATION_MS / 2,
      timeout_ms: LONG_DURATION_MS,
    });
    await go(`#/sessions/${session}`);
    await page.getByText("Details", { exact: true }).click();
    await page.getByRole("button", { name: "Rate a participant…" }).click();
    const dialog = page.getByRole("dialog", { name: "Rate a participant" });
    await dialog.getByLabel("Accuracy (%)").fill("90");
    await dialog.getByRole("button", { name: "Rate clerk-1" }).click();
    await page.getByText("clerk-1 rated").waitFor();

    await go("#/sessions?view=participants");
    const row = page.getByRole("row", { name: /clerk-1/ });
    await row.getByText("90 %", { exact: true }).waitFor();
  });
});

test("session is started with the options of its protocol, cancelled, and repeated", async () => {
  await real(
    { seed: withAgents("echo-0", "counter-1", "scout") },
    async ({ page, node, go }) => {
      // The session must outlast the test, however slow the machine is.
      await page.route("**/session.start", (route) => {
        const timeouts = {
          answer_timeout_ms: LONG_DURATION_MS / 2,
          timeout_ms: LONG_DURATION_MS,
        };
        const postData = { ...route.request().postDataJSON(), ...timeouts };
        return route.continue({ postData });
      });
      await go("#/sessions?do=start");
      const dialog = page.getByRole("dialog", { name: "Start a session" });
      await dialog.getByLabel("Question").fill("paint it blue");
      await dialog.getByText("More options").click();
      await dialog
        .getByLabel("Rule", { exact: true })
        .selectOption("unanimous");
      const startButton = dialog.getByRole("button", { name: "Start session" });
      await expect(startButton).toHaveAttribute(
        "title",
        "Choose participants.",
      );
      await dialog.getByRole("checkbox", { name: "scout" }).check();
      await expect(
        dialog.getByRole("checkbox", { name: /echo|ticker|counter/ }),
        "these agents cannot take part in a session",
      ).toHaveCount(0);
      await dialog
        .getByText("covey session start vote --with scout --about")
        .waitFor();
      await startButton.click();

      await page.getByText("Session started").first().waitFor();
      const [{ id: session }] = await node.call("session.list");
      const readSession = () => node.call("session.get", { session });
      const view = await readSession();
      assert.equal(view.row.subject, "paint it blue");
      assert.equal(view.options.rule, "unanimous");
      await page.getByRole("button", { name: "Cancel…" }).click();
      await page.getByRole("button", { name: "Cancel session" }).click();
      await page.getByText("Session cancelled").first().waitFor();
      assert.equal((await readSession()).row.state, "cancelled");

      await page.getByRole("button", { name: "Start again…" }).click();
      const subject = dialog.getByLabel("Question");
      await expect(subject).toHaveValue("paint it blue");
      await expect(
        dialog.getByRole("checkbox", { name: "scout" }),
      ).toBeChecked();
    },
  );
});

test("models answer about a file, and a person votes", async () => {
  const server = await serveModel("sage");
  await real({}, async ({ page, node, go }) => {
    const spec = {
      name: "models",
      runtime: { kind: "endpoint", port: server.port },
      ports: [{ protocol: "openai" }],
      placement: { strategy: "pinned" },
    };
    await node.call("agent.start", { spec });
    await go("#/sessions?do=ask");
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Question").fill("Which planet?");
    const buffer = Buffer.from(
      `${"A line of notes.\n".repeat(99)}The last line.`,
    );
    const file = { name: "notes.txt", mimeType: "text/plain", buffer };
    await dialog.locator("input[type=file]").setInputFiles(file);
    await dialog.getByText("notes.txt").waitFor();
    await dialog.getByLabel("Model", { exact: true }).selectOption("sage");
    await dialog.getByRole("button", { name: "Ask", exact: true }).click();

    await page.getByText(/^[345] of 5 answers agree\.$/).waitFor();
    await page.getByRole("button", { name: "Show the whole text" }).click();
    await page.getByText("The last line.").waitFor();
    await node.call("agent.remove", { name: "models" });

    await go("#/sessions?do=start");
    await dialog.getByLabel("Question").fill("Pizza?");
    await dialog.getByRole("checkbox", { name: "Any person" }).check();
    await dialog.getByRole("button", { name: "Start session" }).click();
    await page.getByRole("heading", { name: "Pizza?", level: 1 }).waitFor();
    const [{ id: session }] = await node.call("session.list");
    await go("#/");
    await page.getByRole("button", { name: "No", exact: true }).click();
    await page
      .getByRole("heading", { name: "Pizza?" })
      .waitFor({ state: "detached" });
    await go(`#/sessions/${session}`);
    await page.getByText("The answer is “no”.").waitFor();
  }).finally(() => server.close());
});

test("questions to people stay on Home until they are answered", async () => {
  await real({}, async ({ page, node, go }) => {
    const schema = {
      type: "object",
      properties: { port: { type: "integer" } },
      required: ["port"],
    };
    // A question from the control endpoint names no agent, so the test adds one.
    await page.route("**/person.questions", async (route) => {
      const questions = await (await route.fetch()).json();
      const json = questions.map((question) => ({
        ...question,
        agent: "deployer",
      }));
      await route.fulfill({ json });
    });
    const answers = Promise.all([
      node.call("person.ask", {
        question: "Deploy 2.4?",
        timeout_ms: LONG_DURATION_MS,
      }),
      node.call("person.ask", {
        question: "Which port?",
        schema,
        timeout_ms: LONG_DURATION_MS,
      }),
    ]);
    await go("#/");

    await page.getByText("Asked by deployer.").first().waitFor();
    await page.getByRole("button", { name: "Yes", exact: true }).click();
    await page
      .getByRole("heading", { name: "Deploy 2.4?" })
      .waitFor({ state: "detached" });
    await page.getByLabel("Port (required)").fill("80");
    await page.getByRole("button", { name: "Send answer" }).click();
    await page
      .getByRole("heading", { name: "Which port?" })
      .waitFor({ state: "detached" });

    assert.deepEqual(
      (await answers).map(({ answer }) => answer),
      [true, { port: 80 }],
    );
  });
});

test("result of each protocol follows from the responses, in all windows", async () => {
  await real(THREE_ADMINS, async ({ node, openAllWindows }) => {
    const windows = await openAllWindows();
    await startDelegates(windows);

    await runVote(windows);
    await runWeightedVote(windows, node);
    await runContractNet(windows);
    await runAllocation(windows);
  });
});

/** Five agents of two runtimes run on three nodes. */
async function startDelegates([studio, kitchen]) {
  await startFromForm(studio.page, {
    builtin: "delegate",
    name: "clerk",
    copies: BUILTIN.length,
  });
  await startFromForm(kitchen.page, {
    name: "envoy",
    copies: PYTHON.length,
    command: "python3 agent.py --price 12 --want cpu=3",
    example: "delegate/agent.py",
  });
}

/** Vote is settled by the ballots of more than half. */
async function runVote(windows) {
  const [studio] = windows;
  const { summary, tally, participants } = await runSession(
    windows,
    studio,
    "deploy 2.4",
    "vote",
    { choices: { "End early": "no" } },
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
}

/** Support is weighted by each agent's record. */
async function runWeightedVote(windows, node) {
  const [, kitchen] = windows;
  const { summary, tally, participants } = await runSession(
    windows,
    kitchen,
    "buy a rack",
    "weighted",
    { choices: { "End early": "no" } },
  );
  const sessions = await node.call("session.list");
  const { id } = sessions.find(({ protocol }) => protocol === "weighted");
  const { end } = await node.call("session.get", { session: id });
  const { decision, weights_permille: weights } = JSON.parse(end.result);
  const totalWeight = sum(Object.values(weights));

  const responses = parseNumbers(
    participants,
    /(\d+) % in favour(?:, (\d+) % sure)?.*Counts for ([\d.]+) %/s,
  );
  assert.equal(responses.length, AGENTS.length);
  let support = 0;
  for (const { agent, numbers } of responses) {
    const [approval, confidence, share] = numbers;
    const weight = weights[agent];
    assert.equal(
      Math.round(share * 10),
      Math.floor((weight * 1_000) / totalWeight),
      agent,
    );
    // A response without a confidence counts in full.
    support +=
      approval * (Number.isNaN(confidence) ? 100 : confidence) * weight;
  }

  const permille = Math.floor(support / (totalWeight * 10));
  const shownPermille = Math.round(
    Number(/support ([\d.]+) %/.exec(summary)[1]) * 10,
  );
  assert.equal(shownPermille, permille);
  assert.equal(decision, permille >= 700 ? "strong approve" : "approve");
  assert.match(summary, /^Approved/);
  assert.deepEqual(tally, [`${Math.round(shownPermille / 10)} %`, "100 %"]);
}

/** Contract goes to the lowest price. */
async function runContractNet(windows) {
  const [, , attic] = windows;
  const { summary, participants } = await runSession(
    windows,
    attic,
    "render scene 7",
    "contract_net",
    { fields: { "Price limit": "50" } },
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
}

/** Resources are allocated fairly. */
async function runAllocation(windows) {
  const [studio] = windows;
  const { summary, tally, participants } = await runSession(
    windows,
    studio,
    "tonight's processors",
    "allocation",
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
  await expectAccessible(studio.page);
}

/** Starts a session in one window and opens it in all. Returns the responses and the result. */
async function runSession(
  windows,
  { page },
  subject,
  protocol,
  { fields = {}, choices = {} },
) {
  await go(page, "#/sessions?do=start");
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

  for (const window of windows) {
    await go(window.page, "#/sessions");
    await window.page.getByRole("row", { name: subject }).click();
    const sheet = sheetOf(window);
    await sheet.getByRole("heading", { name: subject }).waitFor();
    await sheet
      .getByText(protocol === "vote" ? "Yes" : "Completed", { exact: true })
      .waitFor();
  }
  await eventually(async () => {
    const texts = await Promise.all(
      windows.map((window) => sheetOf(window).innerText()),
    );
    for (const text of texts) assert.equal(text, texts[0]);
  });

  await takeScreenshot(page, protocol);
  return eventually(() => readResult(page));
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
    const barCount = await lane.locator(".turn:not(.open)").count();
    assert.equal(barCount, turns.length, agent);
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
