<!-- @component Credits that each account paid and received, by purpose. -->
<script lang="ts">
  import DataGrid from "$design/DataGrid.svelte";
  import Empty from "$design/Empty.svelte";
  import type { Column } from "$design/grid";
  import { formatAccount, describePurpose } from "$lib/format/market";
  import { byName } from "$lib/format/id";
  import { count } from "$lib/format/number";
  import type { CostView } from "$lib/ipc/bindings";
  import { ownerName } from "$lib/state/people";

  type Props = {
    costs: readonly CostView[];
    /** Receives the account of a row. */
    onselect: (account: string, follow: boolean) => void;
  };
  const { costs, onselect }: Props = $props();

  const nameOf = ({ account }: CostView): string => formatAccount(account, ownerName);
  const purposeOf = ({ purpose }: CostView): string => describePurpose(purpose);
  const idOf = (cost: CostView): string => `${cost.account} ${purposeOf(cost)}`;

  const columns: Column<CostView>[] = [
    {
      key: "purpose",
      title: "For",
      width: "minmax(72px, 1fr)",
      order: (a, b) => byName(purposeOf(a), purposeOf(b)),
      text: purposeOf,
      look: "strong",
    },
    {
      key: "account",
      title: "Account",
      width: "minmax(90px, 1fr)",
      order: (a, b) => byName(nameOf(a), nameOf(b)),
      text: nameOf,
    },
    {
      key: "paid",
      title: "Paid",
      width: "64px",
      align: "end",
      order: (a, b) => a.paid - b.paid,
      text: ({ paid }) => count(paid),
    },
    {
      key: "received",
      title: "Received",
      width: "76px",
      align: "end",
      order: (a, b) => a.received - b.received,
      text: ({ received }) => count(received),
    },
  ];
</script>

{#if costs.length > 0}
  <DataGrid
    card
    label="Costs"
    rows={costs}
    {columns}
    id={idOf}
    onselect={(id, follow) => {
      const cost = costs.find((cost) => idOf(cost) === id);
      if (cost) onselect(cost.account, follow);
    }}
    sort={{ key: "paid", descending: true }}
  />
{:else}
  <Empty
    title="No payments"
    text="Tasks, auctions and transfers that were paid in this time are summed here."
  />
{/if}
