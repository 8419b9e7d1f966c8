<!-- @component Control that fits the kind of a setting. Its value is in the node's syntax. -->
<script lang="ts">
  import { DURATION_UNITS, splitDuration } from "$lib/format/setting";
  import { toTitle } from "$lib/format/text";
  import type { SettingView } from "$lib/ipc/bindings";

  type Props = { id: string; setting: SettingView; value: string; invalid: boolean };
  let { id, setting, value = $bindable(), invalid }: Props = $props();

  const kind = $derived(setting.kind);
  const shared = $derived({ id, "aria-describedby": `${id}-hint`, "aria-invalid": invalid });

  function toMs(text: string): number {
    const { amount, unit } = splitDuration(text);
    return Number(amount) * DURATION_UNITS[unit].ms;
  }
</script>

<div class="control">
  {#if kind.kind === "count"}
    <input
      {...shared}
      class="amount"
      type="number"
      min={kind.min}
      max={kind.max}
      {value}
      oninput={(event) => (value = event.currentTarget.value)}
    />
    <span class="unit quiet">{kind.unit}</span>
  {:else if kind.kind === "duration"}
    {const { amount, unit } = $derived(splitDuration(value))}
    <input
      {...shared}
      class="amount"
      type="number"
      min="0"
      value={amount}
      oninput={(event) => (value = event.currentTarget.value + unit)}
    />
    <select
      class="unit"
      aria-label="Unit of {setting.title}"
      value={unit}
      onchange={(event) => (value = amount + event.currentTarget.value)}
    >
      {#each Object.entries(DURATION_UNITS) as [symbol, { ms, label }] (symbol)}
        {#if symbol === unit || (ms <= toMs(kind.max) && 1_000 * ms > toMs(kind.min))}
          <option value={symbol}>{label}</option>
        {/if}
      {/each}
    </select>
  {:else if kind.kind === "choice"}
    <select {...shared} bind:value>
      {#each kind.choices as choice (choice)}<option value={choice}>
          {toTitle(choice)}
        </option>{/each}
    </select>
  {:else if kind.kind === "boolean"}
    <input
      {...shared}
      type="checkbox"
      role="switch"
      checked={value === "true"}
      onchange={(event) => (value = String(event.currentTarget.checked))}
    />
  {:else}
    <input {...shared} bind:value autocomplete="off" spellcheck="false" />
  {/if}
</div>

<style>
  .control {
    display: flex;
    align-items: center;
    gap: var(--space-2);
  }

  input:not([type="checkbox"]),
  select {
    flex: 1;
    min-width: 0;
    height: var(--size-control);
    padding: 0 var(--space-2);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
  }

  input[aria-invalid="true"] {
    border-color: var(--color-danger);
  }

  .amount {
    font-variant-numeric: tabular-nums;
  }

  .control .unit {
    flex: none;
    min-width: 50%;
  }
</style>
