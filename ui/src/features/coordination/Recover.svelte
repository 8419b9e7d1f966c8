<!-- @component Forced recovery of the Raft group: a preview of kept and lost data, then the action. -->
<script lang="ts">
  import Danger from "$design/Danger.svelte";
  import type { RecoveryPreview } from "$lib/ipc/bindings";
  import { recoveryEffects } from "$lib/format/coordination";
  import type { Result } from "$lib/state/commands";

  type Props = {
    cluster: string;
    nodeName: (id: string) => string;
    /** True if the user may force a recovery. */
    permitted: boolean;
    /** Each change of this text reloads the preview. */
    basis: string;
    onread: () => Promise<Result<RecoveryPreview>>;
    onrecover: () => unknown;
  };
  const { cluster, nodeName, permitted, basis, onread, onrecover }: Props = $props();

  let recovery = $state.raw<RecoveryPreview>();
  let fault = $state<string | null>(null);

  $effect(() => {
    void basis;
    let isCurrent = true;
    void onread().then((result) => {
      if (!isCurrent) return;
      recovery = result.ok ? result.value : undefined;
      fault = result.ok ? null : result.text;
    });
    return () => (isCurrent = false);
  });
</script>

{#if recovery}
  {const effects = $derived(recoveryEffects(recovery, nodeName))}
  <section aria-label="Forced recovery">
    <p><strong>If the lost computers cannot return,</strong> recover without them:</p>
    <ul>
      {#each effects as effect (effect)}<li>{effect}</li>{/each}
    </ul>
    {#if permitted}
      <Danger action="Force recovery" name={cluster} {effects} onconfirm={onrecover}>
        Force recovery…
      </Danger>
    {:else}
      <p class="quiet">An admin can do this on the most up-to-date reachable member.</p>
    {/if}
  </section>
{:else if fault}
  <p class="quiet" role="status">{fault}</p>
{/if}

<style>
  section {
    display: grid;
    gap: var(--space-2);
    justify-items: start;
    margin-top: var(--space-3);
    padding: var(--space-3);
    border-radius: var(--radius-control);
    background: var(--color-soft-warn);
    font-size: var(--text-small);
  }

  ul {
    display: grid;
    gap: var(--space-1);
    padding-left: var(--space-4);
    list-style: disc;
  }
</style>
