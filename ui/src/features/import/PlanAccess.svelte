<!-- @component Access that the agents of an import get, and the choice of their secrets. -->
<script lang="ts">
  import type { ImportDraft } from "./draft.svelte";
  import { accessText } from "./plan";

  type Props = { draft: ImportDraft };
  let { draft = $bindable() }: Props = $props();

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
          {#if entry.kind === "variable" && (entry.is_secret || draft.plain[entry.name])}
            {const name = $derived(entry.name)}
            <label>
              <input
                type="checkbox"
                bind:checked={() => !draft.plain[name], (on) => (draft.plain[name] = !on)}
              />
              Keep it secret
            </label>
          {/if}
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

  input {
    vertical-align: middle;
  }

  label {
    margin-left: var(--space-2);
    white-space: nowrap;
  }
</style>
