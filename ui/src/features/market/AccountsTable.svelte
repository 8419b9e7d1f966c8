<!-- @component Accounts with their credits, and how long those last. -->
<script lang="ts">
  import DataGrid from "$design/DataGrid.svelte";
  import type { Column } from "$design/grid";
  import StatusMark from "$design/StatusMark.svelte";
  import { formatAccount, msUntilEmpty } from "$lib/format/market";
  import { byName } from "$lib/format/id";
  import { count } from "$lib/format/number";
  import { coarseSpan } from "$lib/format/time";
  import type { AccountView, CostView } from "$lib/ipc/bindings";
  import { ownerName } from "$lib/state/people";

  type Props = {
    accounts: readonly AccountView[];
    /** Costs of the last hour. */
    costs: readonly CostView[];
    selected: string | null;
    onselect: (account: string, follow: boolean) => void;
  };
  const { accounts, costs, selected, onselect }: Props = $props();

  const HOUR_MS = 3_600_000;
  /** An account whose credits last for less than this time is marked. */
  const LOW_RUNWAY_MS = 24 * HOUR_MS;

  const nameOf = ({ account }: AccountView): string => formatAccount(account, ownerName);
  const runwayMs = (account: AccountView): number | null => msUntilEmpty(account, costs, HOUR_MS);
  const formatRunway = (account: AccountView): string => {
    const time = runwayMs(account);
    return time === null ? "–" : coarseSpan(time);
  };

  const columns: Column<AccountView>[] = [
    {
      key: "account",
      title: "Account",
      width: "minmax(110px, 1fr)",
      order: (a, b) => byName(nameOf(a), nameOf(b)),
      text: nameOf,
      look: "strong",
    },
    {
      key: "balance",
      title: "Balance",
      width: "84px",
      align: "end",
      order: (a, b) => a.balance - b.balance,
      text: ({ balance }) => count(balance),
    },
    {
      key: "held",
      title: "Held",
      width: "72px",
      align: "end",
      order: (a, b) => a.held - b.held,
      text: ({ held }) => count(held),
    },
    {
      key: "lasts",
      title: "Enough for",
      width: "84px",
      align: "end",
      from: 420,
      order: (a, b) => (runwayMs(b) ?? Infinity) - (runwayMs(a) ?? Infinity),
    },
  ];
</script>

<DataGrid
  card
  label="Accounts"
  rows={accounts}
  {columns}
  id={({ account }) => account}
  {selected}
  {onselect}
>
  {#snippet cell(account)}
    {#if (runwayMs(account) ?? Infinity) < LOW_RUNWAY_MS}
      <StatusMark tone="warn" label={formatRunway(account)} />
    {:else}
      <span title="Estimated from what tasks cost in the last hour">{formatRunway(account)}</span>
    {/if}
  {/snippet}
</DataGrid>
