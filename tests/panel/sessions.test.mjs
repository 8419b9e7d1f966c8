// Tests sessions and questions to people, on a real node and on a recorded node.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { setUpPanel } from "./support/harness.mjs";
import { serveModel } from "./support/models.mjs";
import { LONG_DURATION_MS, startAgents } from "./support/seed.mjs";

const { real, replay } = setUpPanel({
  nodes: 1,
  seed: (node) =>
    startAgents(node, ["echo-0", "counter-1", "clerk-1", "scout"]),
});

test("session shows its result, tally and conversation, and is exported and replayed", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const sessions = node.replyTo("session.list");
    sessions.find(({ state }) => state === "running").remaining_ms = 41_000;
    await go("#/sessions");
    const runningRow = page.getByRole("row", { name: /which index to build/ });
    await runningRow.getByText("Voting", { exact: true }).waitFor();
    await runningRow.getByText("41 s left", { exact: true }).waitFor();
    await page.getByRole("row", { name: /deploy 2.4/ }).click();
    const sheet = page.getByRole("main");
    await sheet
      .getByRole("heading", { name: "deploy 2.4", level: 1 })
      .waitFor();
    const { id } = sessions.find(({ subject }) => subject === "deploy 2.4");
    const { tally } = node.replyTo("session.get", { session: id });
    assert.deepEqual(
      await sheet
        .getByRole("region", { name: "Tally" })
        .getByRole("definition")
        .allInnerTexts(),
      tally.rows.map(({ amount }) => `${amount} of 3`),
    );
    await sheet
      .getByText("The line marks what is needed: more than half.")
      .waitFor();
    await sheet.getByRole("img", { name: /^scout: No answer/ }).waitFor();
    const turns = sheet
      .getByRole("log", { name: "Conversation" })
      .getByRole("article");
    assert.equal(await turns.count(), 3);
    await turns.getByText("scout did not answer in time").waitFor();

    const download = page.waitForEvent("download");
    await sheet.getByRole("button", { name: "Export" }).click();
    const fileText = await readFile(await (await download).path(), "utf8");
    assert.equal(JSON.parse(fileText).row.subject, "deploy 2.4");

    await sheet.getByRole("slider").fill("1");
    await turns.nth(1).waitFor({ state: "detached" });
    await turns.getByText(/^Votes /).waitFor();
    await sheet.getByRole("link", { name: "Sessions" }).click();
    const buffer = Buffer.from(fileText);
    const file = { name: "vote.json", mimeType: "application/json", buffer };
    await page.locator("input[type=file]").setInputFiles(file);
    await sheet.getByText("Exported session").waitFor();
  });
});

test("response is rated, and participants are ranked by their records", async () => {
  await real({}, async ({ page, node, go }) => {
    const { session } = await node.call("session.start", {
      protocol: "vote",
      participants: ["clerk-1"],
      answer_timeout_ms: LONG_DURATION_MS / 2,
      timeout_ms: LONG_DURATION_MS,
    });
    await go(`#/sessions/${session}`);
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
  await real({}, async ({ page, node, go }) => {
    // The session must outlast the test, however slow the machine is.
    await page.route("**/session.start", (route) => {
      const timeouts = {
        answer_timeout_ms: LONG_DURATION_MS / 2,
        timeout_ms: LONG_DURATION_MS,
      };
      const postData = { ...route.request().postDataJSON(), ...timeouts };
      return route.continue({ postData });
    });
    await go("#/sessions");
    await page.getByRole("button", { name: "Start a session" }).click();
    const dialog = page.getByRole("dialog", { name: "Start a session" });
    await dialog.getByLabel("Question").fill("paint it blue");
    await dialog.getByText("More options").click();
    await dialog.getByLabel("Rule", { exact: true }).selectOption("unanimous");
    const startButton = dialog.getByRole("button", { name: "Start session" });
    assert.equal(
      await startButton.getAttribute("title"),
      "Choose participants.",
    );
    await dialog.getByRole("checkbox", { name: "scout" }).check();
    assert.equal(
      await dialog
        .getByRole("checkbox", { name: /echo|ticker|counter/ })
        .count(),
      0,
      "these agents cannot take part in a session",
    );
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
    assert.equal(await subject.inputValue(), "paint it blue");
    assert.ok(
      await dialog.getByRole("checkbox", { name: "scout" }).isChecked(),
    );
  });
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
    await page.getByRole("button", { name: "Show the whole subject" }).click();
    await page.getByText("The last line.").waitFor();
    await node.call("agent.remove", { name: "models" });

    await go("#/sessions?do=start");
    await dialog.getByLabel("Question").fill("Pizza?");
    await dialog.getByRole("checkbox", { name: "Any person" }).check();
    await dialog.getByRole("button", { name: "Start session" }).click();
    await page.getByRole("heading", { name: "Pizza?", level: 1 }).waitFor();
    const [{ id: session }] = await node.call("session.list");
    await go("#/");
    await page.getByRole("button", { name: "no", exact: true }).click();
    await page
      .getByRole("heading", { name: `Session ${session}: Pizza?` })
      .waitFor({ state: "detached" });
    await go(`#/sessions/${session}`);
    await page.getByText("The answer is “no”, with 1 of 1 vote.").waitFor();
  }).finally(() => server.close());
});

test("participants are searched among many agents", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const scout = node.row("agents", "scout");
    const clerks = Array.from({ length: 9 }, (_, i) => ({
      ...scout,
      id: `clerk-${i}`,
    }));
    node.setRows("agents", [scout, ...clerks]);
    await go("#/sessions?do=start");
    const dialog = page.getByRole("dialog", { name: "Start a session" });
    await dialog.getByLabel("Find participants").fill("scout");
    await dialog
      .getByRole("button", { name: "Select 1", exact: true })
      .waitFor();
    assert.equal(await dialog.getByRole("checkbox").count(), 1);
  });
});

test("page without sessions explains the protocols", async () => {
  await replay("alone", {}, async ({ page, go }) => {
    await go("#/sessions");
    await page.getByText("No sessions yet").waitFor();
    await page.getByRole("button", { name: "Call for offers" }).waitFor();
  });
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
