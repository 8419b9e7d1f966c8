<!-- @component Every agent as a table or on the map of calls, or the page of one. -->
<script lang="ts">
  import Plus from "@lucide/svelte/icons/plus";

  import Button from "$design/Button.svelte";
  import Empty from "$design/Empty.svelte";
  import FilterBar from "$design/FilterBar.svelte";
  import Segments from "$design/Segments.svelte";
  import AgentsTable from "$features/agents/AgentsTable.svelte";
  import FirstAgent from "$features/agents/FirstAgent.svelte";
  import MarkedAgents from "$features/agents/MarkedAgents.svelte";
  import { removedOf } from "$features/agents/removed";
  import RemovedAgents from "$features/agents/RemovedAgents.svelte";
  import { groupsOf } from "$features/agents/rows";
  import { isRelated } from "$features/agents/tree";
  import Tree from "$features/agents/Tree.svelte";
  import CallMap from "$features/calls/CallMap.svelte";
  import Summary from "$features/calls/Summary.svelte";
  import KeptData from "$features/data/KeptData.svelte";
  import ReleaseDialog from "$features/stacks/ReleaseDialog.svelte";
  import {
    acceptsMessages,
    kindOf,
    KINDS,
    runtimeLabel,
    servesMcp,
    STATUSES,
    statusOf,
  } from "$lib/format/agent";
  import { count, pluralize } from "$lib/format/number";
  import { adminReason, keysFor, perform } from "$lib/state/actions";
  import { followWeeks } from "$lib/state/availability.svelte";
  import { followCalls } from "$lib/state/calls.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { inspect, route, setQuery } from "$lib/state/route.svelte";
  import { openCreate } from "$lib/state/ui.svelte";
  import { followAgentUsage } from "$lib/state/usage.svelte";

  import Agent from "./Agent.svelte";

  const VIEWS = [
    { value: "list", label: "List" },
    { value: "tree", label: "Groups", hint: "Supervision groups and dependencies" },
    { value: "map", label: "Map", hint: "Live calls between agents" },
  ] as const;

  const id = $derived(route().id);
  const nodeName = (id: string) => cluster.nodeName(id);

  /** Row that was opened last, where keyboard navigation resumes. */
  let lastOpenedId = $state(route().id);
  let markedIds = $state.raw<ReadonlySet<string>>(new Set());
  /** True while the narrow layout of a phone shows the column of checkboxes. */
  let marking = $state(false);
  /** Stacks whose release is open. The dialog outlasts them. */
  let released = $state.raw<readonly string[]>();

  const text = $derived((route().query["q"] ?? "").toLowerCase());
  const kind = $derived(route().query["kind"] ?? "");
  const statusFilter = $derived(route().query["state"] ?? "");
  const node = $derived(route().query["node"] ?? "");
  /**
   * Ids and names as a JSON string, which compares by value, so that `nodeChoices` changes only if
   * a node joins, leaves or is renamed.
   */
  const nodeNamesJson = $derived(JSON.stringify(cluster.nodes.map(({ id, name }) => [id, name])));
  const nodeChoices = $derived(JSON.parse(nodeNamesJson) as [id: string, name: string][]);
  const isFiltered = $derived([text, kind, statusFilter, node].some((value) => value !== ""));
  const groups = $derived(id === null ? groupsOf(cluster.agents) : []);
  /** All replicas of a service are shown if one matches. */
  const matchingGroups = $derived(
    isFiltered
      ? groups.filter(({ agents }) =>
          agents.some(
            (agent) =>
              (kind === "" || kindOf(agent) === kind) &&
              (statusFilter === "" || statusOf(agent) === statusFilter) &&
              (node === "" || agent.node === node) &&
              (text === "" ||
                agent.id.includes(text) ||
                runtimeLabel(agent.runtime).toLowerCase().includes(text) ||
                agent.capabilities.some((capability) => capability.toLowerCase().includes(text))),
          ),
        )
      : groups,
  );
  const matchingNames = $derived(
    matchingGroups.flatMap(({ agents }) => agents.map(({ id }) => id)),
  );
  const hasTree = $derived(id === null && cluster.agents.some(isRelated));
  const wantsMap = $derived(route().query["view"] === "map");
  const hasCallable = $derived(
    cluster.agents.some((agent) => acceptsMessages(agent.runtime) || servesMcp(agent)),
  );
  const calls = followCalls(() => (id === null && (wantsMap || hasCallable) ? null : undefined));
  const agentsCooperate = $derived(
    calls.value?.edges.some(({ from }) => from.kind === "agent") ?? false,
  );
  const views = $derived(
    VIEWS.filter(
      ({ value }) => ({ list: true, tree: hasTree, map: wantsMap || agentsCooperate })[value],
    ),
  );
  const view = $derived(
    views.find(({ value }) => value === route().query["view"])?.value ?? "list",
  );
  const markedGroups = $derived(
    markedIds.size === 0 ? [] : groups.filter(({ id }) => markedIds.has(id)),
  );

  $effect(() => {
    if (id !== null) lastOpenedId = id;
  });

  $effect(() => (id === null ? followAgentUsage() : undefined));
  $effect(() => (id === null ? followWeeks() : undefined));

  const clearFilters = () => setQuery({ q: null, kind: null, state: null, node: null });
  const exists = (name: string) => cluster.agent(name) !== undefined;

  function toggleMark(id: string) {
    markedIds = new Set(
      markedIds.has(id) ? [...markedIds].filter((markedId) => markedId !== id) : [...markedIds, id],
    );
  }

  function toggleMarking() {
    marking = !marking;
    if (!marking) markedIds = new Set();
  }

  /** Requests the metrics of visible agents, including the replicas behind a row. */
  function setVisibleRows(rows: readonly string[] | null) {
    const visibleIds = new Set(rows);
    const visibleGroups = groups.filter(({ id }) => visibleIds.has(id));
    cluster.seeAgents(rows && visibleGroups.flatMap(({ agents }) => agents.map(({ id }) => id)));
  }
