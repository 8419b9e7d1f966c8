<!-- @component Offers to add a name, on the pages where others see the person at this computer. -->
<script lang="ts">
  import { cluster } from "$lib/state/cluster.svelte";
  import { isOnOtherDevice } from "$lib/state/link.svelte";

  import NamePerson from "./NamePerson.svelte";

  const self = $derived(cluster.self);
</script>

{#if self && self.person === undefined && !cluster.alone && !isOnOtherDevice()}
  <div>
    <p class="quiet">Others see you as “the person at {self.name}”.</p>
    <NamePerson at={{ node: self.id }} used={self.name} person={undefined} label="Add your name…" />
  </div>
{/if}

<style>
  div {
    display: flex;
    flex: none;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
    padding: 0 var(--space-page) var(--space-3);
  }
</style>
