<!-- @component Form that reserves a computer or a model, and opens the auction if there is one. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Columns from "$design/Columns.svelte";
  import Field from "$design/Field.svelte";
  import Modal from "$design/Modal.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { YOU } from "$lib/format/people";
  import { findObstacle, reservedTime } from "$lib/format/reservation";
  import { capitalized } from "$lib/format/text";
  import type { ReservationTarget } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { personName } from "$lib/state/people";
  import { Place } from "$lib/state/place";
  import { reservations } from "$lib/state/reservations.svelte";
  import { go } from "$lib/state/route.svelte";

  type Props = {
    /** Id of the computer that is selected at first. */
    computer?: string;
    onclose: () => void;
  };
  const { computer = "", onclose }: Props = $props();

  const HOUR_MS = 3_600_000;

  let models = $state.raw<readonly string[]>([]);
  let chosenKey = $state<string>();
  let startText = $state("");
  let hours = $state("3");
  let bidText = $state("");
  let fault = $state<string | null>(null);
  let busy = $state(false);

  void reservations.readModelNames().then((names) => (models = names));

  const choices = $derived<{ key: string; label: string; target: ReservationTarget }[]>([
    ...cluster.nodes.map(({ id, name }) => ({ key: id, label: name, target: { computer: id } })),
    ...models.map((model) => ({ key: model, label: `Model ${model}`, target: { model } })),
  ]);
  const choice = $derived(choices.find(({ key }) => key === (chosenKey ?? computer)) ?? choices[0]);
  const start = $derived(startText === "" ? now() : Date.parse(startText));
  const length_ms = $derived(Math.round(Number(hours.replace(",", ".")) * HOUR_MS));
  const bid = $derived(Number(bidText));

  const obstacle = $derived.by(() => {
    if (choice === undefined) return undefined;
    const wanted = { target: choice.target, start, end: start + length_ms };
    return findObstacle(reservations.current, wanted, cluster.status?.node ?? "");
  });
  const outlook = $derived.by(() => {
    if (obstacle === undefined) return "Nobody else has reserved this time, so it costs nothing.";

    const person = personName(obstacle.holder);
    const holder =
      person === YOU ? `Your computer ${cluster.nodeName(obstacle.holder)}` : capitalized(person);
    const time = reservedTime(obstacle, now());
    return obstacle.price === null
      ? `${holder} has it ${time}. An auction decides who gets the time that you both want.`
      : `${holder} has won it ${time}. Choose another time.`;
  });
  const reason = $derived.by(() => {
    if (Number.isNaN(start)) return "Enter a valid start.";
    if (!Number.isSafeInteger(length_ms) || length_ms <= 0) return "Enter the number of hours.";
    if (!Number.isSafeInteger(bid) || bid < 0) return "Enter whole credits.";
    return obstacle?.price ? outlook : null;
  });

  async function reserve(): Promise<void> {
    if (busy || reason !== null || choice === undefined) return;

    const place = new Place();
    busy = true;
    const result = await reservations.reserve({
      target: choice.target,
      length_ms,
      ...(startText === "" ? {} : { start: new Date(start).toISOString() }),
      ...(bidText.trim() === "" ? {} : { bid }),
    });
    busy = false;

    const contest = result.ok && place.isCurrent() ? result.value.auctions[0] : undefined;
    fault = result.ok ? null : result.text;
    place.finishDialog(fault, onclose);
    if (contest) go({ page: "auctions", id: String(contest.auction) });
  }
</script>

<Modal title="Reserve a computer" {onclose}>
  <form
    id="reserve"
    onsubmit={(event) => {
      event.preventDefault();
      void reserve();
    }}
  >
    <SelectField
      label={models.length > 0 ? "Computer or model" : "Computer"}
      options={Object.fromEntries(choices.map(({ key, label }) => [key, { label }]))}
      hint="Only you start jobs and use models there. Services and schedules keep running."
      bind:value={() => choice?.key ?? "", (key) => (chosenKey = key)}
    />
    <Columns>
      <TextField label="Hours" inputmode="decimal" bind:value={hours} />
      <Field label="Start" hint="Leave it empty to start now.">
        {#snippet children({ id, describedby })}
          <input {id} type="datetime-local" aria-describedby={describedby} bind:value={startText} />
        {/snippet}
      </Field>
    </Columns>
    <p role="status">{outlook}</p>
    {#if !cluster.alone}
      <TextField
        label={obstacle ? "Your bid (credits)" : "Highest automatic bid (credits)"}
        hint={obstacle
          ? "Optional. A new auction starts with your bid of 1 credit an hour."
          : "Optional. If someone wants this time while you are away, Covey bids for you."}
        inputmode="numeric"
        bind:value={bidText}
      />
    {/if}
    {#if fault !== null}<p role="alert">{fault}</p>{/if}
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button type="submit" form="reserve" look="primary" {reason}>
      {obstacle ? "Bid for it" : "Reserve"}
    </Button>
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    gap: var(--space-4);
  }

  [role="alert"] {
    color: var(--color-text-bad);
  }
</style>
