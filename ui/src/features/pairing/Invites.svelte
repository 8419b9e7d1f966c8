<!-- @component Invites for one computer and join keys for many, each for a limited time. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Copy from "$design/Copy.svelte";
  import QrCode from "$design/QrCode.svelte";
  import type { InviteView, Role } from "$lib/ipc/bindings";
  import { ROLE_ORDER, ROLES } from "$lib/format/node";
  import { coarseSpan, countdown } from "$lib/format/time";
  import type { Result } from "$lib/state/commands";
  import { saveFile } from "$lib/state/save";

  type CreatedInvite = { link: string; id: string; expires: number };
  type Props = {
    invites: readonly InviteView[];
    now: number;
    reason: string | null;
    oncreate: (role: Role, ttl_ms: number, reusable: boolean) => Promise<Result<CreatedInvite>>;
    onrevoke: (id: string) => unknown;
    onrevokeall: () => unknown;
  };
  const { invites, now, reason, oncreate, onrevoke, onrevokeall }: Props = $props();

  const DAY_MS = 86_400_000;
  const LIFETIMES = [
    { ms: 600_000, label: "10 minutes" },
    { ms: 3_600_000, label: "1 hour" },
    { ms: DAY_MS, label: "1 day" },
    { ms: 7 * DAY_MS, label: "7 days" },
    { ms: 30 * DAY_MS, label: "30 days" },
  ];

  let reusable = $state(false);
  let selectedRole = $state<Role>();
  const role = $derived(selectedRole ?? (reusable ? "worker" : "admin"));
  let selectedTtlMs = $state<number>();
  const ttlMs = $derived(selectedTtlMs ?? (reusable ? DAY_MS : 600_000));
  let createdInvite = $state.raw<CreatedInvite>();
  let fault = $state<string>();

  /** The new invite, until it is used, revoked or expired. */
  const visibleInvite = $derived.by(() => {
    const invite = invites.find(({ id }) => id === createdInvite?.id);
    return invite && createdInvite && { ...invite, link: createdInvite.link };
  });

  const timeLeft = (expires: number) =>
    expires - now > 2 * DAY_MS ? coarseSpan(expires - now) : countdown(expires, now);

  async function create() {
    const result = await oncreate(role, ttlMs, reusable);
    createdInvite = result.ok ? result.value : undefined;
    fault = result.ok ? undefined : result.text;
  }
</script>

<div class="make">
  <label>
    <span>Admits</span>
    <select bind:value={reusable}>
      <option value={false}>One computer</option>
      <option value={true}>Any number (join key)</option>
    </select>
  </label>
  <label>
    <span>Role</span>
    <select bind:value={() => role, (next) => (selectedRole = next)}>
      {#each ROLE_ORDER as role (role)}<option value={role}>{ROLES[role].label}</option>{/each}
    </select>
  </label>
  <label>
    <span>Expires in</span>
    <select bind:value={() => ttlMs, (next) => (selectedTtlMs = next)}>
      {#each LIFETIMES as { ms, label } (ms)}<option value={ms}>{label}</option>{/each}
    </select>
  </label>
  <Button small {reason} onclick={create}>{reusable ? "Create join key" : "Create invite"}</Button>
</div>

<p class="quiet below">{ROLES[role].can}</p>
{#if fault}<p class="refusal" role="alert">{fault}</p>{/if}

{#if visibleInvite}
  <div class="made" role="status">
    <p>
      {visibleInvite.reusable
        ? "Paste this on each computer, or put it in its settings. Keep it like a password."
        : "Paste this on the other computer. Single use."} Expires in
      <span class="number">{timeLeft(visibleInvite.expires)}</span>. Copy it now: it is not shown
      again.
    </p>
    <div class="line">
      <code class="link">{visibleInvite.link}</code>
      <Copy text={visibleInvite.link} what="invite link" label="Copy" />
      <QrCode
        link={visibleInvite.link}
        what="the invite link"
        hint="Scan it with the camera of the other computer. Covey opens there with the link."
      />
      <Button
        small
        title="Save the invite as a file, for example on a USB stick"
        onclick={() => saveFile("covey-invite.txt", `${visibleInvite.link}\n`, "text/plain")}
      >
        Save as file
      </Button>
    </div>
  </div>
{/if}

{#if invites.length > 0}
  <ul>
    {#each invites as invite (invite.id)}
      {const role = $derived(ROLES[invite.role].label.toLowerCase())}
      {const label = $derived(
        invite.reusable ? `Join key for any number of ${role}s` : `Invite for one ${role}`,
      )}
      <li>
        <span>{label}</span>
        <span class="number quiet">{timeLeft(invite.expires)} left</span>
        <Button
          small
          look="ghost"
          aria-label="Revoke {label.toLowerCase()}"
          {reason}
          onclick={() => onrevoke(invite.id)}
        >
          Revoke
        </Button>
      </li>
    {/each}
  </ul>
  {#if invites.length > 1}
    <div class="below">
      <Confirm
        action="Revoke all"
        sentence="All invites and join keys stop working. Computers that have already joined stay in the cluster."
        {reason}
        onconfirm={onrevokeall}
      >
        Revoke all…
      </Confirm>
    </div>
  {/if}
{:else}
  <p class="quiet below">
    Use an invite if a computer isn't listed under Nearby, or has no screen.
  </p>
{/if}

<style>
  .make {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
  }

  label {
    display: inline-flex;
    align-items: center;
    gap: var(--space-2);
  }

  select {
    height: var(--size-control-small);
    padding: 0 var(--space-1);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
    font-size: var(--text-small);
  }

  .made {
    display: grid;
    gap: var(--space-2);
    margin-top: var(--space-3);
    padding: var(--space-3);
    border-radius: var(--radius-control);
    background: var(--color-soft-active);
  }

  .line {
    display: flex;
    align-items: start;
    gap: var(--space-2);
  }

  .link {
    flex: 1;
    min-width: 0;
    overflow-wrap: anywhere;
    user-select: all;
  }

  ul {
    display: grid;
    gap: var(--space-1);
    margin-top: var(--space-3);
  }

  li {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto auto;
    align-items: center;
    gap: var(--space-3);
  }

  .below {
    margin-top: var(--space-3);
  }

  .refusal {
    margin-top: var(--space-2);
    color: var(--color-text-bad);
  }
</style>
