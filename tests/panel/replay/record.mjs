// `npm run record -- [NAME…]` takes real nodes through scenarios, and writes their topics and
// replies to `recordings/`. Without a name, it makes all recordings.

import { Cluster } from "../support/cluster.mjs";
import { writeRecording } from "./recording.mjs";
import { SCENARIOS } from "./scenarios.mjs";

const allNames = SCENARIOS.flatMap(({ steps }) => Object.keys(steps));
const names = process.argv.length > 2 ? process.argv.slice(2) : allNames;
if (!names.every((name) => allNames.includes(name))) {
  console.error(`npm run record -- [${allNames.join(" | ")}]…`);
  process.exit(2);
}

// Each scenario has its own cluster, and spends most of its time waiting.
for (const { reason } of await Promise.allSettled(SCENARIOS.map(record))) {
  if (reason === undefined) continue;
  console.error(reason);
  process.exitCode = 1;
}

/** Runs the steps of a scenario up to the last selected one, and records the selected ones. */
async function record({ steps }) {
  const entries = Object.entries(steps);
  const last = entries.findLastIndex(([name]) => names.includes(name));
  const cluster = new Cluster();
  try {
    for (const [name, runStep] of entries.slice(0, last + 1)) {
      const contents = await runStep(cluster);
      if (!names.includes(name)) continue;
      await writeRecording(name, cluster, contents);
      console.log(`recorded ${name}`);
    }
  } catch (error) {
    console.error(cluster.logs());
    throw error;
  } finally {
    await cluster.end();
  }
}
