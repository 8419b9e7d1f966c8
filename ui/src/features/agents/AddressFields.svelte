<!-- @component Further addresses of an agent's first port, and the replica that a client gets. -->
<script lang="ts">
  import CheckField from "$design/CheckField.svelte";
  import NumberField from "$design/NumberField.svelte";
  import TextField from "$design/TextField.svelte";

  import type { Faults } from "./faults";
  import type { Draft } from "./spec";

  type Props = { draft: Draft; faults: Faults };
  let { draft = $bindable(), faults }: Props = $props();
</script>

{#if draft.protocol !== "tcp"}
  <TextField
    label="Your own domains"
    hint="Your own names for this service. Point them to one of your computers in your router or reverse proxy."
    fault={faults.hosts}
    bind:value={draft.addresses.hosts}
    placeholder="e.g. photos.home.arpa"
  />
  <NumberField
    label="Published port"
    hint="A fixed port, such as 8080. You can then also open the service at localhost with this port, on every computer."
    fault={faults.published}
    min={1}
    max={65_535}
    bind:value={draft.addresses.published}
    placeholder="None"
  />
{/if}
{#if draft.replicas > 1 || draft.addresses.affinity}
  <CheckField
    label="Keep each device on one replica"
    hint="For services that hold sessions in memory, such as socket.io and Gradio."
    bind:checked={draft.addresses.affinity}
  />
{/if}
