// Pictures of every page in every situation, to be looked at: `npm run shots -- [FILTER]`.

import { mkdirSync } from "node:fs";

import { SCENES } from "../mock/scenes.mjs";
import { serve } from "../mock/server.mjs";
import { joinPlan } from "../mock/world.mjs";
import { launch, open, SIZES } from "./browser.mjs";
import { settled } from "./harness.mjs";

const OUT = new URL("../out/", import.meta.url).pathname;
const AGENT = "planner-3";
const VIEWS = [
  ["alone", "home", "#/"],
  ["alone", "agents", "#/agents"],
  ["alone", "computers", "#/computers?view=list"],
  ["alone", "membership", "#/computers?view=membership"],
  ["alone", "activity", "#/activity"],
  ["nearby", "home", "#/"],
  ["asking", "home", "#/"],
  ["request", "home", "#/"],
  ["request", "computers", "#/computers"],
  ["three", "home", "#/"],
  ["three", "map", "#/computers?view=map"],
  ["home", "home", "#/"],
  ["trouble", "home", "#/"],
  [
    "three",
    "force",
    "#/computers?view=membership",
    async (page, world) => {
      const { name } = world.nodes[1];
      world.risks = [
        `The newest data of notes is only on ${name}, where its snapshots fail: the content store is full`,
      ];
      await page
        .getByRole("row", { name })
        .getByRole("button", { name: "Remove…" })
        .click();
      await page.getByLabel(`Type ${name} to confirm`).fill(name);
      await page.getByRole("button", { name: `Remove ${name}` }).click();
      await page.getByText("Go on anyway").waitFor();
    },
  ],
  ["disks", "home", "#/"],
  ["disks", "computers", "#/computers?view=list"],
  ["disks", "node", `#/computers/${"00a3".repeat(16)}`],
  ["damaged", "home", "#/"],
  ["trouble", "computers", "#/computers?view=list"],
  ["trouble", "node", `#/computers/${"00a3".repeat(16)}`],
  ["trouble", "agents", "#/agents"],
  ["trouble", "agent", `#/agents/${AGENT}`],
  ["trouble", "agent-logs", `#/agents/${AGENT}?tab=logs`],
  ["trouble", "agent-settings", `#/agents/${AGENT}?tab=settings`],
  [
    "three",
    "lease",
    `#/agents/${AGENT}`,
    async (page, world) => {
      const { node } = world.agents.get(AGENT);
      world.leases.set(AGENT, {
        ...{ node, token: 41, lease_ms: 9_000, remaining_ms: 8_000 },
      });
      await page.getByText("unless renewed").waitFor();
    },
  ],
  [
    "nearby",
    "joining",
    "#/",
    async (page, world) => {
      world.joinPlan = joinPlan("attic", {
        ...{ agents: ["planner", "summary"], locals: ["scratch"] },
        ...{ settings: ["locks.lease"], locks: ["the lock nightly-backup"] },
        ...{ counters: ["hits", "jobs"], variables: ["mode"], events: 214 },
      });
      await page
        .getByRole("button", { name: /^Ask to join/ })
        .first()
        .click();
      await page.getByRole("dialog").waitFor();
    },
  ],
  ["alone", "load", "#/load"],
  ["three", "load", "#/load"],
  ["three", "load-charts", "#/load?tab=charts"],
  ["trouble", "load", "#/load"],
  ["trouble", "load-table", "#/load?tab=charts&view=table"],
  ["trouble", "load-agent", "#/load?tab=charts&agent=echo-4&span=1h"],
  ["trouble", "activity", "#/activity"],
  ["trouble", "none", "#/agents?q=nothing-like-it"],
  ["trouble", "membership", "#/computers?view=membership"],
  ["three", "models", "#/models"],
  ["alone", "auctions", "#/auctions"],
  ["three", "auctions", "#/auctions"],
  ["three", "auction-ladder", "#/auctions/1"],
  ["three", "auction-clock", "#/auctions/2"],
  ["three", "auction-envelopes", "#/auctions/3"],
  ["three", "auction-outcome", "#/auctions/4"],
  [
    "three",
    "auction-ledger",
    "#/auctions/agent/planner-3?view=ledger",
    async (page) => {
      await page.getByText("brought forward").waitFor();
    },
  ],
  [
    "three",
    "auction-create",
    "#/auctions",
    async (page) => {
      await page.getByRole("button", { name: "Start an auction" }).click();
      await page.getByRole("dialog").waitFor();
    },
  ],
  ["alone", "sessions", "#/sessions"],
  ["three", "sessions", "#/sessions"],
  ["three", "session-over", "#/sessions/12"],
  ["three", "session-running", "#/sessions/17"],
  [
    "three",
    "session-start",
    "#/sessions",
    async (page) => {
      await page.getByRole("button", { name: "Start a session" }).click();
      await page.getByRole("dialog").waitFor();
    },
  ],
  ["alone", "coordination", "#/settings?tab=developer"],
  ["trouble", "coordination", "#/settings?tab=developer"],
  [
    "trouble",
    "guard",
    "#/settings?tab=developer",
    (page) =>
      page
        .getByRole("heading", { name: "Rate limits" })
        .scrollIntoViewIfNeeded(),
  ],
  [
    "trouble",
    "coordination-variable",
    "#/settings?tab=developer",
    async (page, world) => {
      await page.getByRole("button", { name: "Open mode" }).click();
      await page.getByLabel("Value").fill("steady");
      world.agreed.write("mode", "slow", undefined, world.nodes[1].id);
      await page.getByRole("button", { name: "Save" }).click();
      await page.getByRole("alert").waitFor();
    },
  ],
  [
    "trouble",
    "coordination-make",
    "#/settings?tab=developer",
    async (page) => {
      await page.getByRole("button", { name: "Create variable…" }).click();
      await page.getByLabel("Type").selectOption("integer");
    },
  ],
  [
    "trouble",
    "coordination-take",
    "#/settings?tab=developer",
    (page) => page.getByRole("button", { name: "Revoke…" }).first().click(),
  ],
  [
    "three",
    "coordination-recover",
    "#/settings?tab=developer",
    async (page, world) => {
      world.mute = true;
      await page.getByRole("region", { name: "Forced recovery" }).waitFor();
    },
  ],
  [
    "three",
    "load-tasks",
    "#/load?tab=strategy",
    async (page, world) => {
      const wish = {
        capabilities: ["plan"],
        method: "plan",
        params: { page: 7 },
      };
      world.tasks.submit(Array.from({ length: 12 }, () => wish));
      await page
        .getByRole("combobox", { name: "Strategy" })
        .selectOption("round_robin");
      await page.getByText("Forecast: 100 tasks of plan").waitFor();
    },
  ],
  ["alone", "check", "#/computers?do=check"],
  ["trouble", "check", "#/computers?do=check"],
  ["trouble", "settings", "#/settings"],
  ["trouble", "settings-cluster", "#/settings?tab=cluster"],
  [
    "trouble",
    "setting",
    "#/settings?tab=cluster",
    async (page) => {
      await page.getByRole("searchbox", { name: "Search" }).fill("lines");
      await page.getByRole("button", { name: "Change logs.lines" }).click();
    },
  ],
  ["trouble", "palette", "#/", (page) => page.keyboard.press("Control+k")],
  ["trouble", "keys", "#/", (page) => page.keyboard.press("?")],
  ["trouble", "create", "#/agents", (page) => page.keyboard.press("n")],
  [
    "trouble",
    "python",
    "#/agents",
    async (page) => {
      await page.keyboard.press("n");
      await page.getByText("Python", { exact: true }).click();
    },
  ],
  ["data", "overview", `#/agents/${AGENT}`],
  ["data", "snapshots", `#/agents/${AGENT}?tab=data`],
  [
    "data",
    "differences",
    `#/agents/${AGENT}?tab=data`,
    async (page) => {
      await page.getByLabel("Open the snapshot").last().click();
      await page.getByRole("dialog").getByText("index.db").waitFor();
    },
  ],
  [
    "data",
    "files",
    `#/agents/${AGENT}?tab=data`,
    async (page) => {
      await page.getByLabel("Open the snapshot").first().click();
      await page.getByRole("dialog").getByText("index.db").waitFor();
    },
  ],
  [
    "data",
    "export",
    `#/agents/${AGENT}?tab=data`,
    (page) => page.getByRole("button", { name: "Export…" }).click(),
  ],
  ["data", "waiting", "#/agents/planner-7"],
  ["data", "agents", "#/agents"],
  [
    "data",
    "removed",
    "#/agents/album?tab=data",
    (page) => page.getByLabel("Open the snapshot").waitFor(),
  ],
  ["three", "even", "#/computers?show=rebalance"],
  ["uneven", "computers", "#/computers?view=list"],
  ["uneven", "rebalance", "#/computers?show=rebalance"],
  ["moves", "home", "#/"],
  ["moves", "computers", "#/computers?view=list"],
  ["moves", "drained", `#/computers/${"00a5".repeat(16)}`],
  ["moves", "node", `#/computers/${"00a4".repeat(16)}`],
  ["moves", "agents", "#/agents"],
  ["moves", "waiting", "#/agents/renderer"],
  ["moves", "timeline", "#/activity"],
  ["moves", "lives", "#/activity?view=table"],
  ["moves", "membership", "#/computers?view=membership"],
  [
    "moves",
    "drain",
    `#/computers/${"00a4".repeat(16)}`,
    (page) => page.getByRole("button", { name: "Drain…" }).click(),
  ],
  [
    "moves",
    "create",
    "#/agents",
    async (page) => {
      await page.keyboard.press("n");
      await page.getByText("Echo", { exact: true }).click();
      await page.getByText("Placement", { exact: true }).click();
      await page.getByText("More options").click();
      await page.getByLabel("Group", { exact: true }).fill("pipeline");
      await page.getByLabel("State when moved").selectOption("yes");
      await page.getByLabel("Depends on").fill("counter-1");
    },
  ],
  ["load", "timeline", "#/activity"],
  ["load", "home", "#/"],
  ["load", "agents", "#/agents"],
];

