<!--
  @component
  Computers: join requests and discovered computers, the members, and the page of one member.
-->
<script lang="ts">
  import { tick } from "svelte";
  import Plus from "@lucide/svelte/icons/plus";

  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import Segments from "$design/Segments.svelte";
  import Split from "$design/Split.svelte";
  import NodesTable from "$features/nodes/NodesTable.svelte";
  import Resilience from "$features/nodes/Resilience.svelte";
  import JoinForm from "$features/pairing/JoinForm.svelte";
  import Rebalance from "$features/rebalance/Rebalance.svelte";
  import { describeBehind } from "$lib/format/node";
  import { count } from "$lib/format/number";
  import { adminReason, perform } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { dial, join } from "$lib/state/commands";
  import { runDoctor } from "$lib/state/doctor.svelte";
  import { joining } from "$lib/state/joining.svelte";
  import { rebalance, startRebalance, steerRebalance } from "$lib/state/rebalance.svelte";
  import { go, inspect, route, setQuery, takeIntent } from "$lib/state/route.svelte";
  import { followTrends, trendOf } from "$lib/state/trend.svelte";

  import Computer from "./Computer.svelte";
  import Connection from "./Connection.svelte";
  import Discovered from "./Discovered.svelte";
  import Joining from "./Joining.svelte";
  import Membership from "./Membership.svelte";

  const VIEWS = [
    { value: "list", label: "Overview" },
    { value: "membership", label: "Roles and invites" },
  ] as const;

  const view = $derived(route().query["view"] === "membership" ? "membership" : "list");
  const id = $derived(route().id);
  const behind = $derived(describeBehind(cluster.nodes));
  const showsRebalance = $derived(route().query["show"] === "rebalance");
  const requestedIntent = $derived(route().query["do"]);
  /** Part of the page that the last action opened. */
  let intent = $state<string>();
  const nodeName = (id: string) => cluster.nodeName(id);

  $effect(() => {
    if (requestedIntent === undefined) return;
    intent = requestedIntent;
    void showPart(requestedIntent);
  });
  $effect(() => (view === "list" && id === null ? followTrends() : undefined));

  /**
   * Shows a part of the page, and removes the intent from the address so that it can be repeated.
   */
  async function showPart(partName: string) {
    await tick();
    const part = document.querySelector(`main [data-do="${CSS.escape(partName)}"]`);
    if (part === null || !takeIntent(partName)) return;
    part.scrollIntoView({ block: "center" });
    part.querySelector<HTMLElement>("input, button")?.focus();
    if (partName === "check") await runDoctor();
  }
</script>

{#if id !== null}
  {#key id}<Computer {id} />{/key}
{:else}
  <Split inspecting={showsRebalance}>
    {#snippet main()}
      <header>
        <h1>Computers</h1>
        <p class="number quiet">{count(cluster.nodes.length)}</p>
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
          >
            Rebalance
          </Button>
          <Button onclick={() => go({ page: "computers", query: { do: "join" } })}>
            <Plus aria-hidden="true" />Connect a computer
          </Button>
        </div>
      </header>
      <div class="parts">
        <Joining all />
        {#if view === "membership"}
          <Membership />
        {:else}
          <div class="members" style:--local-rows={cluster.nodes.length + 1}>
            <NodesTable nodes={cluster.nodes} {trendOf} onselect={inspect} />
          </div>
          {#if behind !== undefined}
            <Section title="Update Covey" card>
              <p>{behind}</p>
              <p class="quiet">
                Update one computer at a time. If Covey runs in its app there, quit it before you
                install the new version.
              </p>
            </Section>
          {/if}
          <div data-do="join">
            <Section title={cluster.alone ? "Connect to another computer" : "Nearby"} card>
              <Discovered />
              {#if cluster.alone}
                <div class="apart">
                  <JoinForm onlink={(link) => joining.begin(() => join(link))} onaddress={dial} />
                </div>
              {/if}
              <p class="apart invite">
                Not in this network, or without a screen?
                <Button small reason={adminReason()} onclick={() => perform("invite.create")}>
                  Invite a computer
                </Button>
              </p>
            </Section>
          </div>
          {#if !cluster.alone}
            <Section title="If a computer is lost" card>
              <Resilience agents={cluster.agents} {nodeName} />
            </Section>
          {/if}
          <div data-do="check">
            <Connection asked={intent === "check"} />
          </div>
        {/if}
      </div>
    {/snippet}
    {#snippet inspector()}
      <Rebalance
        plan={rebalance.plan}
        fault={rebalance.fault}
        nodes={cluster.nodes}
        now={now()}
        reason={adminReason()}
        {nodeName}
        actions={{ start: startRebalance, steer: steerRebalance, read: () => rebalance.read() }}
        onclose={() => setQuery({ show: null })}
      />
    {/snippet}
  </Split>
{/if}

<style>
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2) var(--space-3);
    padding: var(--space-3) var(--space-page);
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
    padding: 0 var(--space-page) var(--space-4);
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

  .invite {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2) var(--space-3);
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
    background: var(--color-surface);
  }
</style>
