<!-- @component Choice of the computer on which a form acts. Only an admin with other computers sees it. -->
<script lang="ts">
  import SelectField from "$design/SelectField.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { manageFault, mayManage } from "$lib/state/management";

  import ManagementFault from "./ManagementFault.svelte";

  type Props = {
    label?: string;
    hint?: string | undefined;
    /** Id of the computer; undefined stands for this one. */
    value: string | undefined;
  };
  let { label = "Computer", hint, value = $bindable() }: Props = $props();

  const fault = $derived(manageFault(value));
  const options = $derived(
    Object.fromEntries(
      cluster.nodes.map((node) => [
        node.id,
        { label: node.this ? `${node.name} (this computer)` : node.name },
      ]),
    ),
  );
</script>

{#if mayManage() && cluster.nodes.length > 1}
  <SelectField
    {label}
    hint={fault === null ? hint : undefined}
    {options}
    bind:value={() => value ?? cluster.status?.node ?? "", (id) => (value = id)}
  />
  {#if fault !== null}<p role="alert"><ManagementFault node={value} /></p>{/if}
{/if}

<style>
  p {
    color: var(--color-text-bad);
    font-size: var(--text-small);
  }
</style>
