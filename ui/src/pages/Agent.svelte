<!-- @component One agent, or the replicas of a service. A part of the page Agents. -->
<script lang="ts">
  import BackLink from "$design/BackLink.svelte";
  import Button from "$design/Button.svelte";
  import Empty from "$design/Empty.svelte";
  import Folded from "$design/Folded.svelte";
  import Section from "$design/Section.svelte";
  import Segments from "$design/Segments.svelte";
  import AgentActions from "$features/agents/AgentActions.svelte";
  import AgentHead from "$features/agents/AgentHead.svelte";
  import Console from "$features/agents/Console.svelte";
  import { duplicate } from "$features/agents/edit";
  import Logs from "$features/agents/Logs.svelte";
  import MoreMenu from "$features/agents/MoreMenu.svelte";
  import PortConsent from "$features/agents/PortConsent.svelte";
  import { type AgentGroup, commonPin, groupsOf, isReplicaSet } from "$features/agents/rows";
  import SharedComputer from "$features/agents/SharedComputer.svelte";
  import Specification from "$features/agents/Specification.svelte";
  import Survival from "$features/agents/Survival.svelte";
  import Terminal from "$features/agents/Terminal.svelte";
  import Tools from "$features/agents/Tools.svelte";
  import Unprotected from "$features/agents/Unprotected.svelte";
  import Versions from "$features/agents/Versions.svelte";
  import ConnectAssistant from "$features/assistants/ConnectAssistant.svelte";
  import AgentBackup from "$features/backup/AgentBackup.svelte";
  import Leftovers from "$features/data/Leftovers.svelte";
  import Snapshots from "$features/data/Snapshots.svelte";
  import StateText from "$features/data/StateText.svelte";
  import SyncReplication from "$features/data/SyncReplication.svelte";
  import Unattended from "$features/data/Unattended.svelte";
  import Problems from "$features/problems/Problems.svelte";
  import ComposeText from "$features/stacks/ComposeText.svelte";
  import FileDifference from "$features/stacks/FileDifference.svelte";
  import ReleaseDialog from "$features/stacks/ReleaseDialog.svelte";
  import { acceptsMessages, servesMcp, statusOf } from "$lib/format/agent";
  import { problemsOnPage } from "$lib/format/problem";
  import { strategyOf } from "$lib/format/volumes";
  import { adminReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster, replicasOf } from "$lib/state/cluster.svelte";
  import * as commands from "$lib/state/commands";
  import { deviceReason } from "$lib/state/deviceRole.svelte";
  import { link } from "$lib/state/link.svelte";
  import { manageFault } from "$lib/state/management";
  import { Place } from "$lib/state/place";
  import { privateSentence } from "$lib/state/privacy";
  import { go, inspect, listHref, route, setQuery } from "$lib/state/route.svelte";
  import { openModel } from "$lib/state/ui.svelte";

  import AgentActivity from "./AgentActivity.svelte";
  import AgentOverview from "./AgentOverview.svelte";

  type Props = { id: string };
  const { id }: Props = $props();

  /**
   * Delay before "Agent not found" is shown, which gives a new agent time to appear in the list.
   */
  const NOT_FOUND_DELAY_MS = 1_000;

  let specResult = $state.raw<Awaited<ReturnType<typeof commands.readAgentSpec>>>();
  let isOverdue = $state(false);
  let showsTerminal = $state(false);
  /** Stack whose release is open. The dialog outlasts the stack. */
  let released = $state.raw<readonly [string]>();

  const group = $derived.by((): AgentGroup | undefined => {
    const agent = cluster.agent(id);
    const [firstGroup] = groupsOf(agent ? [agent] : replicasOf(cluster.agents, id));
    return firstGroup && { ...firstGroup, id };
  });
  const agent = $derived(group?.agents[0]);
  const hasReplicas = $derived(group !== undefined && isReplicaSet(group));
  /** Name of the specification, which replicas share. */
  const specName = $derived(agent?.replica_of ?? id);
  /** Name of a removed agent, also on the page of one of its replicas. */
  const removedName = $derived(id.replace(/\.\d+$/, ""));
  const isCopy = $derived(specName !== id);
  const hasMessages = $derived(
    agent !== undefined && !hasReplicas && acceptsMessages(agent.runtime),
  );
  const hasTools = $derived(
    agent !== undefined && !acceptsMessages(agent.runtime) && servesMcp(agent),
  );
  const spec = $derived(specResult?.ok ? specResult.value : undefined);
  const isRedacted = $derived(agent?.redacted === true);
  const hasState = $derived(spec?.handoff.state ?? false);
  const keepsData = $derived(hasState || Boolean(spec?.data));
  const hasData = $derived(!hasReplicas && keepsData);
  const hasTerminal = $derived(
    agent !== undefined &&
      !["builtin", "endpoint"].includes(agent.runtime.kind) &&
      deviceReason() === null,
  );
  const compose = $derived(agent?.runtime.kind === "project" ? agent.runtime.document : undefined);
  const tabs = $derived([
    { value: "overview", label: "Overview" },
    { value: "logs", label: "Logs" },
    ...(hasMessages || hasTools ? [{ value: "try", label: hasTools ? "Tools" : "Try it" }] : []),
    ...(hasData ? [{ value: "data", label: hasState ? "State" : "Data" }] : []),
    { value: "versions", label: "History" },
    compose ? { value: "compose", label: "Compose" } : { value: "settings", label: "Settings" },
  ]);
  const requested = $derived(route().query["tab"] ?? "");
  const tab = $derived.by(() => {
    const tabOfPart: Record<string, string> = {
      terminal: "logs",
      activity: "versions",
      settings: compose ? "compose" : "settings",
    };
    const value = tabOfPart[requested] ?? requested;
    return tabs.some((tab) => tab.value === value) ? value : "overview";
  });
  /** Agent with the shown log: this one, or the chosen copy. */
  const logName = $derived(
    (group?.agents.find((copy) => copy.id === route().query["copy"]) ?? agent)?.id ?? id,
  );
  /** Changes with each new instance and each new version, which reloads the specification. */
  const instanceKey = $derived(agent && `${specName} ${agent.since ?? ""} ${agent.updated ?? ""}`);
  const strategy = $derived(spec && strategyOf(spec.placement, agent?.unprotected, spec.runtime));
  const specReason = $derived.by(() => {
    if (specResult === undefined) return "Loading the specification…";
    if (!specResult.ok) return specResult.text;
    return isRedacted ? privateSentence("how it is started") : null;
  });
  const reason = $derived(adminReason() ?? specReason);
  const editReason = $derived(
    reason ?? (spec?.runtime.kind === "endpoint" ? "The server runs by itself." : null),
  );
  const isLive = $derived(link().kind === "live");
  const nodeName = (id: string) => cluster.nodeName(id);

  $effect(() => {
    if (instanceKey === undefined || !isLive) return;
    let isCurrent = true;
    void commands.readAgentSpec(specName).then((result) => {
      if (isCurrent) specResult = result;
    });
    return () => (isCurrent = false);
  });
  $effect(() => {
    if (hasReplicas) return;
    cluster.seeAgents([id]);
    return () => cluster.seeAgents(null);
  });
  $effect(() => {
    if (hasTerminal && requested === "terminal") showsTerminal = true;
  });
  $effect(() => {
    const timer = setTimeout(() => (isOverdue = true), NOT_FOUND_DELAY_MS);
    return () => clearTimeout(timer);
  });

  function edit() {
    if (compose) setQuery({ tab: "compose" });
    else if (isCopy) go({ page: "agents", id: specName, query: { tab: "settings" } });
    else if (spec) openModel({ spec, pin: group ? commonPin(group.agents) : null, edits: true });
  }

  function openDuplicate() {
    if (spec === undefined) return;
    let suffix = 2;
    while (cluster.agent(`${id}-${suffix}`)) suffix += 1;
    openModel({ spec: duplicate(spec, `${id}-${suffix}`), pin: null, edits: false });
  }

  const handlers = {
    stop: () => commands.stopAgent(id),
    resume: () => commands.resumeAgent(id),
    restart: () => commands.restartAgent(id),
    move: (to: string | null) => commands.moveAgent(id, to),
    remove: async () => {
      const place = new Place();
      const isRemoved = await commands.removeAgent(id);
      if (isRemoved && place.hasSameAddress()) inspect(null);
    },
  };
  const remedies = {
    connect: () => go({ page: "computers", query: { do: "join" } }),
    edit,
    allow: () => commands.setPrograms("cluster"),
    uncordon: (node: { id: string; name: string }) =>
      commands.cordonNode(node.id, false, node.name),
  };
