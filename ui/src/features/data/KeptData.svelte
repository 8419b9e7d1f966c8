<!-- @component Data of removed agents, and leftover files. -->
<script lang="ts">
  import { followData, followLeftovers } from "$lib/state/data";
  import { agentHref } from "$lib/state/route.svelte";

  let removed = $state.raw<readonly string[]>([]);
  let withLeftovers = $state.raw<readonly string[]>([]);

  const lists = $derived(
    [
      { label: "Data of removed agents", names: removed },
      { label: "Leftover files", names: withLeftovers },
    ].filter(({ names }) => names.length > 0),
  );

  $effect(() =>
    followLeftovers({}, (leftovers) => {
      withLeftovers = [...new Set(leftovers.flatMap(({ agent }) => agent ?? []))];
    }),
  );

  $effect(() =>
    followData((result) => {
      if (!result.ok) return;
      removed = result.value
        .filter(({ snapshots }) => snapshots.some(({ standing }) => standing === "removed"))
        .map(({ name }) => name);
    }),
  );
</script>

{#if lists.length > 0}
  <div class="kept">
    {#each lists as { label, names } (label)}
      <p>
        {label}:
        {#each names as name, index (name)}
          {index > 0 ? ", " : ""}<a href={agentHref(name, { tab: "data" })}>{name}</a>
        {/each}
      </p>
    {/each}
  </div>
{/if}

<style>
  .kept {
    display: flex;
    flex: none;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    gap: var(--space-2);
    padding: var(--space-2) var(--space-page);
    border-top: var(--border-thin) solid var(--color-line);
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }

  a {
    text-decoration: underline;
  }
</style>
