<!-- @component Join request of this computer: progress and pairing code. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { OwnRequestView, ProgramPolicy } from "$lib/ipc/bindings";
  import { REQUEST_PHASES, REFUSALS } from "$lib/format/node";

  import Code from "./Code.svelte";
  import EitherComputer from "./EitherComputer.svelte";
  import ManagementSwitch from "./ManagementSwitch.svelte";

  type Props = {
    ownRequest: OwnRequestView;
    /** Advice on which computer to update if the versions are incompatible. */
    update: string;
    /** Program policy of this computer. */
    programs: ProgramPolicy;
    onprograms: (programs: ProgramPolicy) => unknown;
    onconfirm: () => unknown;
    onwithdraw: () => unknown;
    onagain: () => unknown;
  };
  const { ownRequest, update, programs, onprograms, onconfirm, onwithdraw, onagain }: Props =
    $props();
  const id = $props.id();

  const hasFailed = $derived(
    ownRequest.phase.kind === "refused" || ownRequest.phase.kind === "unreachable",
  );
</script>

<!-- In a narrow window, the button that sends the request is far below this card. -->
<section
  aria-labelledby={id}
  class={{ over: hasFailed }}
  {@attach (element) => element.scrollIntoView({ block: "center" })}
>
  <h2 {id}>Joining <strong>{ownRequest.cluster_name}</strong></h2>
  <StatusMark tone={hasFailed ? "bad" : "moving"} label={REQUEST_PHASES[ownRequest.phase.kind]} />
  {#if ownRequest.digits && !hasFailed}
    <Code digits={ownRequest.digits} words={ownRequest.words} />
    <p class="soft">
      {#if ownRequest.unconfirmed}
        Compare this code with the one on {ownRequest.name}. If they are the same, press Codes match
        here and Accept there.
      {:else}
        {ownRequest.name} shows the same code: press Accept there.
      {/if}
      If the codes differ, cancel: someone may be intercepting the connection.
    </p>
    <EitherComputer {programs} onchange={onprograms} />
    <ManagementSwitch />
  {:else if ownRequest.phase.kind === "refused"}
    <p class="soft">
      {ownRequest.phase.reason === "version" ? update : REFUSALS[ownRequest.phase.reason]}
    </p>
  {:else if ownRequest.phase.kind === "unreachable"}
    <p class="soft">
      Check that Covey runs there, and that both computers are on the same network.
    </p>
  {/if}
  <div class="row">
    {#if ownRequest.unconfirmed && ownRequest.digits && !hasFailed}
      <Button look="primary" onclick={onconfirm}>Codes match</Button>
    {/if}
    {#if hasFailed}<Button look="primary" onclick={onagain}>Try again</Button>{/if}
    <Button onclick={onwithdraw}>{hasFailed ? "Dismiss" : "Cancel request"}</Button>
  </div>
</section>

<style>
  section {
    display: grid;
    gap: var(--space-1) var(--space-2);
    padding: var(--space-3) var(--space-4);
    border: var(--border-thin) solid var(--color-accent);
    border-left-width: var(--space-1);
    border-radius: var(--radius-card);
    background: var(--color-soft-active);
  }

  .over {
    border-color: var(--color-status-bad);
    background: var(--color-soft-bad);
  }

  h2 {
    font-size: var(--text-lead);
    font-weight: var(--weight-normal);
    line-height: var(--line-lead);
  }

  .soft {
    max-width: var(--size-measure);
    color: var(--color-text-soft);
  }

  .row {
    display: flex;
    gap: var(--space-2);
  }
</style>
