<!-- @component State of each discovery method and each configured address. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import type { SourceReport } from "$lib/ipc/bindings";
  import { SOURCE_STATES, sourceNote, SOURCES } from "$lib/format/doctor";

  type Props = { sources: readonly SourceReport[] };
  const { sources }: Props = $props();
</script>

<ul>
  {#each sources as source (`${source.kind} ${source.target}`)}
    {const { label, what } = $derived(SOURCES[source.kind])}
    <li data-source={source.kind}>
      <div class="what">
        <h3>{label}</h3>
        <p class="note">{source.target === "" ? what : source.target}</p>
      </div>
      <div class="how">
        <StatusMark
          tone={SOURCE_STATES[source.state].tone}
          label={SOURCE_STATES[source.state].label}
        />
        <p class="note">{sourceNote(source)}</p>
        {#if source.error}<p class="error">{source.error}</p>{/if}
      </div>
    </li>
  {/each}
</ul>

<style>
  ul {
    display: grid;
    gap: var(--space-3);
  }

  li {
    display: grid;
    grid-template-columns: minmax(0, 3fr) minmax(0, 4fr);
    gap: var(--space-3);
  }

  .what,
  .how {
    display: grid;
    align-content: start;
    min-width: 0;
  }

  h3 {
    font-size: inherit;
    font-weight: var(--weight-medium);
  }

  .note {
    color: var(--color-text-quiet);
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }

  .error {
    color: var(--color-text-bad);
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }
</style>
