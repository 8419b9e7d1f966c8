<!-- @component Table of allowances, and the form that sets them. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Columns from "$design/Columns.svelte";
  import SelectField from "$design/SelectField.svelte";
  import Table from "$design/Table.svelte";
  import TextField from "$design/TextField.svelte";
  import { formatAccount } from "$lib/format/market";
  import { count } from "$lib/format/number";
  import { span } from "$lib/format/time";
  import { adminReason } from "$lib/state/actions";
  import { market } from "$lib/state/market.svelte";
  import { ownerName } from "$lib/state/people";
  import { reservations } from "$lib/state/reservations.svelte";

  type Props = {
    nodes: readonly { id: string; name: string }[];
  };
  const { nodes }: Props = $props();

  const DAY_MS = 86_400_000;
  /** Intervals by their days. */
  const INTERVALS = { 1: { label: "Day" }, 7: { label: "Week" }, 30: { label: "30 days" } };

  let recipient = $state("all");
  let text = $state("100");
  let days = $state("7");

  const recipients = $derived({
    all: { label: "Every computer" },
    ...Object.fromEntries(nodes.map(({ id }) => [id, { label: ownerName(id) }])),
  });
  const amount = $derived(Number(text));
  const reason = $derived(
    adminReason() ?? (Number.isSafeInteger(amount) && amount > 0 ? null : "Enter an amount."),
  );

  function allow(): void {
    if (reason !== null) return;
    const ids = recipient === "all" ? nodes.map(({ id }) => id) : [recipient];
    const accounts = ids.map((id) => `owner/${id}`);
    void reservations.allow(accounts, amount, Number(days) * DAY_MS);
  }
</script>

{#if market.allowances.length > 0}
  <Table label="Allowances" dense>
    <thead>
      <tr>
        <th scope="col">Account</th>
        <th scope="col" class="amount">Allowance</th>
        <th scope="col">Next</th>
        <th scope="col">Action</th>
      </tr>
    </thead>
    <tbody>
      {#each market.allowances as { account, amount, interval_ms, next_in_ms } (account)}
        <tr>
          <th scope="row">{formatAccount(account, ownerName)}</th>
          <td>{count(amount)} every {span(interval_ms)}</td>
          <td>{next_in_ms === null ? "first bid" : `in ${span(next_in_ms)}`}</td>
          <td>
            <Button
              small
              reason={adminReason()}
              onclick={() => void reservations.allow([account], 0, interval_ms)}
            >
              End
            </Button>
          </td>
        </tr>
      {/each}
    </tbody>
  </Table>
{/if}
<form
  aria-label="Set an allowance"
  onsubmit={(event) => {
    event.preventDefault();
    allow();
  }}
>
  <p class="quiet">
    A new allowance is paid now, and then at each interval. An account can save up three payments.
  </p>
  <Columns>
    <SelectField label="For" options={recipients} bind:value={recipient} />
    <TextField label="Credits" inputmode="numeric" bind:value={text} />
    <SelectField label="Every" options={INTERVALS} bind:value={days} />
  </Columns>
  <span><Button type="submit" {reason}>Set allowance</Button></span>
</form>

<style>
  form {
    display: grid;
    gap: var(--space-3);
    margin-top: var(--space-4);
  }

  .amount {
    width: 32%;
  }
</style>
