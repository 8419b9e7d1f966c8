<!-- @component Stop, resume, restart and move, for one agent or for several. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Danger from "$design/Danger.svelte";
  import { canResume, canStop, isIdle, restartEffect, stopEffect } from "$lib/format/agent";
  import { commandLineOf } from "$lib/format/shell";
  import { moveWarning } from "$lib/format/volumes";
  import type { AgentView, NodeView, PlacementStrategy } from "$lib/ipc/bindings";

  import MoveButton from "./MoveButton.svelte";
  import { commonPin } from "./rows";

  type Props = {
    /** Subject of the labels: the name of the agent, or a count such as "3 agents". */
    what: string;
    /** True if `what` is a name. */
    isName: boolean;
    agents: readonly AgentView[];
    /** Placement strategy; unknown for several agents. */
    strategy?: PlacementStrategy | undefined;
    nodes: readonly NodeView[];
    reason: string | null;
    actions: {
      stop: () => unknown;
      resume: () => unknown;
      restart: () => unknown;
      move: (to: string | null) => unknown;
    };
  };
  const { what, isName, agents, strategy, nodes, reason, actions }: Props = $props();

  /** Above this number of agents, an action needs the danger dialog. */
  const DANGER_THRESHOLD = 10;

  const idle = $derived(agents.every(isIdle));
</script>

{#snippet actionButton(
  id: "agent.stop" | "agent.restart",
  label: string,
  effect: string,
  run: () => unknown,
)}
  {#if agents.length > DANGER_THRESHOLD}
    <Danger action="{label} {what}" name={what} effects={[effect]} {reason} onconfirm={run}>
      {label}…
    </Danger>
  {:else}
    <Confirm
      action="{label} {what}"
      sentence={effect}
      {reason}
      line={isName ? commandLineOf(id, what) : undefined}
      onconfirm={run}
    >
      {label}
    </Confirm>
  {/if}
{/snippet}

{#if agents.some(canStop)}
  {@render actionButton("agent.stop", "Stop", stopEffect(what), actions.stop)}
{/if}
{#if idle}
  {#if agents.every((agent) => canResume(agent))}
    <Button small look="primary" {reason} title="Continues with its state" onclick={actions.resume}>
      Resume
    </Button>
  {/if}
  <Button small {reason} onclick={actions.restart}>Restart</Button>
{:else}
  {@render actionButton("agent.restart", "Restart", restartEffect(what), actions.restart)}
{/if}
<MoveButton
  {what}
  {isName}
  agent={agents.length === 1 ? agents[0]?.id : undefined}
  pin={commonPin(agents)}
  warning={moveWarning(agents)}
  {strategy}
  {nodes}
  {reason}
  onmove={actions.move}
/>