const filter = process.argv[2] ?? "";
mkdirSync(OUT, { recursive: true });
const browser = await launch();
for (const scene of Object.keys(SCENES)) {
  const views = VIEWS.filter(([of]) => of === scene);
  if (views.length === 0) continue;
  const world = SCENES[scene]();
  const node = await serve(world);
  for (let i = 0; i < 3; i += 1) world.tick(scene === "load" ? 1 : 0.1);
  for (const size of Object.keys(SIZES)) {
    for (const theme of ["light", "dark"]) {
      const wanted = views.filter(([of, name]) =>
        `${of}-${name}-${size}-${theme}`.includes(filter),
      );
      if (wanted.length === 0) continue;
      const { page, faults, close } = await open(browser, node.url, {
        size,
        theme,
      });
      for (const [of, name, hash, act] of wanted) {
        await page.evaluate((hash) => {
          location.hash = hash;
        }, hash);
        await page.keyboard.press("Escape");
        await page.evaluate((hash) => {
          location.hash = hash;
        }, hash);
        await settled(page);
        await act?.(page, world);
        await settled(page);
        await page.screenshot({
          path: `${OUT}${of}-${name}-${size}-${theme}.png`,
        });
        await page.keyboard.press("Escape");
      }
      for (const fault of faults)
        console.log(`${scene} ${size} ${theme}: ${fault}`);
      await close();
    }
  }
  await node.close();
}
await browser.close();
