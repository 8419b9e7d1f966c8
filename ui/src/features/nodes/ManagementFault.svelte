<!-- @component Reason why this window can't manage a computer, with its remedy; empty if it can. -->
<script lang="ts">
  import type { Role } from "$lib/ipc/bindings";
  import { lacksConsent, manageFault } from "$lib/state/management";

  type Props = { node: string | undefined; role?: Role };
  const { node, role = "admin" }: Props = $props();
</script>

{manageFault(node, role)}
{#if lacksConsent(node)}
  To agree, run <code>covey node manage on</code> there once, or turn on Management in its own window.
{/if}
