<!-- @component Access that the agents of an import get. -->
<script lang="ts">
  import type { ImportDraft } from "./draft.svelte";
  import { accessText } from "./plan";

  type Props = { draft: ImportDraft };
  const { draft }: Props = $props();

  const rows = $derived(
    (draft.plan?.agents ?? []).flatMap(({ spec, access }) =>
      access.map((entry) => ({ agent: spec.name, entry })),
    ),
  );
</script>

{#if rows.length > 0}
  <section aria-label="Gets access to">
    <h3>Gets access to</h3>
    <ul>
      {#each rows as { agent, entry }, index (index)}
        <li>
          {draft.plan?.agents.length === 1 ? "" : `${agent}: `}{accessText(entry)}
        </li>
      {/each}
    </ul>
  </section>
{/if}

<style>
  ul {
    padding: var(--space-1) 0 0 var(--space-5);
    color: var(--color-text-soft);
    font-size: var(--text-small);
    list-style: disc;
  }
</style>
