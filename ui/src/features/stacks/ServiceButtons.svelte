<!-- @component Buttons that start, stop or restart one service of a stack. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import type { ServiceAction, ServicePhase } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { actOnService } from "$lib/state/services";

  type Props = { name: string; service: string; phase: ServicePhase };
  const { name, service, phase }: Props = $props();

  const ACTIONS = {
    waiting: [],
    starting: ["restart", "stop"],
    running: ["restart", "stop"],
    unhealthy: ["restart", "stop"],
    backing_off: ["restart", "stop"],
    finished: ["start"],
    stopped: ["start"],
  } as const satisfies Record<ServicePhase, readonly ServiceAction[]>;
  const LABELS = {
    start: { idle: "Start", busy: "Starting…" },
    stop: { idle: "Stop", busy: "Stopping…" },
    restart: { idle: "Restart", busy: "Restarting…" },
  } as const satisfies Record<ServiceAction, { idle: string; busy: string }>;

  /** Action in progress. */
  let pending = $state<ServiceAction>();
  const actions: readonly ServiceAction[] = $derived(pending ? [pending] : ACTIONS[phase]);

  async function act(action: ServiceAction) {
    pending = action;
    await actOnService(name, service, action);
    pending = undefined;
  }
</script>

<div class="buttons">
  {#each actions as action (action)}
    {const label = $derived(LABELS[action][pending ? "busy" : "idle"])}
    <Button
      small
      aria-label="{label} {service}"
      reason={pending ? label : adminReason()}
      onclick={() => act(action)}
    >
      {label}
    </Button>
  {/each}
</div>

<style>
  .buttons {
    display: flex;
    gap: var(--space-2);
    justify-content: flex-end;
  }
</style>
