<!-- @component Release of stacks: its effects, its progress, and the commands that start them again. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import CheckField from "$design/CheckField.svelte";
  import Copy from "$design/Copy.svelte";
  import Diff from "$design/Diff.svelte";
  import Modal from "$design/Modal.svelte";
  import { pluralize } from "$lib/format/number";
  import { joinList } from "$lib/format/text";
  import type { ReleasePreview, StackOutcome } from "$lib/ipc/bindings";
  import { notifyOutcomes, previewRelease, releaseStacks } from "$lib/state/adoption";
  import { cluster } from "$lib/state/cluster.svelte";
  import { isOtherComputer } from "$lib/state/commands";
  import { Place } from "$lib/state/place";
  import { go } from "$lib/state/route.svelte";

  import BatchProgress from "./BatchProgress.svelte";
  import HandOver from "./HandOver.svelte";

  type Props = { names: readonly string[]; onclose: () => void };
  const { names, onclose }: Props = $props();

  let previews = $state.raw<readonly ReleasePreview[]>();
  let outcomes = $state.raw<readonly StackOutcome[]>();
  let error = $state<string | null>(null);
  let writesFiles = $state(true);
  let stage = $state<"asking" | "working" | "done">("asking");

  /** Other computers that have the files. They are read at once, because the stacks will be gone. */
  const homes = untrack(() => {
    const ids = names.map((name) => {
      const runtime = cluster.agent(name)?.runtime;
      return runtime?.kind === "project" ? runtime.home : undefined;
    });
    return [...new Set(ids.filter(isOtherComputer))].map((id) => cluster.nodeName(id));
  });

  const ready = $derived((previews ?? []).filter(({ obstacles }) => obstacles.length === 0));
  const readyNames = $derived(ready.map(({ name }) => name));
  const hasDiffs = $derived(ready.some(({ diffs }) => diffs.length > 0));
  /** A stack is released before the stacks that it uses, so it has to start after them. */
  const toStart = $derived(ready.filter((_, index) => !outcomes?.[index]?.error).toReversed());
  const commands = $derived(toStart.map(({ command }) => command).join("\n"));
  const summary = $derived.by(() => {
    const what = subject(toStart.map(({ name }) => name));
    if (toStart.length === 1) {
      return stage === "done"
        ? `${what} is released, and stopped. Start it with:`
        : `Covey stops ${what}, and leaves its data and images ready for Compose. You then start it with:`;
    }
    return stage === "done"
      ? `${what} are released, and stopped. Start them in this order:`
      : `Covey stops ${what}, and leaves their data and images ready for Compose. Each stays down until you start it, in this order:`;
  });
  const reason = $derived.by(() => {
    if (previews === undefined) return error ?? "The plan is being read.";
    return ready.length > 0 ? null : previews[0]?.obstacles[0];
  });

  $effect(() => {
    void previewRelease(names).then((result) => {
      if (result.ok) previews = result.value;
      else error = result.text;
    });
  });

  function subject(stacks: readonly string[]): string {
    return stacks.length === 1 ? stacks.join("") : pluralize(stacks.length, "stack");
  }

  async function release() {
    const place = new Place();
    stage = "working";
    const result = await releaseStacks(ready, writesFiles && hasDiffs);
    if (result.ok && result.value.some((outcome) => outcome.error === null)) {
      outcomes = result.value;
      error = null;
      stage = "done";
      notifyOutcomes("Released", outcomes, "Now run docker compose up.");
      return;
    }

    error = result.ok ? result.value.map((outcome) => outcome.error).join(" ") : result.text;
    stage = "asking";
    place.finishDialog(error, () => undefined);
  }

  function close() {
    if (stage === "done") go({ page: "home" });
    onclose();
  }
</script>

<Modal title="Release {subject(names)}" wide onclose={close}>
  <div class="parts">
    {#if toStart.length > 0}
      <p role="status">{summary}</p>
      <p><code>{commands}</code> <Copy text={commands} what="command" /></p>
      {#if homes.length > 0}<p class="quiet">
          Run that in a terminal on {joinList(homes).join("")}.
        </p>{/if}
    {/if}
    {#if previews === undefined}
      {#if error === null}<p class="quiet">Comparing with the compose files…</p>{/if}
    {:else if stage === "asking"}
      {#if hasDiffs}
        <CheckField
          label="Write these changes to your files"
          hint="Covey last ran with these changes. Without them, Compose may run old software on newer data. Each old file is kept as NAME.before-release-TIME, with any passwords in it."
          bind:checked={writesFiles}
        />
      {/if}
      {#each ready as { name, notes, diffs } (name)}
        {#if names.length > 1 && notes.length + diffs.length > 0}<h3>{name}</h3>{/if}
        {#each notes as note, index (index)}<p>{note.replaceAll("`", "")}</p>{/each}
        {#if diffs.length > 0}<Diff files={diffs} />{/if}
      {/each}
      {#each previews as { name, obstacles } (name)}
        {#each obstacles as obstacle, index (index)}
          <p class="bad" role="alert">{name} can't be released: {obstacle.replaceAll("`", "")}.</p>
        {/each}
      {/each}
    {:else if ready.length > 1}
      <BatchProgress names={readyNames} goal="Released" {outcomes} />
    {:else if stage === "working"}
      {#each readyNames as name (name)}<HandOver {name} />{/each}
    {/if}
    {#if stage === "done"}
      <p class="quiet">
        You may remove any stopped containers with <code>before-covey</code> in their names.
      </p>
    {:else if stage === "asking" && error !== null}
      <p class="bad" role="alert">{error}</p>
    {/if}
  </div>
  {#snippet footer()}
    {#if stage === "asking"}
      <Button onclick={close}>Cancel</Button>
      <Button look="primary" {reason} onclick={release}>
        Release {subject(ready.length > 0 ? readyNames : names)}
      </Button>
    {:else}
      <Button onclick={close}>{stage === "done" ? "Done" : "Continue in the background"}</Button>
    {/if}
  {/snippet}
</Modal>

<style>
  .parts {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
    overflow-wrap: anywhere;
  }

  code {
    white-space: pre-line;
  }

  .bad {
    color: var(--color-text-bad);
  }
</style>
