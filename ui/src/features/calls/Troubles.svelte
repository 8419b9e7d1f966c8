<!-- @component Slow and failing agents in sentences. -->
<script lang="ts">
  import Note from "$design/Note.svelte";
  import { count } from "$lib/format/number";
  import { agentHref } from "$lib/state/route.svelte";

  import { type Finding, isTrouble } from "./findings";

  type Props = { findings: readonly Finding[] };
  const { findings }: Props = $props();

  const MAX_SENTENCES = 4;

  const troubles = $derived(findings.filter(isTrouble));
</script>

{#if troubles.length > 0}
  <ul aria-label="Slow and failing agents">
    {#each troubles.slice(0, MAX_SENTENCES) as { agent, kind, sentence } (`${agent} ${kind}`)}
      <li>
        <Note tone={kind === "slow" ? "warn" : "bad"}>
          <a href={agentHref(agent)}>{agent}</a>
          {sentence}
        </Note>
      </li>
    {/each}
    {#if troubles.length > MAX_SENTENCES}
      <li class="quiet">The map marks {count(troubles.length - MAX_SENTENCES)} more.</li>
    {/if}
  </ul>
{/if}

<style>
  ul {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-1) var(--space-5);
  }

  a {
    font-weight: var(--weight-medium);
  }
</style>
