<!-- @component Reservations, auctions and credits, with the details of one auction or account. -->
<script lang="ts">
  import Plus from "@lucide/svelte/icons/plus";

  import Button from "$design/Button.svelte";
  import Dossier from "$design/Dossier.svelte";
  import Empty from "$design/Empty.svelte";
  import FilterBar from "$design/FilterBar.svelte";
  import Inspector from "$design/Inspector.svelte";
  import Modal from "$design/Modal.svelte";
  import Section from "$design/Section.svelte";
  import Segments from "$design/Segments.svelte";
  import Split from "$design/Split.svelte";
  import AccountsTable from "$features/market/AccountsTable.svelte";
  import Allowances from "$features/market/Allowances.svelte";
  import Auctions from "$features/market/Auctions.svelte";
  import AuctionPage from "$features/market/AuctionPage.svelte";
  import CostsTable from "$features/market/CostsTable.svelte";
  import CreateAuction from "$features/market/CreateAuction.svelte";
  import PayForm from "$features/market/PayForm.svelte";
  import Reservations from "$features/market/Reservations.svelte";
  import Reserve from "$features/market/Reserve.svelte";
  import StatementSheet from "$features/market/StatementSheet.svelte";
  import NameOffer from "$features/people/NameOffer.svelte";
  import { kindLabel } from "$lib/format/auction";
  import { formatAccount, biddersOf, describePurpose } from "$lib/format/market";
  import { targetName } from "$lib/format/reservation";
  import { adminReason, workerReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { deviceReason } from "$lib/state/deviceRole.svelte";
  import { market } from "$lib/state/market.svelte";
  import { ownerName } from "$lib/state/people";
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
    { value: "auctions", label: "Reservations", hint: "Who holds what, and auctions" },
    { value: "ledger", label: "Credits", hint: "Accounts of all computers and agents" },
  ] as const;
  const TITLES = { auctions: "Auctions", ledger: "Credits", costs: "Costs" };
  /** Accounts that only mirror the issued and the held credits of the holders. */
  const BOOKKEEPING_ACCOUNTS = ["issue", "escrow"];
  const HOUR_S = 3_600;
  const SPANS = [
    { value: "1h", label: "1 h", seconds: HOUR_S },
    { value: "24h", label: "24 h", seconds: 24 * HOUR_S },
    { value: "7d", label: "7 days", seconds: 7 * 24 * HOUR_S },
  ] as const;

  const view = $derived(
    (["ledger", "costs"] as const).find((name) => name === route().query["view"]) ?? "auctions",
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
    return market.followCosts(view === "costs" ? span.seconds : HOUR_S);
  });

  let dialog = $state<"reserve" | "start" | "allowances">();
  const closeDialog = () => (dialog = undefined);
  $effect(() => {
    for (const intent of ["reserve", "start", "allowances"] as const)
      if (takeIntent(intent)) dialog = intent;
  });

  const text = $derived((route().query["q"] ?? "").toLowerCase());
  const auctions = $derived(
    (market.auctions ?? []).filter(
      ({ lot, kind, seller }) =>
        text === "" ||
        `${lot} ${kindLabel(kind)} ${formatAccount(seller, ownerName)}`
          .toLowerCase()
          .includes(text),
    ),
  );
  const accounts = $derived(
    market.accounts.filter(
      ({ account }) =>
        !BOOKKEEPING_ACCOUNTS.includes(account) &&
        formatAccount(account, ownerName).toLowerCase().includes(text),
    ),
  );
  const costs = $derived(
    market.costs.filter(({ account, purpose }) =>
      `${formatAccount(account, ownerName)} ${describePurpose(purpose)}`
        .toLowerCase()
        .includes(text),
    ),
  );
  const held = $derived(
    reservations.current.filter(({ terms, holder }) =>
      `${targetName(terms.target, nodeName)} ${ownerName(holder)}`.toLowerCase().includes(text),
    ),
  );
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
  {#if loadFault}<p class="note" role="alert">This page may be out of date. {loadFault}</p>{/if}
  {#key selectedAuction.auction}
    <AuctionPage
      auction={selectedAuction}
      me={ownId}
      bidders={biddersOf(ownId, cluster.agents, market.accounts)}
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
        note=""
        text={route().query["q"] ?? ""}
        placeholder={view === "auctions" ? "Computer or item" : "Account"}
        ontext={(q) => setQuery({ q })}
        onclear={text === "" ? undefined : () => setQuery({ q: null })}
      >
        <Segments
          label="View"
          options={VIEWS}
          value={view === "costs" ? "ledger" : view}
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
          {#if view === "auctions"}
            <Button
              look="primary"
              reason={adminReason() ?? deviceReason()}
              aria-haspopup="dialog"
              onclick={() => (dialog = "reserve")}
            >
              <Plus aria-hidden="true" />Reserve
            </Button>
          {:else if view === "ledger"}
            <Button aria-haspopup="dialog" onclick={() => (dialog = "allowances")}>
              Allowances
            </Button>
            <Button onclick={() => setQuery({ view: "costs" })}>Costs</Button>
            <Button
              reason={workerReason()}
              aria-haspopup="dialog"
              onclick={() => (dialog = "start")}
            >
              Start an auction
            </Button>
          {:else}
            <Button onclick={() => setQuery({ view: "ledger" })}>Accounts</Button>
          {/if}
        {/snippet}
      </FilterBar>
      {#if market.fault !== null && market.auctions === undefined}
        <p class="quiet note" role="status">{market.fault}</p>
      {:else if market.auctions === undefined}
        <p class="quiet note" role="status">Loading…</p>
      {:else if view === "ledger"}
        <PayForm
          nodes={cluster.nodes}
          agents={cluster.agents}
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
            onselect={selectAccount}
          />
        {:else}
          <Empty
            title="No credits yet"
            text="Credits pay for auctions and tasks. They are points in this cluster, not money. Every computer gets a weekly allowance, from its first reservation or bid."
          />
        {/if}
      {:else if view === "costs"}
        <CostsTable {costs} onselect={selectAccount} />
      {:else if auctions.length + held.length === 0}
        <Empty
          title={text === "" ? "Nothing is reserved" : "No matches"}
          text="Keep a computer and its models to yourself for a few hours. It’s free, unless someone else wants the same time: then an auction decides."
        >
          <Button
            reason={adminReason() ?? deviceReason()}
            aria-haspopup="dialog"
            onclick={() => (dialog = "reserve")}
          >
            Reserve a computer
          </Button>
        </Empty>
      {:else}
        <NameOffer />
        {#if held.length > 0}
          <div class="held">
            <Section title="Reserved" card><Reservations views={held} /></Section>
          </div>
        {/if}
        {#if auctions.length > 0}
          <Auctions {auctions} onchoose={(auction) => inspect(String(auction))} />
        {/if}
      {/if}
    {/snippet}
    {#snippet inspector()}
      {#if statement}
        <Inspector
          title={formatAccount(statement.account, ownerName)}
          kind="Account"
          onclose={() => {
            inspect(null);
          }}
        >
          <StatementSheet {statement} {lotOf} />
        </Inspector>
      {/if}
    {/snippet}
  </Split>
{/if}

{#if dialog === "reserve"}
  <Reserve onclose={closeDialog} />
{:else if dialog === "allowances"}
  <Modal title="Allowances" onclose={closeDialog}><Allowances nodes={cluster.nodes} /></Modal>
{:else if dialog === "start"}
  <CreateAuction
    kinds={market.kinds}
    oncreate={async (terms) => {
      const place = new Place();
      const result = await market.create(terms);
      if (result.ok && place.isCurrent())
        go({ page: "auctions", id: String(result.value.auction) });
      return result;
    }}
    onclose={closeDialog}
  />
{/if}

<style>
  .held {
    flex: none;
    overflow: auto;
    max-height: 50vh;
    padding: var(--space-1) var(--space-page) var(--space-3);
  }

  .note {
    padding: var(--space-4);
  }
</style>
