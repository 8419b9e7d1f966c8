<!-- @component Choice of the requests that a model server or a hosted API gets. -->
<script lang="ts">
  import type { ServerPriority } from "$lib/ipc/bindings";
  import { notify } from "$lib/state/notices.svelte";
  import { setPriority } from "$lib/state/routing";

  type Props = {
    server: string;
    priority: ServerPriority;
    hosted: boolean;
    /** Reason why the priority cannot be changed. */
    reason: string | null;
  };
  const { server, priority, hosted, reason }: Props = $props();

  const LABELS = {
    preferred: "First choice",
    normal: "Use when it is fastest",
    fallback: "Use when no other answers",
    separate: "Only for its own models",
  } as const satisfies Record<ServerPriority, string>;

  const choices = $derived<ServerPriority[]>([
    hosted ? "separate" : "normal",
    "preferred",
    "fallback",
  ]);

  async function choose(select: HTMLSelectElement) {
    const chosen = select.value as ServerPriority;
    const fault = await setPriority(server, chosen);
    if (fault === null) return notify("ok", `${server}: ${LABELS[chosen]}`);
    select.value = priority;
    notify("bad", fault);
  }
</script>

<select
  aria-label="Use of {server}"
  value={priority}
  disabled={reason !== null}
  title={reason}
  onchange={(event) => choose(event.currentTarget)}
>
  {#each choices as choice (choice)}<option value={choice}>{LABELS[choice]}</option>{/each}
</select>

<style>
  select {
    flex-basis: 100%;
    min-width: 0;
    margin-top: var(--space-1);
  }
</style>
