<!-- @component Switches of the desktop app on this computer. -->
<script lang="ts">
  import Toggle from "$design/Toggle.svelte";
  import { type AppSwitch, toggleSwitch } from "$lib/state/device.svelte";

  type Props = { switches: readonly AppSwitch[]; note: string };
  const { switches, note }: Props = $props();
</script>

<div>
  {#each switches as appSwitch (appSwitch.caption)}
    <Toggle label={appSwitch.caption} on={appSwitch.on} onchange={() => toggleSwitch(appSwitch)} />
  {/each}
  <p class="quiet">{note}</p>
</div>

<style>
  div {
    display: grid;
    gap: var(--space-2);
  }
</style>
