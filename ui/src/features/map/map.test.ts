import { expect, test } from "vitest";

import type { AgentView, NodeView } from "$lib/ipc/bindings";

import { FILLS, fillsOf, formatFullValue } from "./fill";
import { dotOffset, hasRoomForNotes, labelBoxes, layout } from "./layout";
import { crossingMs, pulsesFor } from "./motion";
import { outline, SceneBuilder } from "./scene";
import { Slots } from "./slots";
import { seenFrom } from "./viewpoint";

const ids = (n: number): string[] =>
  Array.from({ length: n }, (_, i) => `n${String(i).padStart(2, "0")}`);

test.each([
  [1, 700, 420],
  [2, 340, 376],
  [3, 340, 376],
  [6, 720, 376],
  [9, 700, 560],
  [10, 340, 376],
  [50, 800, 480],
])("%i nodes in %i × %i stand apart and inside", (n, width, height) => {
  const { places, size } = layout(ids(n), "n00", { width, height, agents: 20 });

  expect(places).toHaveLength(n);
  for (const [i, a] of places.entries()) {
    expect(a.x).toBeGreaterThan(size / 2);
    expect(a.x).toBeLessThan(width - size / 2);
    expect(a.y).toBeGreaterThan(size / 2);
    expect(a.y).toBeLessThan(height - size / 2);
    for (const b of places.slice(i + 1)) {
      expect(Math.hypot(a.x - b.x, a.y - b.y)).toBeGreaterThan(size * 1.4);
    }
  }
});

test("layout does not depend on the order of the nodes", () => {
  const box = { width: 700, height: 420, agents: 12 };

  expect(layout(ids(6).toReversed(), "n00", box)).toEqual(layout(ids(6), "n00", box));
});

test("agent keeps its dot while others come and go", () => {
  const slots = new Slots();
  slots.assign("n", ["a", "b", "c"]);

  const after = slots.assign("n", ["b", "c", "d"]);

  expect(after.get("b")).toBe(1);
  expect(after.get("c")).toBe(2);
  expect(after.get("d")).toBe(0);
});

test("dots of one node stand apart", () => {
  const plan = layout(ids(50), "n00", { width: 800, height: 480, agents: 20 });
  const dots = Array.from({ length: 20 }, (_, slot) => dotOffset(slot, plan));

  for (const [i, a] of dots.entries()) {
    if (a === undefined) throw new Error(`no room for dot ${i}`);
    for (const b of dots.slice(i + 1)) {
      if (b !== undefined) expect(Math.hypot(a.x - b.x, a.y - b.y)).toBeGreaterThan(4);
    }
  }
});

test("number of pulses grows slowly with the message rate", () => {
  expect(pulsesFor(0)).toBe(0);
  expect(pulsesFor(1)).toBe(1);
  expect(pulsesFor(1_000_000)).toBe(12);
});

test("links avoid the label of a node", () => {
  for (const n of [2, 3, 6]) {
    const nodes = ids(n).map((id, i) => row(id, i === 0));
    const {
      layout: plan,
      nodes: shapes,
      edges,
    } = new SceneBuilder().build({
      nodes,
      agents: [],
      traffic: [],
      fill: "cpu",
      width: 740,
      height: 480,
    });

    expect(edges).toHaveLength(n - 1);
    for (const { x, y, name } of shapes) {
      for (const { half, top, bottom } of labelBoxes(name, plan)) {
        for (const { x1, y1, x2, y2 } of edges) {
          for (let part = 0; part <= 1; part += 0.01) {
            const [dx, dy] = [x1 + (x2 - x1) * part - x, y1 + (y2 - y1) * part - y];
            const inside = Math.abs(dx) < half - 1 && dy > top + 1 && dy < bottom - 1;
            expect(inside).toBe(false);
          }
        }
      }
    }
  }
});

test("fifty nodes and a thousand agents keep their places while metrics change", () => {
  const nodes = ids(50).map((id, i) => row(id, i === 0));
  const agents = Array.from({ length: 1_000 }, (_, i) => agent(`a${i}`, ids(50)[i % 50]!));
  const builder = new SceneBuilder();
  const places = (nodes: readonly NodeView[]) => {
    const box = { width: 800, height: 480, fill: "cpu" } as const;
    const scene = builder.build({ nodes, agents, traffic: [], ...box });
    return [...scene.nodes, ...scene.dots].map(({ id, x, y }) => [id, x, y]);
  };
  const before = places(nodes);

  const busier = nodes.map((node) => ({ ...node, cpu_percent: 90, agents: 20 }));

  expect(before).toHaveLength(50 + 1_000);
  expect(places(busier)).toEqual(before);
});