</script>

{#snippet snapshots(shows: "decisions" | "kept" | "all")}
  <Snapshots
    name={id}
    {shows}
    now={now()}
    {nodeName}
    computer={cluster.self?.name ?? "this computer"}
    reason={adminReason()}
  />
{/snippet}

{#snippet problems({ agents }: AgentGroup)}
  <Problems label="Problems" problems={problemsOnPage(cluster.status?.problems ?? [], agents)} />
{/snippet}

<div class="page">
  <div>
    <BackLink label="Agents" href={listHref()} />
  </div>
  {#if group && agent}
    <AgentHead
      {group}
      now={now()}
      {nodeName}
      ontry={hasMessages || hasTools ? () => setQuery({ tab: "try" }) : undefined}
    >
      {#snippet actions()}
        <AgentActions
          what={id}
          isName
          agents={group.agents}
          {strategy}
          nodes={cluster.nodes}
          reason={adminReason()}
          actions={handlers}
        />
        {#if compose}<Button
            small
            {reason}
            title="Hand the stack back to Docker Compose"
            onclick={() => (released = [id])}
          >
            Release…
          </Button>{/if}
        {#if !isCopy}
          <MoreMenu
            name={id}
            {reason}
            isStack={compose !== undefined}
            onduplicate={compose || isRedacted ? undefined : openDuplicate}
            onremove={handlers.remove}
          />
        {/if}
      {/snippet}
    </AgentHead>
    <div>
      <Segments label="Part" options={tabs} value={tab} onchange={(tab) => setQuery({ tab })} />
    </div>
    {#if tab !== "logs"}{@render problems(group)}{/if}

    <!-- A running command outlasts a look at the other parts. -->
    {#if showsTerminal}
      <div hidden={tab !== "logs"}>
        <Section title="Terminal" card>
          {#key id}
            <Terminal agents={group.agents} {nodeName} reason={adminReason()} />
          {/key}
        </Section>
      </div>
    {/if}
    {#if tab === "logs"}
      <div class="logs">
        <Section title="Logs" card>
          {#snippet tools()}
            {#if hasReplicas}
              <select
                aria-label="Copy"
                value={logName}
                onchange={(event) => setQuery({ copy: event.currentTarget.value })}
              >
                {#each group.agents as copy (copy.id)}
                  <option value={copy.id}>
                    {copy.id}{copy.node === null ? "" : ` on ${nodeName(copy.node)}`}
                  </option>
                {/each}
              </select>
            {/if}
            {#if hasTerminal && !showsTerminal}
              <Button small onclick={() => setQuery({ tab: "terminal" })}>Terminal</Button>
            {/if}
          {/snippet}
          {#key logName}<Logs name={logName} {hasMessages} {nodeName} />{/key}
        </Section>
      </div>
      <!-- Problems usually lead to the log, so they must not push it off the screen. -->
      {@render problems(group)}
    {:else if tab === "compose" && !isRedacted}
      {#key specName}<ComposeText name={specName} />{/key}
      <Folded label="How it runs" open={requested === "settings"}>
        <Specification {agent} {spec} {nodeName} />
      </Folded>
    {:else if tab === "try" && hasTools}
      <Section title="Tools" card>
        <Tools name={specName} running={statusOf(agent) === "running"} {nodeName} />
      </Section>
      <Section title="Use in your assistant" card>
        {#key specName}<ConnectAssistant server={specName} />{/key}
      </Section>
    {:else if tab === "try"}
      <Section title="Make a call" card>
        <Console name={id} {nodeName} running={statusOf(agent) === "running"} />
      </Section>
      {#if hasState}
        <Section title="State" card><StateText name={id} onRequest /></Section>
      {/if}
    {:else if tab === "data"}
      {#if spec?.data}<SyncReplication {agent} {spec} {reason} />{/if}
      {#if (agent.replication || agent.unattended) && !cluster.alone && adminReason() === null}
        {const host = $derived(cluster.nodeById.get(agent.node ?? agent.pin ?? ""))}
        <Unattended
          target={{ agent: specName }}
          on={agent.unattended === true}
          chosenFor={host?.unattended ? host.name : undefined}
        />
      {/if}
      {@render snapshots("all")}
    {:else if tab === "versions"}
      <Versions name={specName} hasData={keepsData} now={now()} {nodeName} reason={adminReason()} />
      {#if isRedacted}
        <p class="quiet">{privateSentence("changes of its command and variables")}</p>
      {/if}
      <AgentActivity {group} {nodeName} />
    {:else if tab === "settings" || tab === "compose"}
      <Section title="How it runs" card>
        {#snippet tools()}
          {#if !isRedacted}
            <Button small reason={editReason} onclick={edit}>
              {isCopy ? `Edit ${specName}` : "Edit"}
            </Button>
          {/if}
        {/snippet}
        <Specification {agent} {spec} {nodeName} />
      </Section>
    {:else if tab === "overview"}
      {#if cluster.self}<PortConsent {agent} computer={cluster.self} />{/if}
      {#if hasReplicas}
        <SharedComputer
          copies={group.agents}
          computers={cluster.nodes.filter(({ state }) => state === "alive").length}
          {nodeName}
          reason={adminReason()}
          onconnect={remedies.connect}
        />
      {:else}
        <Survival
          {agent}
          {hasState}
          {strategy}
          nodes={cluster.nodes}
          {nodeName}
          {reason}
          actions={remedies}
        />
      {/if}
      <Unprotected places={agent.unprotected ?? []} />
      {#if !hasReplicas}<AgentBackup {agent} />{/if}
      {#if !hasReplicas && (hasData || route().query["tab"] === "data")}
        {@render snapshots(hasData ? "decisions" : "kept")}
      {/if}
      {#if compose?.file && compose.node && manageFault(compose.node) === null && adminReason() === null}
        <FileDifference name={specName} revision={compose.parts.join()} />
      {/if}
      <Leftovers origin={id} />
      <AgentOverview {group} {hasState} {strategy} {nodeName} />
    {/if}
  {:else if cluster.agentsLoaded && route().query["tab"] === "data"}
    <h1>{id}</h1>
    <p>
      No agent has this name now. Its snapshots stay until you discard them.
      <Button small reason={adminReason()} onclick={() => commands.undoRemoval(removedName)}>
        Bring {removedName} back
      </Button>
    </p>
    {@render snapshots("all")}
  {:else if isOverdue && cluster.agentsLoaded}
    <Empty title="Agent not found" text="{id} was removed or never started." />
    {@render snapshots("kept")}
  {:else}
    <p class="quiet" role="status">Loading…</p>
  {/if}
  {#if released}<ReleaseDialog names={released} onclose={() => (released = undefined)} />{/if}
  {#if !agent || tab === "data"}<Leftovers origin={id} />{/if}
</div>

<style>
  .page {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
    padding: var(--space-3) var(--space-page) var(--space-6);
  }

  /* The log may fill the screen. */
  .logs {
    --size-pane: var(--size-tall);
  }

  select {
    height: var(--size-control-small);
    padding: 0 var(--space-2);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
  }
</style>
