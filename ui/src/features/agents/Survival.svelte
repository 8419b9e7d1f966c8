<!-- @component Failover target of an agent, or the reason why it has none and the remedy. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { describeVolumes } from "$lib/format/volumes";
  import type {
    AgentView,
    CandidateView,
    FailoverTargetView,
    NodeView,
    PlacementStrategy,
  } from "$lib/ipc/bindings";
  import { explainAgent, whatIfLost } from "$lib/state/commands";
  import { failoverTest, testFailover } from "$lib/state/failover.svelte";
  import { agentHref, nodeHref } from "$lib/state/route.svelte";

  import { remedyOf } from "./survival";

  type Props = {
    agent: AgentView;
    /** True if the agent's data is a state, and not a folder. */
    hasState: boolean;
    strategy: PlacementStrategy | undefined;
    nodes: readonly NodeView[];
    nodeName: (id: string) => string;
    reason: string | null;
    actions: {
      connect: () => unknown;
      edit: () => unknown;
      /** Lets this computer run the agents of other members. */
      allow: () => unknown;
      uncordon: (node: NodeView) => unknown;
    };
  };
  const { agent, hasState, strategy, nodes, nodeName, reason, actions }: Props = $props();

  let target = $state.raw<FailoverTargetView>();
  let candidates = $state.raw<readonly CandidateView[]>([]);

  const name = $derived(agent.id);
  const hasEnded = $derived(agent.phase === "failed" || agent.phase === "finished");
  const host = $derived(agent.should_run && !hasEnded ? agent.node : null);
  /** Changes with the inputs of placement, and not with each metric sample. */
  const placementInputs = $derived(
    JSON.stringify([
      agent.pin,
      agent.takeover?.node,
      agent.replication?.state,
      strategy,
      nodes.map(({ id, state, programs, scheduling }) => [
        id,
        state,
        programs,
        scheduling?.cordoned,
      ]),
    ]),
  );

  $effect(() => {
    void placementInputs;
    if (host === null) {
      target = undefined;
      return;
    }
    let isCurrent = true;
    void Promise.all([whatIfLost(host), explainAgent(name)]).then(([forecast, placement]) => {
      if (!isCurrent) return;
      target = forecast.ok ? forecast.value.find((entry) => entry.agent === name) : undefined;
      candidates = placement.ok ? placement.value.candidates : [];
    });
    return () => (isCurrent = false);
  });

  /** Random placement has no predictable target. */
  const isRandom = $derived(
    strategy === "random" &&
      candidates.some((candidate) => !candidate.hosts && candidate.score !== null),
  );
  const hasTarget = $derived(target?.to !== null || isRandom);
  /** The node names the device or the socket that keeps a stack on its computer. */
  const hasCause = $derived(target?.waiting.some((text) => text.includes(": it needs ")) === true);
  const localVolumes = $derived(describeVolumes(agent));
  const remedy = $derived(remedyOf(agent, strategy, candidates, nodes));
  const test = $derived(failoverTest());
</script>

{#if test?.agent === name}
  <div class="survival" role="status">
    <StatusMark tone="moving" label="Failover test" />
    <p>
      {#if test.phase === "away"}
        Runs on {nodeName(test.to)} for 10 seconds. Its address now points there.
      {:else}
        {test.phase === "leaving" ? "Moves" : "Returns"} to {nodeName(test.to)}…
      {/if}
    </p>
  </div>
{:else if target && host !== null}
  <div class="survival">
    {#if hasTarget && localVolumes !== ""}
      <StatusMark tone="warn" label="May not survive" bare />
      <p>
        If {nodeName(host)} is lost: continues only on a computer that also has {localVolumes}.
        Covey doesn't copy that data.
      </p>
    {:else if hasTarget}
      <StatusMark tone="ok" label="Survives" bare />
      <p>
        If {nodeName(host)} is lost: continues on
        {#if target.to === null}another computer{:else}<a href={nodeHref(target.to)}>
            {nodeName(target.to)}
          </a>{/if}{#if agent.replication?.state === "in_sync"}, with every confirmed {hasState
            ? "change"
            : "HTTP write"}{:else if agent.data}, with its data; only the latest changes can be
          missing{/if}
      </p>
      {#if target.without_services}
        <p>These services wait for {nodeName(host)}: {target.without_services.join(", ")}.</p>
      {/if}
      {#if agent.data && !hasState && !agent.replication && agent.kind === "web"}
        <p><a href={agentHref(name, { tab: "data" })}>Synchronous replication is off</a></p>
      {/if}
      {#if agent.tied_to}
        <p><a href={nodeHref(host)}>Test all stacks with a drill</a></p>
      {:else if target.to !== null && agent.phase === "running"}
        {const to = $derived(target.to)}
        {const targetName = $derived(nodeName(to))}
        <Confirm
          action="Test on {targetName}"
          sentence="Moves {name} to {targetName} for 10 seconds, and back. Its address doesn't change. Keep this panel open."
          reason={test ? "Another test is in progress." : reason}
          onconfirm={() => testFailover(name, to)}
        >
          Test the takeover
        </Confirm>
      {/if}
    {:else}
      <StatusMark tone="warn" label="Does not survive" bare />
      <p>
        Will not survive the loss of {nodeName(host)}:
        {#if remedy?.kind === "connect"}
          no other computer is on
        {:else if remedy?.kind === "allow"}
          {remedy.node.name} does not accept agents from other computers
        {:else if remedy?.kind === "uncordon"}
          {remedy.node.name} takes no new agents
        {:else if strategy === "pinned" && localVolumes !== ""}
          it stays with {localVolumes}
        {:else if strategy === "pinned" && agent.pin === host && !hasCause}
          it is set to run only there
        {:else}
          {target.waiting.join("; ")}
        {/if}
      </p>
      {#if remedy?.kind === "connect"}
        <Button small onclick={actions.connect}>Connect a computer</Button>
      {:else if remedy?.kind === "edit"}
        <Button small {reason} onclick={actions.edit}>Change placement</Button>
      {:else if remedy?.kind === "uncordon"}
        {const { node } = $derived(remedy)}
        <Button small {reason} onclick={() => actions.uncordon(node)}>
          Take agents again on {node.name}
        </Button>
      {:else if remedy?.node.this}
        <Confirm
          action="Allow agents"
          sentence="Any admin computer can then run programs here, with the same access as you."
          onconfirm={actions.allow}
        >
          Allow on this computer
        </Confirm>
      {:else if remedy}
        <p class="quiet">
          To allow them, change Hosting on
          <a href={nodeHref(remedy.node.id)}>the page of {remedy.node.name}</a>.
        </p>
      {/if}
    {/if}
  </div>
{/if}

<style>
  .survival {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-2);
  }

  p {
    min-width: 0;
    max-width: calc(100% - var(--space-8));
    overflow-wrap: anywhere;
  }

  p a {
    text-decoration: underline;
  }
</style>
