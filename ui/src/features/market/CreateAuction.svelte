<!-- @component Form for a new auction, generated from the options of its kind. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Columns from "$design/Columns.svelte";
  import CommandLine from "$design/CommandLine.svelte";
  import Folded from "$design/Folded.svelte";
  import Modal from "$design/Modal.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { kindLabel, optionLabel } from "$lib/format/auction";
  import { optionScale, optionValue } from "$lib/format/market";
  import { count } from "$lib/format/number";
  import { auctionLine } from "$lib/format/shell";
  import type { AuctionKindView } from "$lib/ipc/bindings";
  import type { Args } from "$lib/ipc/protocol";
  import { Place } from "$lib/state/place";

  type Outcome = { ok: true } | { ok: false; text: string };
  type Props = {
    kinds: readonly AuctionKindView[];
    oncreate: (terms: Args<"auction.create">) => Promise<Outcome>;
    onclose: () => void;
  };
  const { kinds, oncreate, onclose }: Props = $props();

  let chosenKind = $state<string>();
  let lot = $state("");
  let minutes = $state("5");
  let capability = $state("");
  let solicit = $state(false);
  let optionTexts = $state<Record<string, string>>({});
  let fault = $state<string>();
  let busy = $state(false);

  const kind = $derived(kinds.find(({ name }) => name === chosenKind) ?? kinds[0]);
  const types = $derived(
    Object.fromEntries(
      kinds.map(({ name, rule }) => [name, { label: kindLabel(name), hint: rule }]),
    ),
  );
  const options = $derived(
    (kind?.options ?? []).map((option) => {
      const text = optionTexts[option.name] ?? "";
      const value = optionValue(option, text);
      const isInvalid = text.trim() === "" ? option.default === null : value === null;
      return { option, text, value, isInvalid };
    }),
  );
  /** Returns `true` for the options outside the fold: the required ones, and the lowest price. */
  const isMain = ({ option }: (typeof options)[number]) =>
    option.default === null || option.name === "reserve";
  const duration = $derived(Math.round(Number(minutes) * 60_000));
  const reason = $derived(
    lot.trim() === ""
      ? "Enter what you sell."
      : !Number.isSafeInteger(duration) || duration < 10
        ? "Enter a duration."
        : options.some(({ isInvalid }) => isInvalid)
          ? "Fill in the required fields."
          : solicit && capability.trim() === ""
            ? "Choose who is invited to bid."
            : null,
  );

  const terms = $derived.by((): Args<"auction.create"> | null => {
    if (reason !== null || kind === undefined) return null;
    const optionEntries = options.flatMap(({ option, value }): [string, number][] =>
      value === null ? [] : [[option.name, value]],
    );
    return {
      kind: kind.name,
      lot: lot.trim(),
      duration_ms: duration,
      options: Object.fromEntries(optionEntries),
      ...(capability.trim() === "" ? {} : { capability: capability.trim() }),
      solicit,
    };
  });

  async function create(): Promise<void> {
    if (busy || terms === null) return;

    const place = new Place();
    busy = true;
    const result = await oncreate(terms);
    busy = false;
    fault = result.ok ? undefined : result.text;
    place.finishDialog(fault, onclose);
  }
</script>

{#snippet fields(list: typeof options)}
  {#each list as { option, text, isInvalid } (option.name)}
    {const scale = $derived(optionScale(option))}
    <TextField
      label="{optionLabel(option.name)} ({option.unit === 'ms' ? 's' : option.unit})"
      fault={isInvalid && text !== ""
        ? `From ${option.min / scale} to ${count(option.max / scale)}`
        : undefined}
      inputmode="decimal"
      placeholder={option.default === null
        ? "required"
        : option.default === 0
          ? "none"
          : String(option.default / scale)}
      bind:value={() => text, (text) => (optionTexts[option.name] = text)}
    />
  {/each}
{/snippet}

<Modal title="Start an auction" {onclose}>
  <form
    id="create-auction"
    onsubmit={(event) => {
      event.preventDefault();
      void create();
    }}
  >
    <TextField
      label="What do you sell?"
      placeholder="The window seat"
      hint="Only credits change hands. To get time on a computer, reserve it instead."
      maxlength={200}
      bind:value={lot}
    />
    <SelectField
      label="Kind"
      options={types}
      bind:value={() => kind?.name ?? "", (name) => (chosenKind = name)}
    />
    <Columns>
      <TextField label="Duration (minutes)" inputmode="decimal" bind:value={minutes} />
      {@render fields(options.filter(isMain))}
    </Columns>
    <Folded>
      <Columns>{@render fields(options.filter((entry) => !isMain(entry)))}</Columns>
      <Columns>
        <TextField
          label="Only agents that offer"
          hint="A skill, such as gpu. Leave it empty to let everyone bid."
          bind:value={capability}
        />
        <label class="check">
          <input type="checkbox" bind:checked={solicit} /> Invite these agents to bid
        </label>
      </Columns>
      {#if terms}<CommandLine line={auctionLine(terms)} open />{/if}
    </Folded>
    {#if fault}<p role="alert">{fault}</p>{/if}
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button type="submit" form="create-auction" look="primary" {reason}>Start auction</Button>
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

  .check {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    padding-top: var(--space-5);
  }
</style>
