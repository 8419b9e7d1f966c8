<!-- @component Statement of an account: opening balance and each change since. -->
<script lang="ts">
  import Table from "$design/Table.svelte";
  import { formatAccount, describeEntry } from "$lib/format/market";
  import { count } from "$lib/format/number";
  import { formatDateTime, formatTime } from "$lib/format/time";
  import type { Statement } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";
  import { ownerName } from "$lib/state/people";

  import BalanceChart from "./BalanceChart.svelte";

  type Props = {
    statement: Statement;
    /** Names an auction by its lot. */
    lotOf: (auction: number) => string;
  };
  const { statement, lotOf }: Props = $props();

  const signed = (change: number) => (change > 0 ? `+${count(change)}` : count(change));
</script>

<div class="sheet">
  <p>
    <strong class="balance">{count(statement.balance)}</strong>
    <span class="quiet">
      credits{statement.brought_forward === 0
        ? ""
        : `, ${count(statement.brought_forward)} before the oldest line`}
    </span>
  </p>
  {#if statement.lines.length > 1}<BalanceChart {statement} />{/if}
  <Table dense label="Statement">
    <thead>
      <tr>
        <th scope="col" class="at">Time</th>
        <th scope="col" class="wide">Reason</th>
        <th scope="col" class="spare">With</th>
        <th scope="col" class="number">Change</th>
        <th scope="col" class="number">Balance</th>
      </tr>
    </thead>
    <tbody>
      {#each statement.lines.toReversed() as line (line.posting)}
        <tr>
          <td title={formatDateTime(line.at)}>{formatTime(line.at, now())}</td>
          <td class="wrap">{describeEntry(line, lotOf)}</td>
          <td class="spare" title={formatAccount(line.counterparty, ownerName)}>
            {formatAccount(line.counterparty, ownerName)}
          </td>
          <td class="number">{signed(line.change)}</td>
          <td class="number">{count(line.balance)}</td>
        </tr>
      {/each}
    </tbody>
  </Table>
  {#if statement.holds.length > 0}
    <p class="quiet small">
      Held: {statement.holds
        .map(({ amount, auction, to }) =>
          auction === null
            ? `${count(amount)}${to === null ? "" : ` for ${formatAccount(to, ownerName)}`}`
            : `${count(amount)} for ${lotOf(auction)}`,
        )
        .join(", ")}.
    </p>
  {/if}
</div>

<style>
  .sheet {
    display: grid;
    gap: var(--space-3);
    padding-top: var(--space-3);
  }

  .balance {
    font-size: var(--text-vital);
    font-variant-numeric: tabular-nums;
  }

  .small {
    font-size: var(--text-small);
  }

  .at {
    width: 20%;
  }

  .wide {
    width: 29%;
  }

  @media (width < 560px) {
    .at {
      width: 24%;
    }

    .wide {
      width: 39%;
    }
  }
</style>
