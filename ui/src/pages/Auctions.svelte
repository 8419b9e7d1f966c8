<!-- @component Auctions and credits, with the details of one auction or account. -->
<script lang="ts">
  import Plus from "@lucide/svelte/icons/plus";

  import Button from "$design/Button.svelte";
  import Dossier from "$design/Dossier.svelte";
  import Empty from "$design/Empty.svelte";
  import FilterBar from "$design/FilterBar.svelte";
  import Inspector from "$design/Inspector.svelte";
  import Segments from "$design/Segments.svelte";
  import Split from "$design/Split.svelte";
  import AccountsTable from "$features/market/AccountsTable.svelte";
  import Auctions from "$features/market/Auctions.svelte";
  import AuctionPage from "$features/market/AuctionPage.svelte";
  import Calendar from "$features/market/Calendar.svelte";
  import CostsTable from "$features/market/CostsTable.svelte";
  import CreateAuction from "$features/market/CreateAuction.svelte";
  import OfferTime from "$features/market/OfferTime.svelte";
  import PayForm from "$features/market/PayForm.svelte";
  import StatementSheet from "$features/market/StatementSheet.svelte";
  import { kindLabel } from "$lib/format/auction";
  import { formatAccount, biddersOf, describePurpose } from "$lib/format/market";
  import { count } from "$lib/format/number";
  import { adminReason, operatorReason, workerReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { market } from "$lib/state/market.svelte";
  import { Place } from "$lib/state/place";
  import { reservations } from "$lib/state/reservations.svelte";
  import {
    follow,
    go,
    inspect,
    pageHref,
    route,
    setQuery,
    takeIntent,
  } from "$lib/state/route.svelte";

  const VIEWS = [
    { value: "auctions", label: "Auctions", hint: "Open and past auctions" },
    { value: "calendar", label: "Calendar", hint: "Reservations of computers and models" },
    { value: "ledger", label: "Accounts", hint: "Credits of all computers and agents" },
    { value: "costs", label: "Costs", hint: "Payments by account and purpose" },
  ] as const;
  const TITLES = { auctions: "Auctions", calendar: "Calendar", ledger: "Accounts", costs: "Costs" };
  const PLACEHOLDERS = {
    auctions: "Item, kind or seller",
    calendar: "Computer, model or holder",
    ledger: "Account",
    costs: "Account",
  };
  /** Accounts that only mirror the issued and the held credits of the holders. */
  const BOOKKEEPING_ACCOUNTS = ["issue", "escrow"];
  const HOUR_S = 3_600;
  const SPANS = [
    { value: "1h", label: "1 h", seconds: HOUR_S },
    { value: "24h", label: "24 h", seconds: 24 * HOUR_S },
    { value: "7d", label: "7 days", seconds: 7 * 24 * HOUR_S },
  ] as const;

  const view = $derived(
    VIEWS.find(({ value }) => value === route().query["view"])?.value ?? "auctions",
  );
  const id = $derived(route().id);
  const auctionId = $derived(view === "auctions" && id !== null ? Number(id) : null);
  const account = $derived(view === "auctions" ? null : id);
  const span = $derived(SPANS.find(({ value }) => value === route().query["span"]) ?? SPANS[1]);
  const ownId = $derived(cluster.status?.node ?? "");
  const nodeName = (id: string) => cluster.nodeName(id);

  $effect(() => market.start(() => ({ auction: auctionId, account })));

  $effect(() => {
    if (view === "auctions") return;
    if (view === "calendar") return reservations.start();
    return market.followCosts(view === "costs" ? span.seconds : HOUR_S);
  });

  let creating = $state(false);
  let offering = $state(false);
  $effect(() => {
    if (takeIntent("start")) creating = true;
  });

  const text = $derived((route().query["q"] ?? "").toLowerCase());
  const auctions = $derived(
    (market.auctions ?? []).filter(
      ({ lot, kind, seller }) =>
        text === "" ||
        `${lot} ${kindLabel(kind)} ${formatAccount(seller, nodeName)}`.toLowerCase().includes(text),
    ),
  );
  const accounts = $derived(
    market.accounts.filter(
      ({ account }) =>
        !BOOKKEEPING_ACCOUNTS.includes(account) &&
        formatAccount(account, nodeName).toLowerCase().includes(text),
    ),
  );
  const costs = $derived(
    market.costs.filter(({ account, purpose }) =>
      `${formatAccount(account, nodeName)} ${describePurpose(purpose)}`
        .toLowerCase()
        .includes(text),
    ),
  );
  const counts = $derived({
    auctions: auctions.length,
    calendar: reservations.rows?.length ?? 0,
    ledger: accounts.length,
    costs: costs.length,
  });
  const lotOf = (number: number) =>
    market.auctions?.find(({ auction }) => auction === number)?.lot ?? "an earlier auction";
  const selectAccount = (account: string, isFollowing: boolean) =>
    isFollowing ? follow(account) : inspect(account);
  const selectedAuction = $derived(
    market.selected?.auction === auctionId ? market.selected : undefined,
  );
  /** Reason why the auction in the route cannot be shown. */
  const loadFault = $derived(
    // An invalid id in the route yields NaN, which `Object.is` matches and `===` does not.
    Object.is(market.missing?.auction, auctionId) ? market.missing?.why : undefined,
  );
  const statement = $derived(market.statement?.account === account ? market.statement : undefined);
</script>

{#if selectedAuction}
  {#if loadFault}<p class="note" role="alert">This page is not current. {loadFault}</p>{/if}
  {#key selectedAuction.auction}
    <AuctionPage
      auction={selectedAuction}
      me={ownId}
      bidders={biddersOf(ownId, cluster.agents, market.accounts)}
      {nodeName}
    />
  {/key}
{:else if auctionId !== null}
  <Dossier
    title="Auction"
    lead={loadFault ?? "Loading…"}
    parent={{ label: "Auctions", href: pageHref("auctions") }}
  />
{:else}
  <Split inspecting={statement !== undefined}>
    {#snippet main()}
      <FilterBar
        title={TITLES[view]}
        note={count(counts[view])}
        text={route().query["q"] ?? ""}
        placeholder={PLACEHOLDERS[view]}
        ontext={(q) => setQuery({ q })}
        onclear={text === "" ? undefined : () => setQuery({ q: null })}
      >
        <Segments
          label="View"
          options={VIEWS}
          value={view}
          onchange={(view) => {
            inspect(null);
            setQuery({ view: view === "auctions" ? null : view });
          }}
        />
        {#if view === "costs"}
          <Segments
            label="Time range"
            options={SPANS}
            value={span.value}
            onchange={(span) => setQuery({ span })}
          />
        {/if}
        {#snippet tools()}
          {#if view === "calendar"}
            <Button
              look="primary"
              reason={operatorReason()}
              aria-haspopup="dialog"
              onclick={() => (offering = true)}
            >
              <Plus aria-hidden="true" />Offer time
            </Button>
          {:else}
            <Button
              look="primary"
              reason={workerReason()}
              aria-haspopup="dialog"
              onclick={() => (creating = true)}
            >
              <Plus aria-hidden="true" />Start an auction
            </Button>
          {/if}
        {/snippet}
      </FilterBar>
      {#if market.fault !== null && market.auctions === undefined}
        <p class="quiet note" role="status">{market.fault}</p>
      {:else if market.auctions === undefined}
        <p class="quiet note" role="status">Loading…</p>
      {:else if view === "calendar"}
        <Calendar
          {text}
          nodes={cluster.nodes}
          me={ownId}
          {nodeName}
          onchoose={(auction) => {
            go({ page: "auctions", id: String(auction) });
          }}
        />
      {:else if view === "ledger"}
        <PayForm
          nodes={cluster.nodes}
          agents={cluster.agents}
          {nodeName}
          me={ownId}
          mayIssue={adminReason() === null}
          mayPay={workerReason() === null}
          onpay={(command, to, amount, recipientName) =>
            market.pay(command, to, amount, recipientName)}
        />
        {#if market.accounts.length > 0}
          <AccountsTable
            {accounts}
            costs={market.costs}
            selected={account}
            {nodeName}
            onselect={selectAccount}
          />
        {:else}
          <Empty
            title="No credits yet"
            text="Credits pay for auctions and tasks. They are points in this cluster, not money. To issue some, an admin enters an account and an amount above."
          />
        {/if}
      {:else if view === "costs"}
        <CostsTable {costs} {nodeName} onselect={selectAccount} />
      {:else if auctions.length === 0}
        <Empty
          title={text === "" ? "No auctions yet" : "No matching auctions"}
          text="Sell anything by open bids, a falling price or sealed bids. Bids are made in credits, which are points in this cluster, not money."
        >
          <Button reason={workerReason()} aria-haspopup="dialog" onclick={() => (creating = true)}
            >Sell something</Button
          >
        </Empty>
      {:else}
        <Auctions
          {auctions}
          {nodeName}
          onchoose={(auction) => {
            inspect(String(auction));
          }}
        />
      {/if}
    {/snippet}
    {#snippet inspector()}
      {#if statement}
        <Inspector
          title={formatAccount(statement.account, nodeName)}
          kind="Account"
          onclose={() => {
            inspect(null);
          }}
        >
          <StatementSheet {statement} {nodeName} {lotOf} />
        </Inspector>
      {/if}
    {/snippet}
  </Split>
{/if}

{#if offering}
  <OfferTime nodes={cluster.nodes} onclose={() => (offering = false)} />
{/if}

{#if creating}
  <CreateAuction
    kinds={market.kinds}
    oncreate={async (terms) => {
      const place = new Place();
      const result = await market.create(terms);
      if (result.ok && place.isCurrent())
        go({ page: "auctions", id: String(result.value.auction) });
      return result;
    }}
    onclose={() => (creating = false)}
  />
{/if}

<style>
  .note {
    padding: var(--space-4);
  }
</style>
