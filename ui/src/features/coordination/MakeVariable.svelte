<!-- @component Form for a new variable: value, scope and validation rule. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import Modal from "$design/Modal.svelte";
  import type { MergeStrategy, ReplicationScope } from "$lib/ipc/bindings";
  import {
    MERGE_STRATEGIES,
    RULES,
    ruleOf,
    type RuleName,
    SCOPE_CHOICES,
    STRATEGIES,
  } from "$lib/format/variable";
  import type { Result } from "$lib/state/commands";
  import type { Args } from "$lib/ipc/protocol";
  import { Place } from "$lib/state/place";

  type Props = {
    onmake: (draft: Args<"variable.register">) => Promise<Result<unknown>>;
    onclose: () => void;
  };
  const { onmake, onclose }: Props = $props();

  let name = $state("");
  let value = $state("");
  let scope = $state<ReplicationScope>("cluster");
  let strategy = $state<MergeStrategy>("last_write_wins");
  let ruleName = $state<RuleName>("text");
  let bounds = $state("");
  let fault = $state<string | null>(null);
  let busy = $state(false);

  const ruleTexts: { bounds: string | null; hint: string } = $derived(RULES[ruleName]);
  const rule = $derived(ruleOf(ruleName, bounds));

  async function make(): Promise<void> {
    if (busy || rule === null) return;
    busy = true;
    const mergeOptions = scope === "global" ? { strategy } : {};

    const place = new Place();
    const result = await onmake({ variable: name.trim(), value, scope, rule, ...mergeOptions });
    busy = false;
    fault = result.ok ? null : result.text;
    place.finishDialog(fault, onclose);
  }
</script>

<Modal title="Create variable" {onclose}>
  <form
    id="make"
    onsubmit={(event) => {
      event.preventDefault();
      void make();
    }}
  >
    <Field label="Name" {fault} hint="Allowed: a–z, 0–9, . _ - /">
      {#snippet children({ id, describedby, invalid })}
        <input
          {id}
          aria-describedby={describedby}
          aria-invalid={invalid}
          bind:value={name}
          required
          autocomplete="off"
          spellcheck="false"
        />
      {/snippet}
    </Field>
    <Field label="Value">
      {#snippet children({ id })}
        <textarea {id} rows="3" bind:value spellcheck="false"></textarea>
      {/snippet}
    </Field>
    <Field label="Scope" hint={SCOPE_CHOICES[scope].hint}>
      {#snippet children({ id, describedby })}
        <select {id} aria-describedby={describedby} bind:value={scope}>
          {#each Object.entries(SCOPE_CHOICES) as [value, { label }] (value)}
            <option {value}>{label}</option>
          {/each}
        </select>
      {/snippet}
    </Field>
    {#if scope === "global"}
      <Field label="Conflicting writes">
        {#snippet children({ id })}
          <select {id} bind:value={strategy}>
            {#each MERGE_STRATEGIES as value (value)}<option {value}>
                {STRATEGIES[value]}
              </option>{/each}
          </select>
        {/snippet}
      </Field>
    {/if}
    <Field label="Type">
      {#snippet children({ id })}
        <select {id} bind:value={ruleName}>
          {#each Object.entries(RULES) as [value, { choice }] (value)}
            <option {value}>{choice}</option>
          {/each}
        </select>
      {/snippet}
    </Field>
    {#if ruleTexts.bounds !== null}
      <Field
        label={ruleTexts.bounds}
        hint={ruleTexts.hint}
        fault={rule === null && bounds !== "" ? ruleTexts.hint : null}
      >
        {#snippet children({ id, describedby, invalid })}
          <input
            {id}
            aria-describedby={describedby}
            aria-invalid={invalid}
            bind:value={bounds}
            autocomplete="off"
          />
        {/snippet}
      </Field>
    {/if}
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button
      type="submit"
      form="make"
      look="primary"
      reason={name.trim() === ""
        ? "Enter a name."
        : rule === null
          ? "Enter the allowed values."
          : null}
    >
      Create variable
    </Button>
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    gap: var(--space-3);
  }
</style>
