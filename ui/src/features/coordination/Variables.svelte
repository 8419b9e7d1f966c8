<!-- @component List of variables. Each opens a sheet to read, write and remove it. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import type { VariableRow } from "$lib/ipc/bindings";
  import { variableRow } from "$lib/format/variable";

  import Rows from "./Rows.svelte";
  import VariableSheet, { type VariableActions } from "./VariableSheet.svelte";

  type Props = {
    variables: readonly VariableRow[];
    nodeName: (id: string) => string;
    /** True if the user may change a variable. */
    permitted: boolean;
    actions: VariableActions;
  };
  const { variables, nodeName, permitted, actions }: Props = $props();

  let openVariable = $state.raw<VariableRow>();
</script>

<Rows
  columns={[
    { title: "Variable" },
    { title: "Scope", wide: true },
    { title: "Updated on" },
    { title: "Version", number: true },
  ]}
  rows={variables.map((variable) => variableRow(variable, nodeName))}
  what="No variables yet. Versions prevent lost updates:"
  hint="covey coordination variable set NAME VALUE"
  actions={variables.length > 0 ? open : undefined}
/>

{#snippet open(row: number)}
  {const variable = $derived(variables[row])}
  {#if variable}
    <Button
      small
      aria-label="Open {variable.name}"
      aria-haspopup="dialog"
      onclick={() => (openVariable = variable)}
    >
      Open…
    </Button>
  {/if}
{/snippet}

{#if openVariable}
  <VariableSheet
    row={openVariable}
    {nodeName}
    {permitted}
    {actions}
    onclose={() => (openVariable = undefined)}
  />
{/if}