</script>

{#if id !== null}
  {#key id}<Agent {id} />{/key}
{:else}
  <div class="list">
    <FilterBar
      title="Agents"
      note={isFiltered
        ? `${count(matchingGroups.length)} of ${count(groups.length)}`
        : count(groups.length)}
      text={route().query["q"] ?? ""}
      placeholder="Name, program or skill"
      ontext={(q) => setQuery({ q, focus: null })}
      onclear={isFiltered ? clearFilters : undefined}
    >
      <select
        aria-label="Kind"
        value={kind}
        onchange={(event) => setQuery({ kind: event.currentTarget.value, focus: null })}
      >
        <option value="">Any kind</option>
        {#each Object.entries(KINDS) as [key, label] (key)}
          <option value={key}>{label}</option>
        {/each}
      </select>
      <select
        aria-label="State"
        value={statusFilter}
        onchange={(event) => setQuery({ state: event.currentTarget.value, focus: null })}
      >
        <option value="">Any state</option>
        {#each Object.entries(STATUSES) as [key, { label }] (key)}
          <option value={key}>{label}</option>
        {/each}
      </select>
      <select
        aria-label="Computer"
        value={node}
        onchange={(event) => setQuery({ node: event.currentTarget.value, focus: null })}
      >
        <option value="">Any computer</option>
        {#each nodeChoices as [id, name] (id)}
          <option value={id}>{name}</option>
        {/each}
      </select>
      {#if views.length > 1}
        <Segments
          label="View"
          options={views}
          value={view}
          onchange={(view) => setQuery({ view: view === "list" ? null : view, focus: null })}
        />
      {/if}
      {#snippet tools()}
        {#if groups.length > 0 && view === "list"}
          <span class="phone">
            <Button look="ghost" aria-pressed={marking} onclick={toggleMarking}>Mark</Button>
          </span>
        {/if}
        <Button
          look="primary"
          reason={adminReason()}
          data-keys={keysFor("agent.start")}
          onclick={() => perform("agent.start")}
        >
          <Plus aria-hidden="true" />Start an agent
        </Button>
      {/snippet}
    </FilterBar>
    <MarkedAgents
      marked={markedGroups}
      nodes={cluster.nodes}
      reason={adminReason()}
      onall={() => (markedIds = new Set(matchingGroups.map(({ id }) => id)))}
      onclear={() => (markedIds = new Set())}
      onrelease={(stacks) => (released = stacks)}
    />
    {#if cluster.agentsLoaded && groups.length === 0}
      <FirstAgent reason={adminReason()} onchoose={openCreate} />
    {:else if cluster.agentsLoaded && matchingGroups.length === 0}
      <Empty
        title="No matching agents"
        text="The filter hides {pluralize(groups.length, 'agent')}."
      >
        <Button onclick={clearFilters}>Clear filters</Button>
      </Empty>
    {:else if view === "map"}
      <div class="map">
        {#if calls.fault}
          <Empty title="No map of calls" text={calls.fault} />
        {:else if calls.value}
          <CallMap
            graph={calls.value}
            matches={isFiltered ? matchingNames : undefined}
            {nodeName}
          />
        {/if}
      </div>
    {:else if view === "tree"}
      <Tree agents={matchingGroups.flatMap(({ agents }) => agents)} {nodeName} />
    {:else}
      {#if agentsCooperate && calls.value && !calls.fault}
        <div class="list-card">
          <Summary graph={calls.value}>
            <Button small onclick={() => setQuery({ view: "map" })}>Show the map</Button>
          </Summary>
        </div>
      {/if}
      <AgentsTable
        card
        groups={matchingGroups}
        problems={cluster.problems}
        selected={lastOpenedId}
        {nodeName}
        onselect={(id, isFollowing) => (isFollowing ? (lastOpenedId = id) : inspect(id))}
        onvisible={setVisibleRows}
        marked={markedIds}
        {marking}
        onmark={toggleMark}
      />
    {/if}
    <RemovedAgents agents={removedOf(cluster.arrived, exists, now())} />
    <KeptData />
    {#if released}<ReleaseDialog names={released} onclose={() => (released = undefined)} />{/if}
  </div>
{/if}

<style>
  .list {
    display: flex;
    flex-direction: column;
    height: 100%;
    min-height: 0;
  }

  /* A scroll bar that came and went would change the width, and with it the layout. */
  .map {
    position: relative;
    flex: 1;
    overflow-y: scroll;
  }

  .phone {
    display: none;
  }

  /* Below this width, the table may have no column of marks. */
  @media (width < 720px) {
    .phone {
      display: contents;
    }
  }
</style>
