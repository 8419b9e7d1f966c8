<!-- @component Locks that an agent holds or awaits. Empty until the page has seen one. -->
<script lang="ts">
  import Note from "$design/Note.svelte";
  import Section from "$design/Section.svelte";
  import type { LeaseHolder } from "$lib/ipc/bindings";
  import { formatHolder } from "$lib/format/coordination";
  import { listOrCount } from "$lib/format/text";
  import { followLocks } from "$lib/state/calls.svelte";

  type Props = {
    name: string;
    /** Names of the replicas, or only `name`. */
    members: readonly string[];
    nodeName: (id: string) => string;
  };
  const { name, members, nodeName }: Props = $props();

  const locks = followLocks(() => name);
  /** Most locks are held briefly. The card stays, so that the page does not jump. */
  let hasSeenLock = $state(false);

  $effect(() => {
    if (locks.value?.length) hasSeenLock = true;
  });

  const isOwn = ({ agent, session }: LeaseHolder) => agent && members.includes(session);

  function list(holders: readonly LeaseHolder[]): string {
    const names = new Set(holders.map((holder) => formatHolder(holder, nodeName)));
    return listOrCount([...names], "other").join("");
  }
</script>

{#if hasSeenLock}
  <Section title="Locks" card>
    {#if locks.fault}
      <Note tone="warn">{locks.fault}</Note>
    {:else}
      {#each locks.value ?? [] as { lock, leases, queue } (`${lock.kind} ${lock.name}`)}
        {const holders = $derived(leases.map(({ holder }) => holder))}
        {#if holders.some(isOwn)}
          <Note tone="ok">
            {lock.kind === "election" ? "Leads" : "Holds"} the {lock.kind}
            <strong>{lock.name}</strong>.
            {#if queue.length > 0}Waiting: {list(queue)}.{/if}
          </Note>
        {:else}
          <Note tone="moving">
            Waits for the {lock.kind} <strong>{lock.name}</strong>.
            {#if holders.length > 0}Held by {list(holders)}.{/if}
          </Note>
        {/if}
      {:else}
        <p class="quiet">Holds no lock right now.</p>
      {/each}
    {/if}
  </Section>
{/if}
