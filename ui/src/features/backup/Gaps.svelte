<!-- @component Error of an agent's last backup, and the places that its backups leave out. -->
<script lang="ts">
  import { asSentence } from "$lib/format/map";
  import type { AgentBackupView } from "$lib/ipc/bindings";

  type Props = { agent: AgentBackupView };
  const { agent }: Props = $props();
</script>

{#if agent.error !== null}<p class="error">{asSentence(agent.error)}</p>{/if}
{#if agent.left_out.length > 0}<p>Left out: {agent.left_out.join("; ")}</p>{/if}

<style>
  p {
    color: var(--color-text-soft);
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }

  .error {
    color: var(--color-text-bad);
  }
</style>
