// Measures the cost of the panel while a generated cluster changes each second.

import { tick } from "../replay/generate.mjs";
import { applyAndPaint } from "./harness.mjs";

/** Main-thread time from which a user notices a task as a hitch, in milliseconds. */
const LONGEST_TASK_MS = 50;
/** Number of ticks before a measurement, which fill the caches of the page. */
const WARM_UP_TICKS = 3;

/** Returns a session of the browser's protocol, and a function that reads a metric of the page. */
async function openMetrics(page) {
  const client = await page.context().newCDPSession(page);
  await client.send("Performance.enable", { timeDomain: "threadTicks" });
  const readMetric = async (name) =>
    (await client.send("Performance.getMetrics")).metrics.find(
      (metric) => metric.name === name,
    ).value;
  return { client, readMetric };
}

async function paintTicks(page, node, count) {
  for (let i = 0; i < count; i += 1)
    await applyAndPaint(page, () => tick(node));
}

/** Returns the growth of the heap over `ticks` ticks of the cluster, in MiB. */
export async function measureHeapGrowth(page, node, ticks) {
  const { client, readMetric } = await openMetrics(page);
  const measureHeap = async () => {
    await client.send("HeapProfiler.collectGarbage");
    return (await readMetric("JSHeapUsedSize")) / 2 ** 20;
  };
  await paintTicks(page, node, WARM_UP_TICKS);
  const initialHeap = await measureHeap();
  await paintTicks(page, node, ticks);
  return (await measureHeap()) - initialHeap;
}

/** Tells the page that its window is hidden, or visible. A headless browser hides no window. */
export function setHidden(page, isHidden) {
  return page.evaluate((value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  }, isHidden);
}

/**
 * Ticks the cluster for `seconds` seconds. Returns the script time of each second and the long
 * tasks, in milliseconds. Times are thread times, so other load on the machine does not count.
 */
export async function measureUnderLoad(page, node, seconds) {
  const { readMetric } = await openMetrics(page);
  await paintTicks(page, node, WARM_UP_TICKS);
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
  return { script, tasks };
}

/** Returns the thread times of the long tasks of the main thread. */
function findLongTasks(events) {
  const mainThreads = new Set(
    events
      .filter(
        ({ name, args }) =>
          name === "thread_name" && args.name === "CrRendererMain",
      )
      .map(({ pid, tid }) => `${pid} ${tid}`),
  );
  const tasks = events.filter(
    ({ name, ph, pid, tid }) =>
      name === "RunTask" && ph === "X" && mainThreads.has(`${pid} ${tid}`),
  );
  if (tasks.length === 0) throw new Error("the trace has no task of the page");
  return tasks
    .map(({ tdur = 0 }) => Math.round(tdur / 1_000))
    .filter((ms) => ms > LONGEST_TASK_MS);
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
