<!-- @component A form that submits tasks. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import type { NewTaskRequest, TaskPriority } from "$lib/ipc/bindings";

  import { copies } from "./copies";

  type Props = {
    /** Reason why tasks cannot be submitted. */
    reason: string | null;
    /** True if tasks are auctioned, and so may offer a payment. */
    auctioned: boolean;
    onsubmit: (tasks: NewTaskRequest[]) => Promise<boolean>;
  };
  const { reason, auctioned, onsubmit }: Props = $props();

  const PRIORITIES: readonly TaskPriority[] = ["low", "normal", "high"];

  let capabilities = $state("");
  let method = $state("work");
  let params = $state("");
  let times = $state(1);
  let priority = $state<TaskPriority>("normal");
  let pay = $state<number | null>(null);
  let sending = $state(false);

  const some = $derived(Number.isInteger(times) && times >= 1 && times <= 1_000);
  /** An empty number field is `null` or undefined. */
  const pays = $derived(auctioned ? (pay ?? undefined) : undefined);
  const payable = $derived(pays === undefined || (Number.isSafeInteger(pays) && pays >= 1));
  const each = $derived(copies(params, some ? times : 1));
  const missing = $derived.by(() => {
    if (capabilities.trim() === "") return "Enter a capability.";
    if (method.trim() === "") return "Enter a method.";
    if (!each.ok) return "The parameters are not valid JSON.";
    if (!payable) return "Enter whole credits.";
    return some ? null : "1 to 1,000 tasks at a time.";
  });

  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    if (sending || missing !== null || !each.ok || reason !== null) return;
    sending = true;
    const task = {
      capabilities: capabilities.split(/[\s,+]+/u).filter((one) => one !== ""),
      method: method.trim(),
      priority,
      ...(pays === undefined ? {} : { pay: pays }),
    };
    await onsubmit(each.params.map((params) => ({ ...task, params })));
    sending = false;
  };
</script>

<form onsubmit={submit}>
  <Field label="Capabilities" hint="An agent needs all of them.">
    {#snippet children({ id, describedby })}
      <input {id} aria-describedby={describedby} bind:value={capabilities} placeholder="work" />
    {/snippet}
  </Field>
  <Field label="Method" hint="Called on the agent.">
    {#snippet children({ id, describedby })}
      <input {id} aria-describedby={describedby} bind:value={method} />
    {/snippet}
  </Field>
  <Field
    label="Parameters"
    hint="JSON. {'{n}'} is the task number, from 1."
    fault={each.ok ? null : each.fault}
  >
    {#snippet children({ id, describedby, invalid })}
      <input
        {id}
        aria-describedby={describedby}
        aria-invalid={invalid}
        bind:value={params}
        placeholder={'{"page": {n}}'}
        autocomplete="off"
        spellcheck="false"
      />
    {/snippet}
  </Field>
  <Field label="Priority" hint="High runs first.">
    {#snippet children({ id, describedby })}
      <select {id} aria-describedby={describedby} bind:value={priority}>
        {#each PRIORITIES as one (one)}<option>{one}</option>{/each}
      </select>
    {/snippet}
  </Field>
  <Field label="Number of tasks" fault={some ? null : "1 to 1,000 at a time."}>
    {#snippet children({ id, describedby, invalid })}
      <input
        {id}
        type="number"
        min="1"
        max="1000"
        aria-describedby={describedby}
        aria-invalid={invalid}
        bind:value={times}
      />
    {/snippet}
  </Field>
  {#if auctioned}
    <Field label="Budget" hint="Credits per task." fault={payable ? null : "Whole credits."}>
      {#snippet children({ id, describedby, invalid })}
        <input
          {id}
          type="number"
          min="1"
          aria-describedby={describedby}
          aria-invalid={invalid}
          bind:value={pay}
          placeholder="none"
        />
      {/snippet}
    </Field>
  {/if}
  <Button type="submit" look="primary" reason={reason ?? missing}>
    {sending ? "Submitting…" : "Submit"}
  </Button>
</form>

<style>
  form {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(var(--size-label), 1fr));
    gap: var(--space-2) var(--space-3);
    align-items: start;
  }

  /* Aligns the button with the fields, below their labels. */
  form > :global(button) {
    margin-top: calc(var(--line-body) + var(--space-1));
  }
</style>
