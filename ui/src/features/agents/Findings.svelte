<!-- @component Anomalies in the last hour of an agent, with their evidence. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { agentHref } from "$lib/state/route.svelte";

  import type { Finding } from "./findings";

  type Props = { name: string; findings: readonly Finding[] };
  const { name, findings }: Props = $props();

  const LABELS = {
    logs: "View logs",
    settings: "View specification",
    activity: "View activity",
  } as const satisfies Record<Finding["tab"], string>;
</script>

{#if findings.length > 0}
  <Section title="Findings" card>
    <ul>
      {#each findings as finding (finding.name)}
        <li>
          <StatusMark tone="warn" label={finding.name} />
          <span class="quiet">{finding.evidence}</span>
          <a href={agentHref(name, { tab: finding.tab })}>{LABELS[finding.tab]}</a>
        </li>
      {/each}
    </ul>
  </Section>
{/if}

<style>
  ul {
    display: grid;
    gap: var(--space-1);
  }

  li {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-1) var(--space-3);
  }
</style>
