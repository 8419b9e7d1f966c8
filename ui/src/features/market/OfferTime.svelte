<!-- @component Form that auctions time slots of a computer or a model. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Columns from "$design/Columns.svelte";
  import Field from "$design/Field.svelte";
  import Modal from "$design/Modal.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { kindLabel } from "$lib/format/auction";
  import type { ReservationTarget } from "$lib/ipc/bindings";
  import { Place } from "$lib/state/place";
  import { reservations } from "$lib/state/reservations.svelte";

  type Props = { nodes: readonly { id: string; name: string }[]; onclose: () => void };
  const { nodes, onclose }: Props = $props();

  const HOUR_MS = 3_600_000;
  const REPEATS = {
    once: { label: "Once" },
    series: { label: "One after another" },
    daily: { label: "Daily" },
    weekly: { label: "Weekly" },
  };
  const REPEAT_HOURS: Record<string, number> = { daily: 24, weekly: 7 * 24 };
  const SEALED_HINT = "The computers of the bidders must be on when the bidding ends.";
  const KINDS = {
    english: { label: kindLabel("english"), hint: "Everyone sees the bids." },
    vickrey: { label: kindLabel("vickrey"), hint: SEALED_HINT },
    first_price: { label: kindLabel("first_price"), hint: SEALED_HINT },
  };

  let models = $state.raw<readonly string[]>([]);
  let chosenTarget = $state("");
  let startText = $state("");
  let hours = $state("1");
  let repeat = $state("once");
  let countText = $state("4");
  let kind = $state("english");
  let fault = $state<string | null>(null);
  let busy = $state(false);

  void reservations.readModelNames().then((names) => (models = names));

  const choices = $derived<{ key: string; label: string; target: ReservationTarget }[]>([
    ...nodes.map(({ id, name }) => ({
      key: `computer/${id}`,
      label: `Computer ${name}`,
      target: { computer: id },
    })),
    ...models.map((model) => ({
      key: `model/${model}`,
      label: `Model ${model}`,
      target: { model },
    })),
  ]);
  const choice = $derived(choices.find(({ key }) => key === chosenTarget) ?? choices[0]);
  const start = $derived(Date.parse(startText));
  const length_ms = $derived(Math.round(Number(hours) * HOUR_MS));
  const count = $derived(repeat === "once" ? 1 : Number(countText));
  const reason = $derived.by(() => {
    if (Number.isNaN(start)) return "Enter the start.";
    if (!Number.isSafeInteger(length_ms) || length_ms <= 0) return "Enter the length.";
    return Number.isSafeInteger(count) && count > 0 ? null : "Enter the number of slots.";
  });

  async function offer(): Promise<void> {
    if (busy || reason !== null || choice === undefined) return;
    const everyHours = REPEAT_HOURS[repeat];

    const place = new Place();
    busy = true;
    fault = await reservations.offerSlots({
      target: choice.target,
      start: new Date(start).toISOString(),
      length_ms,
      count,
      every_ms: everyHours === undefined ? length_ms : everyHours * HOUR_MS,
      kind,
    });
    busy = false;
    place.finishDialog(fault, onclose);
  }
</script>

<Modal title="Offer time" {onclose}>
  <form
    id="offer-time"
    onsubmit={(event) => {
      event.preventDefault();
      void offer();
    }}
  >
    <SelectField
      label="Computer or model"
      options={Object.fromEntries(choices.map(({ key, label }) => [key, { label }]))}
      hint="Everyone can bid, you too. Only the winner uses it in that time."
      bind:value={() => choice?.key ?? "", (key) => (chosenTarget = key)}
    />
    <Columns>
      <Field label="Start" hint="Bidding ends up to ten minutes before each slot.">
        {#snippet children({ id, describedby })}
          <input {id} type="datetime-local" aria-describedby={describedby} bind:value={startText} />
        {/snippet}
      </Field>
      <TextField label="Length (hours)" inputmode="decimal" bind:value={hours} />
    </Columns>
    <Columns>
      <SelectField label="Repeat" options={REPEATS} bind:value={repeat} />
      {#if repeat !== "once"}
        <TextField label="Number of slots" inputmode="numeric" bind:value={countText} />
      {/if}
    </Columns>
    <SelectField label="Kind" options={KINDS} bind:value={kind} />
    {#if fault !== null}<p role="alert">{fault}</p>{/if}
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button type="submit" form="offer-time" look="primary" {reason}>Start bidding</Button>
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    gap: var(--space-4);
  }

  p {
    color: var(--color-text-bad);
  }
</style>
