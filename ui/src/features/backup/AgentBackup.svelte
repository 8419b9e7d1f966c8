<!-- @component Age of an agent's last verified backup, for its page; nothing if it has no files. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import { agentStanding } from "$lib/format/backup";
  import type { AgentView } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";
  import { pageHref } from "$lib/state/route.svelte";

  import Gaps from "./Gaps.svelte";

  type Props = { agent: AgentView };
  const { agent }: Props = $props();

  const standing = $derived(
    agent.backup
      ? agentStanding(agent.backup, now())
      : ({ tone: "idle", label: "Not backed up" } as const),
  );
</script>

{#if agent.backup || agent.data || agent.runtime.kind === "project"}
  <section aria-label="Backup">
    <p>
      <StatusMark {...standing} />
      <a href={pageHref("backup")}>{agent.backup ? "Show the backup" : "Set up a backup"}</a>
    </p>
    {#if agent.backup}<Gaps agent={agent.backup} />{/if}
  </section>
{/if}

<style>
  p {
    display: flex;
    flex-wrap: wrap;
    column-gap: var(--space-2);
  }

  a {
    text-decoration: underline;
  }
</style>
