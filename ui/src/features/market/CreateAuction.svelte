<!-- @component Form for a new auction, generated from the options of its kind. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Columns from "$design/Columns.svelte";
  import CommandLine from "$design/CommandLine.svelte";
  import Modal from "$design/Modal.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { optionValue } from "$lib/format/market";
  import { count } from "$lib/format/number";
  import { auctionLine } from "$lib/format/shell";
  import { toTitle } from "$lib/format/text";
  import type { AuctionKindView } from "$lib/ipc/bindings";
  import type { Args } from "$lib/ipc/protocol";

  import NoBidders from "./NoBidders.svelte";

  type Outcome = { ok: true } | { ok: false; text: string };
  type Props = {
    kinds: readonly AuctionKindView[];
    /** True if another account has credits. */
    biddable: boolean;
    oncreate: (terms: Args<"auction.create">) => Promise<Outcome>;
    onclose: () => void;
  };
  const { kinds, biddable, oncreate, onclose }: Props = $props();

  let chosenKind = $state<string>();
  let lot = $state("");
  let seconds = $state("60");
  let capability = $state("");
  let solicit = $state(false);
  let optionTexts = $state<Record<string, string>>({});
  let fault = $state<string>();
  let busy = $state(false);

  const kind = $derived(kinds.find(({ name }) => name === chosenKind) ?? kinds[0]);
  const types = $derived(
    Object.fromEntries(
      kinds.map(({ name, description }) => [name, { label: toTitle(name), hint: description }]),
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
  const duration = $derived(Math.round(Number(seconds) * 1_000));
  const reason = $derived(
    lot.trim() === ""
      ? "Enter a lot."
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
    busy = true;
    const result = await oncreate(terms);
    busy = false;
    fault = result.ok ? undefined : result.text;
    if (result.ok) onclose();
  }
</script>

<Modal title="Start an auction" wide {onclose}>
  <form
    id="create-auction"
    onsubmit={(event) => {
      event.preventDefault();
      void create();
    }}
  >
    {#if !biddable}<NoBidders />{/if}
    <TextField label="Lot" hint="Short description." {fault} maxlength={200} bind:value={lot} />
    <Columns>
      <SelectField
        label="Type"
        options={types}
        bind:value={() => kind?.name ?? "", (name) => (chosenKind = name)}
      />
      <TextField
        label="Duration (s)"
        hint="Time for bids."
        inputmode="decimal"
        bind:value={seconds}
      />
    </Columns>
    {#if kind}<p class="quiet small">{kind.rule}</p>{/if}
    <Columns>
      {#each options as { option, text, isInvalid } (option.name)}
        <TextField
          label="{toTitle(option.name)} ({option.unit})"
          hint={option.description}
          fault={isInvalid && text !== ""
            ? `From ${count(option.min)} to ${count(option.max)}`
            : undefined}
          inputmode="numeric"
          placeholder={option.default === null ? "required" : count(option.default)}
          bind:value={() => text, (text) => (optionTexts[option.name] = text)}
        />
      {/each}
    </Columns>
    <Columns>
      <TextField
        label="Capability"
        hint="Required to bid. Empty: open to all."
        bind:value={capability}
      />
      <label class="check">
        <input type="checkbox" bind:checked={solicit} /> Invite these agents to bid
      </label>
    </Columns>
    {#if terms}<CommandLine line={auctionLine(terms)} />{/if}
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

  .small {
    font-size: var(--text-small);
  }

  .check {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    padding-top: var(--space-5);
  }
</style>
