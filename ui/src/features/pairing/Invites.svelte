<!-- @component Invite links. Each admits one computer, once, for a limited time. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Copy from "$design/Copy.svelte";
  import QrCode from "$design/QrCode.svelte";
  import type { InviteView, Role } from "$lib/ipc/bindings";
  import { ROLE_ORDER, ROLES } from "$lib/format/node";
  import { countdown } from "$lib/format/time";
  import type { Result } from "$lib/state/commands";
  import { saveFile } from "$lib/state/save";

  type Made = { link: string; id: string; expires: number };
  type Props = {
    invites: readonly InviteView[];
    now: number;
    /** Default role of an invite. */
    newcomer: Role;
    reason: string | null;
    oncreate: (role: Role, ttl_ms: number) => Promise<Result<Made>>;
    onrevoke: (id: string) => unknown;
  };
  const { invites, now, newcomer, reason, oncreate, onrevoke }: Props = $props();

  const TIMES = [
    { ms: 600_000, label: "10 minutes" },
    { ms: 3_600_000, label: "1 hour" },
    { ms: 86_400_000, label: "1 day" },
  ];

  let chosen = $state<Role>();
  /** An open invite may already admit the second admin. */
  const admits = $derived(invites.some((invite) => invite.role === "admin"));
  const role = $derived(chosen ?? (admits && newcomer === "admin" ? "operator" : newcomer));
  let ttl = $state(600_000);
  let made = $state.raw<Made>();
  let refusal = $state<string>();

  /** The new invite, until it is used, revoked or expired. */
  const shown = $derived(invites.some(({ id }) => id === made?.id) ? made : undefined);

  async function create() {
    const result = await oncreate(role, ttl);
    made = result.ok ? result.value : undefined;
    refusal = result.ok ? undefined : result.text;
  }
</script>

<div class="make">
  <label>
    <span>Role</span>
    <select bind:value={() => role, (next) => (chosen = next)} title={ROLES[role].can}>
      {#each ROLE_ORDER as role (role)}<option value={role}>{ROLES[role].label}</option>{/each}
    </select>
  </label>
  <label>
    <span>Expires in</span>
    <select bind:value={ttl}>
      {#each TIMES as { ms, label } (ms)}<option value={ms}>{label}</option>{/each}
    </select>
  </label>
  <Button small {reason} onclick={create}>Create invite</Button>
</div>

{#if refusal}<p class="refusal" role="alert">{refusal}</p>{/if}

{#if shown}
  <div class="made" role="status">
    <p>
      Paste this on the other computer. Single use. Expires in
      <span class="number">{countdown(shown.expires, now)}</span>. Copy it now: it is not shown
      again.
    </p>
    <div class="line">
      <code class="link">{shown.link}</code>
      <Copy text={shown.link} what="invite link" label="Copy" />
      <QrCode
        link={shown.link}
        what="the invite link"
        hint="Scan it with the camera of the other computer. Covey opens there with the link."
      />
      <Button
        small
        title="For a computer that you reach by a USB stick"
        onclick={() => saveFile("covey-invite.txt", `${shown.link}\n`, "text/plain")}
      >
        Save as file
      </Button>
    </div>
  </div>
{/if}

{#if invites.length > 0}
  <ul>
    {#each invites as invite (invite.id)}
      <li>
        <span>
          <code>{invite.id.slice(0, 8)}</code> for one {ROLES[invite.role].label.toLowerCase()}
        </span>
        <span class="number quiet">{countdown(invite.expires, now)} left</span>
        <Button
          small
          look="ghost"
          aria-label="Revoke invite {invite.id.slice(0, 8)}"
          {reason}
          onclick={() => onrevoke(invite.id)}>Revoke</Button
        >
      </li>
    {/each}
  </ul>
{:else}
  <p class="quiet none">For a computer that is not listed nearby, or one without a screen.</p>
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

  .none {
    margin-top: var(--space-3);
  }

  .refusal {
    margin-top: var(--space-2);
    color: var(--color-text-bad);
  }
</style>
