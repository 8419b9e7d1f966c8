<!-- @component One agent in the plan of a restore. -->
<script lang="ts">
  import { accessText } from "$features/import/plan";
  import { bytes } from "$lib/format/number";
  import { formatDateMinute } from "$lib/format/time";
  import type { PlannedRestore } from "$lib/ipc/bindings";

  import Notes from "./Notes.svelte";

  type Props = { agent: PlannedRestore };
  const { agent }: Props = $props();

  const places = $derived(
    agent.paths.map(({ from, to }) => (from === to ? to : `${to}, instead of ${from}`)),
  );
</script>

{#snippet list(title: string, lines: string[])}
  {#if lines.length > 0}
    <div class="list">
      <h4>{title}</h4>
      <ul aria-label={title}>
        {#each lines as line, index (index)}<li>{line}</li>{/each}
      </ul>
    </div>
  {/if}
{/snippet}

<li class="agent" aria-label={agent.name}>
  <header>
    <h3>{agent.name}</h3>
    <p class="quiet">
      {#if agent.action.kind === "create"}
        {agent.size === 0 ? "Settings" : bytes(agent.size)} from {formatDateMinute(
          agent.time,
        )}{agent.was_running ? "" : ", stays stopped as it was"}
      {:else}
        {agent.action.kind === "skip" ? "Already exists, and stays as it is" : "Can't be restored"}
      {/if}
    </p>
  </header>

  {#if agent.action.kind === "blocked"}
    <Notes tone="bad" notes={[agent.action.reason]} />
  {:else if agent.action.kind === "create"}
    <Notes tone="warn" notes={agent.notes} />
    {#if agent.size > 0}
      {@render list("Gets back", ["its saved files, including any data and volumes"])}
    {/if}
    {@render list("Files go to", places)}
    {@render list("Gets access to", agent.access.map(accessText))}
  {/if}
</li>

<style>
  .agent {
    display: grid;
    gap: var(--space-1);
    padding: var(--space-2) var(--space-3);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-control);
    overflow-wrap: anywhere;
  }

  header,
  .list {
    display: flex;
    flex-wrap: wrap;
    column-gap: var(--space-3);
  }

  .list {
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }

  h4 {
    width: var(--size-plot);
    font-weight: var(--weight-medium);
  }

  ul {
    flex: 1 1 var(--size-card);
    padding-left: var(--space-4);
    list-style: disc;
  }
</style>
