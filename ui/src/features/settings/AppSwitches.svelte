<!-- @component Switches of the desktop app: start at login, and notifications by subject. -->
<script lang="ts">
  import Toggle from "$design/Toggle.svelte";
  import type { AppSwitch } from "$lib/state/device.svelte";

  type Props = {
    /** The switch for the start at login, followed by the switches for notifications. */
    switches: readonly AppSwitch[];
    ontoggle: (appSwitch: AppSwitch) => unknown;
  };
  const { switches, ontoggle }: Props = $props();

  const [autostart, ...notifications] = $derived(switches);
</script>

{#if autostart}
  <Toggle
    label={autostart.caption}
    on={autostart.on}
    hint="Covey starts in the tray, so this computer hosts agents as soon as you log in."
    onchange={() => ontoggle(autostart)}
  />
{/if}
<h3>Notifications</h3>
<div>
  {#each notifications as subject (subject.caption)}
    <Toggle label={subject.caption} on={subject.on} onchange={() => ontoggle(subject)} />
  {/each}
</div>

<style>
  h3 {
    margin: var(--space-4) 0 var(--space-2);
  }

  div {
    display: grid;
    gap: var(--space-2);
  }
</style>
