<!-- @component Commands for the marked agents, and the progress of each. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Danger from "$design/Danger.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { Tone } from "$design/tone";
  import { count, pluralize } from "$lib/format/number";
  import type { NodeView } from "$lib/ipc/bindings";
  import { bulk, type BulkStep } from "$lib/state/bulk.svelte";

  import AgentActions from "./AgentActions.svelte";
  import type { AgentGroup } from "./rows";

  type Props = {
    marked: readonly AgentGroup[];
    nodes: readonly NodeView[];
    reason: string | null;
    /** Marks every agent that the table shows. */
    onall: () => void;
    onclear: () => void;
    /** Opens the release of the marked compose stacks. */
    onrelease: (stacks: readonly string[]) => void;
  };
  const { marked, nodes, reason, onall, onclear, onrelease }: Props = $props();

  const STATES = {
    waiting: { label: "Waiting", tone: "idle" },
    running: { label: "In progress", tone: "moving" },
    done: { label: "Done", tone: "ok" },
    unfinished: { label: "Not finished", tone: "warn" },
    cancelled: { label: "Cancelled", tone: "idle" },
    failed: { label: "Failed", tone: "bad" },
  } as const satisfies Record<BulkStep["state"], { label: string; tone: Tone }>;
  /** Above this number of agents, only failures are listed. */
  const MAX_LISTED_STEPS = 50;

  const names = $derived(marked.map(({ id }) => id));
  const what = $derived(names.length === 1 ? (names[0] ?? "") : pluralize(names.length, "agent"));
  const stacks = $derived(
    marked
      .filter(({ agents: [{ runtime }] }) => runtime.kind === "project" && runtime.document)
      .map(({ id }) => id),
  );
  const failed = $derived(bulk.steps.filter(({ state }) => state === "failed"));
  const done = $derived(bulk.steps.filter(({ state }) => state === "done").length);
  const disabledReason = $derived(bulk.running ? "Another command is in progress." : reason);
</script>

{#if marked.length > 0}
  <section aria-label="Marked agents">
    <p class="number">{count(names.length)} marked</p>
    <AgentActions
      {what}
      isName={names.length === 1}
      agents={marked.flatMap(({ agents }) => agents)}
      {nodes}
      reason={disabledReason}
      actions={{
        stop: () => bulk.stop(names),
        resume: () => bulk.resume(names),
        restart: () => bulk.restart(names),
        move: (to) => bulk.move(names, to),
      }}
    />
    {#if stacks.length > 0}
      <Button
        small
        reason={disabledReason}
        title="Hand the marked stacks back to Docker Compose"
        onclick={() => onrelease(stacks)}
      >
        Release…
      </Button>
    {/if}
    <Danger
      action="Remove {what}"
      name={what}
      reason={disabledReason}
      effects={[
        `Stops ${what}.`,
        "Deletes their settings. Their saved state and their snapshots stay until you discard them.",
      ]}
      onconfirm={() => bulk.remove(names)}
    >
      Remove…
    </Danger>
    <Button small look="ghost" onclick={onall}>Mark all</Button>
    <Button small look="ghost" onclick={onclear}>Clear marks</Button>
  </section>
{/if}

{#if bulk.steps.length > 0}
  <section aria-label="Progress">
    <p role="status">
      {bulk.verb}: {count(done)} of {pluralize(bulk.steps.length, "agent")} done{failed.length > 0
        ? `, ${count(failed.length)} failed`
        : ""}
    </p>
    {#if !bulk.running}
      <Button small look="ghost" onclick={() => bulk.clear()}>Close</Button>
    {/if}
    <!-- A region that scrolls must be reachable by keyboard. -->
    <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
    <ul tabindex="0" aria-label="Progress of each agent">
      {#each bulk.steps.length > MAX_LISTED_STEPS ? failed : bulk.steps as { name, state, fault } (name)}
        <li><StatusMark {...STATES[state]} bare /> <strong>{name}</strong> {fault}</li>
      {/each}
    </ul>
  </section>
{/if}

<style>
  section {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
    padding: var(--space-2) var(--space-page);
    border-top: var(--border-thin) solid var(--color-line);
  }

  ul {
    display: grid;
    flex-basis: 100%;
    gap: var(--space-1);
    max-height: var(--size-pane);
    overflow: auto;
    font-size: var(--text-small);
  }

  li {
    overflow-wrap: anywhere;
  }

  strong {
    font-weight: var(--weight-medium);
  }
</style>
