<!-- @component Data of removed agents, leftover files, and the import of an export. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { commandLineOf } from "$lib/format/shell";
  import { followData, followLeftovers, importData } from "$lib/state/data";
  import { agentHref, route, setQuery } from "$lib/state/route.svelte";

  import FolderDialog from "./FolderDialog.svelte";

  type Props = {
    /** True if the cluster has no agent, as after the loss of all computers. */
    isEmpty: boolean;
    /** Name of this computer. */
    computer: string;
    reason: string | null;
  };
  const { isEmpty, computer, reason }: Props = $props();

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

{#if lists.length > 0 || isEmpty}
  <div class="kept">
    {#each lists as { label, names } (label)}
      <p>
        {label}:
        {#each names as name, index (name)}
          {index > 0 ? ", " : ""}<a href={agentHref(name, { tab: "data" })}>{name}</a>
        {/each}
      </p>
    {/each}
    <Button small {reason} onclick={() => setQuery({ show: "import" })}>Import an export…</Button>
  </div>
{/if}

{#if route().query["show"] === "import"}
  <FolderDialog
    title="Import an export"
    sentence="Starts the agents that were exported to this folder, each with its data. Existing agents are not replaced."
    action="Import"
    {computer}
    line={(folder) => commandLineOf("data.import", folder)}
    onsubmit={importData}
    onclose={() => setQuery({ show: null })}
  />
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
