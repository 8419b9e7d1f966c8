// Measures the cost of the panel while a generated cluster changes each second.

import { tick } from "../replay/generate.mjs";
import { shown } from "./harness.mjs";

/** Main-thread time from which a user notices a task as a hitch, in milliseconds. */
const LONGEST_TASK_MS = 50;
/** Number of parts of a long task that are reported. */
const LARGEST_PARTS = 5;

/**
 * Ticks the cluster for `seconds` seconds. Returns the script time of each second and the long
 * tasks, in milliseconds, and the growth of the heap in MiB. Times are thread times, so other load
 * on the machine does not count.
 */
export async function underLoad(page, node, seconds) {
  const client = await page.context().newCDPSession(page);
  await client.send("Performance.enable", { timeDomain: "threadTicks" });
  const metric = async (name) =>
    (await client.send("Performance.getMetrics")).metrics.find(
      (each) => each.name === name,
    ).value;
  const heap = async () => {
    await client.send("HeapProfiler.collectGarbage");
    return (await metric("JSHeapUsedSize")) / 2 ** 20;
  };
  for (let i = 0; i < 3; i += 1) {
    await shown(page, () => tick(node));
  }
  const before = await heap();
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
    const start = await metric("ScriptDuration");
    tick(node);
    // The measurement covers one whole second.
    await page.waitForTimeout(1_000);
    script.push(((await metric("ScriptDuration")) - start) * 1_000);
  }
  const tasks = longTasks(
    JSON.parse(String(await browser.stopTracing())).traceEvents,
  );
  return { script, tasks, growth: (await heap()) - before };
}

/**
 * Returns the long tasks of the main thread, with thread time, wall time and their largest parts.
 */
function longTasks(events) {
  const main = new Set(
    events
      .filter(
        ({ name, args }) =>
          name === "thread_name" && args.name === "CrRendererMain",
      )
      .map(({ pid, tid }) => `${pid} ${tid}`),
  );
  const timed = events.filter(
    ({ ph, pid, tid }) => ph === "X" && main.has(`${pid} ${tid}`),
  );
  const tasks = timed.filter(({ name }) => name === "RunTask");
  if (tasks.length === 0) throw new Error("the trace has no task of the page");
  return tasks
    .map((task) => ({ task, ms: thread(task) }))
    .filter(({ ms }) => ms > LONGEST_TASK_MS)
    .map(({ task, ms }) => ({
      ms,
      wall: Math.round(task.dur / 1_000),
      of: timed
        .filter((part) => part !== task && within(part, task))
        .toSorted((a, b) => thread(b) - thread(a))
        .slice(0, LARGEST_PARTS)
        .map((part) => `${part.name} ${thread(part)} ms`),
    }));
}

function thread({ tdur = 0 }) {
  return Math.round(tdur / 1_000);
}

function within(part, { pid, tid, ts, dur }) {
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
    const written = { texts: 0, others: [] };
    globalThis.written = written;
    const count = (mutations) => {
      for (const { type, target, attributeName } of mutations) {
        if (type === "characterData") written.texts += 1;
        else {
          const what = attributeName ?? "children";
          written.others.push(`${what} of ${target.nodeName}`);
        }
      }
    };
    const observer = new MutationObserver(count);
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
export function writes(page) {
  return page.evaluate(() => globalThis.written);
}

/** Measures the frame rate over three seconds. */
export async function framesPerSecond(page) {
  return page.evaluate(
    () =>
      new Promise((done) => {
        let count = 0;
        const start = performance.now();
        const next = (at) => {
          count += 1;
          if (at < start + 3_000) requestAnimationFrame(next);
          else done((1_000 * count) / (at - start));
        };
        requestAnimationFrame(next);
      }),
  );
}

/** Returns the 95th percentile. */
export function p95(values) {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length * 0.95)];
}
