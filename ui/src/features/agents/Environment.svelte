<!-- @component Variables of a program, and its secrets with their values. -->
<script lang="ts">
  import SecretField from "$design/SecretField.svelte";
  import TextField from "$design/TextField.svelte";
  import { joinList } from "$lib/format/text";
  import { secrets } from "$lib/state/secrets.svelte";

  import type { Faults } from "./faults";
  import Rows from "./Rows.svelte";
  import type { Draft, Pair } from "./spec";

  type Props = {
    draft: Draft;
    faults: Faults;
    /** True once the form was submitted. Before that, an empty field shows no error. */
    tried: boolean;
  };
  let { draft = $bindable(), faults, tried }: Props = $props();

  const emptyPair = (): Pair => ({ key: "", value: "" });

  function hintFor({ key, value }: Pair): string | undefined {
    const secret = secrets.find(key.trim());
    if (secret === undefined) return undefined;
    if (value === "") return "Has a value already. Type a new one to change it.";
    const others = secret.agents.filter((agent) => agent !== draft.name.trim());
    return others.length === 0
      ? "Replaces the current value."
      : `Also replaces the value for ${joinList(others).join("")}.`;
  }

  const lacksValue = ({ key, value }: Pair) =>
    key.trim() !== "" && value === "" && secrets.list !== undefined && !secrets.find(key.trim());
</script>

{#if draft.template !== "endpoint"}
  <Rows
    noun="variable"
    hint="Settings in the program's environment. Every computer can read them."
    fault={tried ? faults.variables : undefined}
    create={emptyPair}
    bind:rows={draft.variables}
  >
    {#snippet fields(row)}
      <TextField label="Variable" placeholder="LANGUAGE" code bind:value={row.key} />
      <TextField label="Value" code bind:value={row.value} />
    {/snippet}
  </Rows>
{/if}
<Rows
  noun="secret"
  hint="A token or password: a variable that is stored encrypted and never shown."
  fault={tried ? faults.secrets : undefined}
  create={emptyPair}
  bind:rows={draft.secrets}
>
  {#snippet fields(row)}
    <TextField label="Secret" placeholder="API_TOKEN" code bind:value={row.key} />
    <SecretField
      label="Secret value"
      hint={hintFor(row)}
      fault={tried && lacksValue(row) ? "Enter the value." : undefined}
      bind:value={row.value}
    />
  {/snippet}
</Rows>
