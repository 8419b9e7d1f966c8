// Measures the cost of the panel while a generated cluster changes each second.

import { tick } from "../replay/generate.mjs";
import { applyAndPaint } from "./harness.mjs";

/** Main-thread time from which a user notices a task as a hitch, in milliseconds. */
const LONGEST_TASK_MS = 50;
/** Number of parts of a long task that are reported. */
const LARGEST_PARTS = 5;

/**
 * Ticks the cluster for `seconds` seconds. Returns the script time of each second and the long
 * tasks, in milliseconds, and the growth of the heap in MiB. Times are thread times, so other load
 * on the machine does not count.
 */
export async function measureUnderLoad(page, node, seconds) {
  const client = await page.context().newCDPSession(page);
  await client.send("Performance.enable", { timeDomain: "threadTicks" });
  const readMetric = async (name) =>
    (await client.send("Performance.getMetrics")).metrics.find(
      (metric) => metric.name === name,
    ).value;
  const measureHeap = async () => {
    await client.send("HeapProfiler.collectGarbage");
    return (await readMetric("JSHeapUsedSize")) / 2 ** 20;
  };
  for (let i = 0; i < 3; i += 1) {
    await applyAndPaint(page, () => tick(node));
  }
  const initialHeap = await measureHeap();
  const browser = page.context().browser();
  await browser.startTracing(page, {
    categories: [
      "devtools.timeline",
      "disabled-by-default-devtools.timeline",
      "__metadata",
    ],
  });
  const script = [];
  for (let second = 0; second < seconds; second += 1) {
    const start = await readMetric("ScriptDuration");
    tick(node);
    // The measurement covers one whole second.
    await page.waitForTimeout(1_000);
    script.push(((await readMetric("ScriptDuration")) - start) * 1_000);
  }
  const tasks = findLongTasks(
    JSON.parse(String(await browser.stopTracing())).traceEvents,
  );
  return { script, tasks, growth: (await measureHeap()) - initialHeap };
}

/**
 * Returns the long tasks of the main thread, with thread time, wall time and their largest parts.
 */
function findLongTasks(events) {
  const mainThreads = new Set(
    events
      .filter(
        ({ name, args }) =>
          name === "thread_name" && args.name === "CrRendererMain",
      )
      .map(({ pid, tid }) => `${pid} ${tid}`),
  );
  const spans = events.filter(
    ({ ph, pid, tid }) => ph === "X" && mainThreads.has(`${pid} ${tid}`),
  );
  const tasks = spans.filter(({ name }) => name === "RunTask");
  if (tasks.length === 0) throw new Error("the trace has no task of the page");
  return tasks
    .map((task) => ({ task, ms: threadTimeMs(task) }))
    .filter(({ ms }) => ms > LONGEST_TASK_MS)
    .map(({ task, ms }) => ({
      ms,
      wall: Math.round(task.dur / 1_000),
      of: spans
        .filter((part) => part !== task && isWithin(part, task))
        .toSorted((a, b) => threadTimeMs(b) - threadTimeMs(a))
        .slice(0, LARGEST_PARTS)
        .map((part) => `${part.name} ${threadTimeMs(part)} ms`),
    }));
}

function threadTimeMs({ tdur = 0 }) {
  return Math.round(tdur / 1_000);
}

function isWithin(part, { pid, tid, ts, dur }) {
  return (
    part.pid === pid &&
    part.tid === tid &&
    part.ts >= ts &&
    part.ts + part.dur <= ts + dur
  );
}

/** Starts counting the DOM writes to the table and the title. */
export async function watchWrites(page) {
  await page.evaluate(() => {
    const writes = { texts: 0, others: [] };
    globalThis.writes = writes;
    const countWrites = (mutations) => {
      for (const { type, target, attributeName } of mutations) {
        if (type === "characterData") writes.texts += 1;
        else {
          const change = attributeName ?? "children";
          writes.others.push(`${change} of ${target.nodeName}`);
        }
      }
    };
    const observer = new MutationObserver(countWrites);
    for (const part of ['[role="grid"]', "title"]) {
      observer.observe(document.querySelector(part), {
        subtree: true,
        childList: true,
        characterData: true,
        attributes: true,
      });
    }
  });
}

/** Returns the number of text writes since {@link watchWrites}, and all other writes. */
export function readWrites(page) {
  return page.evaluate(() => globalThis.writes);
}

/** Measures the frame rate over three seconds. */
export async function measureFrameRate(page) {
  return page.evaluate(
    () =>
      new Promise((resolve) => {
        let count = 0;
        const start = performance.now();
        const onFrame = (time) => {
          count += 1;
          if (time < start + 3_000) requestAnimationFrame(onFrame);
          else resolve((1_000 * count) / (time - start));
        };
        requestAnimationFrame(onFrame);
      }),
  );
}

/** Returns the 95th percentile. */
export function p95(values) {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length * 0.95)];
}
