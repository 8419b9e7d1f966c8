<!-- @component Choice of an agent's method, with the form that calls it. -->
<script lang="ts">
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { followMethods } from "$lib/state/calls.svelte";
  import { route } from "$lib/state/route.svelte";

  import CallForm from "./CallForm.svelte";

  type Props = {
    name: string;
    running: boolean;
    nodeName: (id: string) => string;
  };
  const { name, running, nodeName }: Props = $props();

  const linked = route().query["method"];
  /** Choice in the list; undefined for the first method. */
  let chosen = $state(linked);
  let typed = $state(linked ?? "");

  /** Stays true while the agent restarts, so that the form keeps its input. */
  let hasRun = $state(false);
  const profiles = followMethods(() => (hasRun ? name : undefined));

  /** Announced methods. A method that was merely called may be a typing error. */
  const methods = $derived(
    (profiles.value ?? []).filter(({ description, params }) => description !== "" || params !== ""),
  );
  const known = $derived(methods.find(({ method }) => method === (chosen ?? method)));
  const options = $derived({
    ...Object.fromEntries(
      methods.map(({ method, description }) => [method, { label: method, hint: description }]),
    ),
    "": { label: "Another method…" },
  });

  $effect(() => {
    if (running) hasRun = true;
  });
</script>

{#if running && profiles.value === undefined && profiles.fault === undefined}
  <p class="quiet" role="status">Loading…</p>
{:else}
  <div class="method">
    {#if methods.length > 0}
      <SelectField
        label="Method"
        {options}
        bind:value={() => known?.method ?? "", (method) => (chosen = method)}
      />
    {/if}
    {#if !known}
      <TextField label={methods.length > 0 ? "Name" : "Method"} code bind:value={typed} />
    {/if}
  </div>
  {#key known?.method}
    <CallForm
      agent={name}
      method={known?.method ?? typed}
      schema={known?.params ?? ""}
      action="Send"
      {running}
      {nodeName}
    />
  {/key}
{/if}

<style>
  .method {
    display: grid;
    gap: var(--space-3);
    max-width: var(--size-dialog);
  }
</style>
