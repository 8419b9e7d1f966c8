<!-- @component Notice on a retired computer, until it is put to a new use. -->
<script lang="ts">
  import { cluster } from "$lib/state/cluster.svelte";

  import { isRetired } from "./retirement";

  const isShown = $derived(
    cluster.alone &&
      cluster.agents.length === 0 &&
      cluster.self !== undefined &&
      isRetired(cluster.recent, cluster.self.id),
  );
</script>

{#if isShown}
  <section aria-labelledby="retired">
    <h2 id="retired">This computer is retired</h2>
    <p>
      It is no longer in its cluster and runs nothing for it. The agents and their snapshots stay
      with the rest of the cluster. You can switch this computer off.
    </p>
    <p>
      <strong>Save your own files first:</strong> job results, and volumes and bind mounts that have no
      snapshots, were not copied. The disk also has copies of your data and secrets, so before you give
      it away, erase it with the reset function of its operating system.
    </p>
  </section>
{/if}

<style>
  section {
    display: grid;
    gap: var(--space-2);
    margin: var(--space-3) var(--space-page);
    padding: var(--space-4);
    border: var(--border-thin) solid var(--color-accent);
    border-radius: var(--radius-panel);
    background: var(--color-surface);
  }

  h2 {
    font-size: var(--text-lead);
  }
</style>
