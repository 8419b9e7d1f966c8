<!-- @component For each computer that does not start Covey by itself: a button, or what to do there. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { checklist } from "$lib/state/checklist.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { insideDesktop } from "$lib/state/device.svelte";
  import { manageFault } from "$lib/state/management";

  import { autostartAdvice, type Starter, startsByItself } from "./checklist";

  type Props = { starters: readonly Starter[] };
  const { starters }: Props = $props();

  /** Further computers appear as these are done. */
  const MAX_SHOWN = 3;

  const pending = $derived(starters.filter((starter) => !startsByItself(starter)));

  function canEnable({ id, state }: Starter): boolean {
    if (state === "off_in_app") return id === cluster.self?.id && insideDesktop();
    return state === "off" && manageFault(id, "observer") === null;
  }
</script>

{#each pending.slice(0, MAX_SHOWN) as starter (starter.id)}
  {const { id, name, state } = $derived(starter)}
  {#if state !== undefined && canEnable(starter)}
    <Button small look="primary" onclick={() => checklist.enableAutostart({ node: id, state })}>
      {state === "off" ? `Start at boot on ${name}` : "Start at login"}
    </Button>
  {:else}
    <p class="quiet">{autostartAdvice(starter)}</p>
  {/if}
{/each}

<style>
  p {
    flex-basis: 100%;
    overflow-wrap: anywhere;
  }
</style>
