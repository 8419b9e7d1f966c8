<!-- @component A form that submits tasks. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import type { NewTaskRequest, TaskPriority } from "$lib/ipc/bindings";

  import { parseBatchParams } from "./copies";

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

  const isCountValid = $derived(Number.isInteger(times) && times >= 1 && times <= 1_000);
  /** Payment per task, if any. An empty number field yields `null` or undefined. */
  const payment = $derived(auctioned ? (pay ?? undefined) : undefined);
  const isPaymentValid = $derived(
    payment === undefined || (Number.isSafeInteger(payment) && payment >= 1),
  );
  const batch = $derived(parseBatchParams(params, isCountValid ? times : 1));
  const invalidReason = $derived.by(() => {
    if (capabilities.trim() === "") return "Enter a skill.";
    if (method.trim() === "") return "Enter a method.";
    if (!batch.ok) return "The parameters are not valid JSON.";
    if (!isPaymentValid) return "Enter whole credits.";
    return isCountValid ? null : "1 to 1,000 tasks at a time.";
  });

  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    if (sending || invalidReason !== null || !batch.ok || reason !== null) return;
    sending = true;
    const task = {
      capabilities: capabilities.split(/[\s,+]+/u).filter((capability) => capability !== ""),
      method: method.trim(),
      priority,
      ...(payment === undefined ? {} : { pay: payment }),
    };
    await onsubmit(batch.params.map((params) => ({ ...task, params })));
    sending = false;
  };
</script>

<form onsubmit={submit}>
  <Field label="Skills" hint="An agent needs all of them.">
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
    fault={batch.ok ? null : batch.fault}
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
        {#each PRIORITIES as level (level)}<option>{level}</option>{/each}
      </select>
    {/snippet}
  </Field>
  <Field label="Number of tasks" fault={isCountValid ? null : "1 to 1,000 at a time."}>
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
    <Field label="Budget" hint="Credits per task." fault={isPaymentValid ? null : "Whole credits."}>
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
  <Button type="submit" look="primary" reason={reason ?? invalidReason}>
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
