// Sample of a web service: a page that names the computer that serves it.

import { runCommand, removeAgent } from "$lib/state/commands";
import { Place } from "$lib/state/place";
import { go } from "$lib/state/route.svelte";

import source from "./sample.py?raw";
import { base64, emptyDraft, toSpec } from "./spec";

const NAME = "sample";

/** Starts the sample, and opens its page in the panel. */
export async function startSample(): Promise<void> {
  const contents = base64(new TextEncoder().encode(source));
  const files = [{ path: "sample.py", contents, executable: false }];
  const draft = { ...emptyDraft("web"), name: NAME, command: "python3 sample.py", files };

  const place = new Place();
  const started = await runCommand(
    "Starting the sample…",
    "agent.start",
    { spec: toSpec(draft) },
    () => removeAgent(NAME),
  );
  if (started && place.isCurrent()) go({ page: "agents", id: NAME });
}
