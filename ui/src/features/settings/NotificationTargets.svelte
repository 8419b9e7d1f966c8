<!-- @component Addresses for notifications: the list, a test of each, and a form for another. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import Segments from "$design/Segments.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import TextField from "$design/TextField.svelte";
  import { parseTarget, type TargetKind, targetText } from "$lib/format/notification";
  import type { AlertTargetOutcome } from "$lib/ipc/bindings";
  import { Place } from "$lib/state/place";
  import { settings } from "$lib/state/settings.svelte";

  type Props = { reason: string | null };
  const { reason }: Props = $props();

  const KINDS = {
    ntfy: {
      label: "Phone (ntfy)",
      field: "Topic",
      hint: "Install the free app ntfy, and subscribe to this topic there. Choose a name that is hard to guess, or enter the address of a topic on your own server. It is stored as a secret, and not shown again.",
      fault: "Use letters, digits and hyphens, or a full address.",
    },
    mail: {
      label: "Email",
      field: "Email address",
      hint: "Email is sent through the mail server below.",
      fault: "Enter an address such as ann@example.org.",
    },
    webhook: {
      label: "Webhook",
      field: "Web address",
      hint: "Discord: paste the channel's webhook URL. Gotify: https://your-server/message?token=APP_TOKEN. Any other address gets each message as JSON, by POST.",
      fault: "Enter an address that begins with https:// or http://, without spaces.",
    },
  } as const satisfies Record<TargetKind, object>;
  const options = (["ntfy", "mail", "webhook"] as const).map((value) => ({
    value,
    label: value === "webhook" ? "Discord, Gotify, webhook" : KINDS[value].label,
  }));

  let kind = $state<TargetKind>("ntfy");
  let typed = $state("");
  let fieldFault = $state<string>();
  let listFault = $state<string>();
  let outcomes = $state.raw<readonly AlertTargetOutcome[]>([]);
  let isTesting = $state(false);

  const targets = $derived([
    ...new Set(settings.get("alerts.notify")?.value.split(" ").filter(Boolean)),
  ]);

  async function add(event: SubmitEvent) {
    event.preventDefault();
    if (reason !== null) return;
    const target = targetText(kind, typed);
    fieldFault = target === undefined ? KINDS[kind].fault : undefined;
    if (target === undefined) return;

    const place = new Place(() => typed);
    const result = await settings.changeTargets((all) => [...all, target]);
    if (!result.ok) fieldFault = result.text;
    else if (place.hasSameInput()) typed = "";
  }

  async function remove(target: string) {
    const result = await settings.changeTargets((all) => all.filter((kept) => kept !== target));
    listFault = result.ok ? undefined : result.text;
  }

  async function test() {
    [isTesting, outcomes] = [true, []];
    const result = await settings.testTargets();
    isTesting = false;
    listFault = result.ok ? undefined : result.text;
    if (result.ok) outcomes = result.value;
  }
</script>

<Section title="Where notifications go" card>
  {#snippet tools()}
    <Button
      small
      reason={reason ??
        (targets.length === 0 ? "Add an address first." : isTesting ? "Sending…" : null)}
      onclick={test}
    >
      {isTesting ? "Sending…" : "Send a test"}
    </Button>
  {/snippet}
  <ul aria-label="Addresses" aria-live="polite">
    {#each targets as target (target)}
      {const { kind: targetKind, address } = $derived(parseTarget(target))}
      {const outcome = $derived(outcomes.find((outcome) => outcome.target === target))}
      <li>
        <div>
          <p><strong>{KINDS[targetKind].label}</strong> {address}</p>
          {#if outcome?.error === null}
            <StatusMark tone="ok" label="Test delivered" />
          {:else if outcome}
            <StatusMark tone="bad" label="Test not delivered" />
            <p class="fault">{outcome.error}</p>
          {/if}
        </div>
        <Button small {reason} aria-label="Remove {address}" onclick={() => remove(target)}>
          Remove
        </Button>
      </li>
    {:else}
      <li class="quiet">
        {settings.view
          ? "No address yet. Add one to be notified about problems while you are away."
          : (settings.fault ?? "Loading…")}
      </li>
    {/each}
  </ul>
  {#if listFault}<p class="fault" role="alert">{listFault}</p>{/if}
  <form onsubmit={add}>
    <Segments
      label="Kind of address"
      {options}
      value={kind}
      onchange={(next) => ([kind, fieldFault] = [next, undefined])}
    />
    <TextField
      label={KINDS[kind].field}
      hint={KINDS[kind].hint}
      fault={fieldFault}
      bind:value={typed}
    />
    <Button type="submit" look="primary" {reason}>Add address</Button>
  </form>
</Section>

<style>
  li {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    align-items: center;
    gap: var(--space-3);
    padding: var(--space-2) 0;
    border-bottom: var(--border-thin) solid var(--color-line);
    overflow-wrap: anywhere;
  }

  strong {
    margin-right: var(--space-2);
    font-weight: var(--weight-medium);
  }

  .fault {
    color: var(--color-text-bad);
  }

  form {
    display: grid;
    justify-items: start;
    gap: var(--space-3);
    margin-top: var(--space-3);
  }

  form > :global(.field) {
    width: 100%;
  }
</style>
