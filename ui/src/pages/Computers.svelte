<!--
  @component
  Computers: join requests and discovered computers, members, and the details of
  one member.
-->
<script lang="ts">
  import { tick } from "svelte";
  import Plus from "@lucide/svelte/icons/plus";

  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import Segments from "$design/Segments.svelte";
  import Split from "$design/Split.svelte";
  import NodesTable from "$features/nodes/NodesTable.svelte";
  import JoinForm from "$features/pairing/JoinForm.svelte";
  import { pluralize } from "$lib/format/number";
  import { adminReason, perform } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { dial, join } from "$lib/state/commands";
  import { computersView } from "$lib/state/computers";
  import { runDoctor } from "$lib/state/doctor.svelte";
  import { joining } from "$lib/state/joining.svelte";
  import { follow, go, inspect, route, setQuery, takeIntent } from "$lib/state/route.svelte";
  import { followTrends, trendOf } from "$lib/state/trend.svelte";

  import Computer from "./Computer.svelte";
  import Connection from "./Connection.svelte";
  import Discovered from "./Discovered.svelte";
  import Joining from "./Joining.svelte";
  import Membership from "./Membership.svelte";

  const VIEWS = [
    { value: "list", label: "List" },
    { value: "membership", label: "Membership", hint: "Roles, invites, and this computer" },
  ] as const;

  const view = $derived(computersView());
  const id = $derived(route().id);
  /** A selected node takes precedence over the planned moves. */
  const showsRebalance = $derived(id === null && route().query["show"] === "rebalance");
  const requestedIntent = $derived(route().query["do"]);
  /** Part of the page that the last action opened. */
  let intent = $state<string>();
  const showsJoinSection = $derived(
    cluster.alone || cluster.nearby.length > 0 || intent === "join",
  );
  let parts: HTMLElement;

  $effect(() => {
    if (requestedIntent === undefined) return;
    intent = requestedIntent;
    void showPart(requestedIntent);
  });
  $effect(() => (view === "list" ? followTrends() : undefined));

  /**
   * Shows a part of the page, and removes the intent from the address so that it can be repeated.
   */
  async function showPart(partName: string) {
    await tick();
    const part = parts.querySelector(`[data-do="${CSS.escape(partName)}"]`);
    if (part === null || !takeIntent(partName)) return;
    part.scrollIntoView({ block: "center" });
    part.querySelector<HTMLElement>("input, button")?.focus();
    if (partName === "check") await runDoctor();
  }
</script>

<Split inspecting={(id !== null || showsRebalance) && cluster.loaded}>
  {#snippet main()}
    <header>
      <h1>Computers</h1>
      <p class="quiet">{pluralize(cluster.nodes.length, "member")}</p>
      <Segments
        label="View"
        options={VIEWS}
        value={view}
        onchange={(view) => {
          intent = undefined;
          setQuery({ view });
        }}
      />
      <div class="tools">
        <Button
          aria-pressed={showsRebalance}
          aria-keyshortcuts="g b"
          onclick={() => (showsRebalance ? setQuery({ show: null }) : perform("rebalance"))}
          >Rebalance</Button
        >
        <Button onclick={() => go({ page: "computers", query: { do: "join" } })}>
          <Plus aria-hidden="true" />Connect a computer
        </Button>
      </div>
    </header>
    <div class="parts" bind:this={parts}>
      <Joining all />
      {#if view === "membership"}
        <Membership />
      {:else}
        {#if showsJoinSection}
          <div data-do="join">
            <Section title={cluster.alone ? "Connect to another computer" : "Nearby"} card>
              <Discovered />
              {#if cluster.alone}
                <div class="apart">
                  <JoinForm onlink={(link) => joining.begin(() => join(link))} onaddress={dial} />
                </div>
              {/if}
              <p class="apart">
                Not in this network, or without a screen?
                <Button small reason={adminReason()} onclick={() => perform("invite.create")}>
                  Invite a computer
                </Button>
              </p>
            </Section>
          </div>
        {/if}
        <div class="members" style:--local-rows={cluster.nodes.length + 1}>
          <NodesTable
            nodes={cluster.nodes}
            now={now()}
            {trendOf}
            selected={id}
            onselect={(id, isFollowing) => (isFollowing ? follow(id) : inspect(id))}
          />
        </div>
        <div data-do="check">
          <Connection asked={intent === "check"} />
        </div>
      {/if}
    </div>
  {/snippet}
  {#snippet inspector()}<Computer {id} />{/snippet}
</Split>

<style>
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2) var(--space-3);
    padding: var(--space-3) var(--space-4);
  }

  .tools {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
    margin-left: auto;
  }

  .parts {
    display: flex;
    flex: 1;
    flex-direction: column;
    gap: var(--space-3);
    min-height: 0;
    padding: 0 var(--space-4) var(--space-4);
    overflow: hidden auto;
  }

  .parts > :global(*) {
    flex: none;
  }

  .apart {
    margin-top: var(--space-3);
    padding-top: var(--space-3);
    border-top: var(--border-thin) solid var(--color-line);
  }

  /* All rows with their head, or as many as fit on a screen. */
  .members {
    display: flex;
    flex-direction: column;
    height: calc(var(--local-rows) * var(--size-row) + 2 * var(--border-thin));
    max-height: var(--size-tall);
    overflow: hidden;
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
  }

  @media (width < 480px) {
    .parts {
      padding: 0 var(--space-2) var(--space-2);
    }
  }
</style>
