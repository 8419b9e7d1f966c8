<!--
  @component
  Join request of another computer: identity, pairing code, role, and the three responses.
-->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import type { ProgramPolicy, RequestView, Role } from "$lib/ipc/bindings";
  import { ROLE_ORDER, ROLES, osLabel } from "$lib/format/node";
  import { countdown } from "$lib/format/time";

  import Code from "./Code.svelte";
  import EitherComputer from "./EitherComputer.svelte";
  import ManagementSwitch from "./ManagementSwitch.svelte";

  type Props = {
    request: RequestView;
    now: number;
    reason: string | null;
    /** Program policy of this computer. */
    programs: ProgramPolicy;
    onprograms: (programs: ProgramPolicy) => unknown;
    onaccept: (role: Role) => unknown;
    onrefuse: () => unknown;
    onlater?: (() => void) | undefined;
  };
  const { request, now, reason, programs, onprograms, onaccept, onrefuse, onlater }: Props =
    $props();
  const id = $props.id();

  let role = $state<Role>("admin");
  let busy = $state(false);
  const isAccepted = $derived(request.progress === "accepted");
  /** Reason why the request cannot be accepted now. Only its host can wait for the confirmation. */
  const obstacle = $derived.by(() => {
    if (busy) return "In progress.";
    if (isAccepted) return "Already accepted.";
    const isEarly = request.host !== null && request.progress === "open";
    const advice = `Press Codes match on ${request.name} first, or run covey accept ${request.digits} there.`;
    return reason ?? (isEarly ? advice : null);
  });

  async function respond(send: () => unknown) {
    busy = true;
    await send();
    busy = false;
  }
</script>

<section aria-labelledby={id}>
  <div class="who">
    <h2 {id}><strong>{request.name}</strong> wants to join</h2>
    <p class="soft">
      {#if isAccepted}
        Accepted. To finish, press Codes match on {request.name}, or run
        <code>covey accept {request.digits}</code> there.
      {:else}
        A {osLabel(request.os)} computer. Accept only if its screen shows the same code.
      {/if}
      <span class="number quiet" title="Time until the request expires">
        {countdown(request.expires, now)} left
      </span>
    </p>
  </div>
  <Code digits={request.digits} words={request.words} />
  <div class="answer">
    <label>
      <span>Role</span>
      <select bind:value={role}>
        {#each ROLE_ORDER as role (role)}
          <option value={role}>{ROLES[role].label}</option>
        {/each}
      </select>
    </label>
    <p class="can">
      {ROLES[role].can}
      {role === "admin" ? "If you don't fully trust this computer, choose Worker or Observer." : ""}
    </p>
    <div class="either"><EitherComputer {programs} onchange={onprograms} /></div>
    <div class="either"><ManagementSwitch /></div>
    <div class="buttons">
      <Button look="primary" reason={obstacle} onclick={() => respond(() => onaccept(role))}>
        Accept {request.name}
      </Button>
      {#if onlater}
        <Button title="Hides this card. The request stays under Computers." onclick={onlater}>
          Not now
        </Button>
      {/if}
      {#if request.host === null}
        <Button
          look="ghost"
          title="Declines the request"
          reason={busy ? "In progress." : reason}
          onclick={() => respond(onrefuse)}
        >
          Decline
        </Button>
      {/if}
    </div>
  </div>
</section>

<style>
  section {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    gap: var(--space-2) var(--space-6);
    padding: var(--space-3) var(--space-4);
    border: var(--border-thin) solid var(--color-accent);
    border-left-width: var(--space-1);
    border-radius: var(--radius-card);
    background: var(--color-soft-active);
  }

  h2 {
    font-size: var(--text-lead);
    font-weight: var(--weight-normal);
    line-height: var(--line-lead);
  }

  .soft {
    color: var(--color-text-soft);
  }

  .soft .quiet {
    color: var(--color-text-soft);
  }

  .answer {
    display: flex;
    flex-wrap: wrap;
    grid-column: 1 / -1;
    align-items: center;
    gap: var(--space-2);
  }

  label {
    display: inline-flex;
    align-items: center;
    gap: var(--space-2);
  }

  select {
    height: var(--size-control);
    padding: 0 var(--space-2);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-surface);
  }

  .buttons {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
    margin-left: auto;
  }

  .either {
    flex-basis: 100%;
  }

  .can {
    flex: 1 1 var(--size-card);
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }

  @media (width < 860px) {
    section {
      grid-template-columns: minmax(0, 1fr);
      padding: var(--space-3);
    }

    .buttons {
      margin-left: 0;
    }
  }
</style>