test("fill of a node shows the chosen metric, relative to its bound or the maximum", () => {
  const node = { ...row("a", false), agents: 3, used_mib: 1_024, memory_mib: 4_096 };
  const nodes = [node, { ...node, id: "b", agents: 6 }];

  expect([...fillsOf(nodes, "agents").values()]).toEqual([0.5, 1]);
  expect([...fillsOf(nodes, "memory").values()]).toEqual([0.25, 0.25]);
  expect(FILLS.agents.note(node)).toBe("3 agents");
  expect(formatFullValue(nodes, "agents")).toBe("6 agents");
  expect(formatFullValue(nodes, "memory")).toBe("100 %");
});

test("zoomed map of fifty nodes has room for their notes", () => {
  const box = { width: 800, height: 480, agents: 20 };

  expect(hasRoomForNotes(layout(ids(50), "n00", box))).toBe(false);
  expect(hasRoomForNotes(layout(ids(50), "n00", { ...box, width: 1_600, height: 960 }))).toBe(true);
});

test("broken link between two other nodes is drawn, and each sees the other as down", () => {
  const cut = { ...row("c", false), seen_by: [{ node: "b", state: "down" as const }] };
  const nodes = [row("a", true), row("b", false), cut];
  const draw = (nodes: readonly NodeView[]) =>
    new SceneBuilder().build({
      nodes,
      agents: [],
      traffic: [],
      fill: "cpu",
      width: 740,
      height: 480,
    });
  const lost = { state: "down", link: null, sent_per_s: 0, received_per_s: 0 } as const;
  const alive = { ...lost, state: "alive", link: row("b", false).link } as const;
  const links = [
    { ...alive, node: "a" },
    { ...lost, node: "c" },
  ];

  const ownScene = draw(nodes);
  const peerScene = draw(seenFrom(nodes, { node: "b", links }));

  expect(ownScene.edges.map(({ id, broken }) => [id, broken])).toEqual([
    ["b c", true],
    ["b", false],
    ["c", false],
  ]);
  expect(peerScene.edges.map(({ id }) => id)).toEqual(["a"]);
  expect(peerScene.nodes.map(({ id, fill }) => [id, fill === null])).toEqual([
    ["b", false],
    ["a", false],
    ["c", true],
  ]);
});

test("link that delays heartbeats is drawn as broken, and its pulses take longer", () => {
  const peer = row("b", false);
  const link = { ...peer.link!, rtt_us: 30_000, late_percent: 25 };
  const scene = new SceneBuilder().build({
    nodes: [row("a", true), { ...peer, link }],
    agents: [],
    traffic: [],
    fill: "cpu",
    width: 740,
    height: 480,
  });

  expect(scene.edges[0]).toMatchObject({ broken: true, rtt_us: 30_000 });
  expect(crossingMs(30_000)).toBeGreaterThan(crossingMs(300));
});

test("outline changes with statuses, and not with metrics", () => {
  const nodes = [row("a", true), row("b", false)];
  const before = outline(nodes, []);

  const measured = nodes.map((node) => ({ ...node, cpu_percent: 70, link: null }));
  const suspected = nodes.map((node) =>
    node.this ? node : { ...node, state: "suspect" as const },
  );

  expect(outline(measured, [])).toBe(before);
  expect(outline(suspected, [])).not.toBe(before);
  expect(outline(nodes.slice(1), [])).not.toBe(before);
});

/** Returns a running agent with the fields that the map reads. */
function agent(id: string, node: string): AgentView {
  return { id, node, phase: "running", should_run: true } as unknown as AgentView;
}

function row(id: string, self: boolean): NodeView {
  return {
    id,
    name: "a-name-of-some-length",
    this: self,
    role: "admin",
    state: "alive",
    since: 0,
    version: "",
    os: "",
    arch: "",
    cpus: 1,
    memory_mib: 0,
    cpu_percent: 0,
    used_mib: 0,
    messages_per_s: 0,
    agents: 0,
    disk: "healthy",
    labels: {},
    programs: "own",
    addresses: [],
    started: null,
    link: self
      ? null
      : { rtt_us: 1_000, silence_ms: 0, converged: true, rtt_p95_us: 2_000, late_percent: 0 },
    seen_by: [],
    certified_by: null,
    certified: null,
  };
}
