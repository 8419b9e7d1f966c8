<!-- @component Removal of a lost or stolen computer: what it held, and what is left to do. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import TextField from "$design/TextField.svelte";
  import type { ExposureView, HeldCopy } from "$lib/ipc/bindings";
  import { joinList } from "$lib/format/text";
  import { formatDateTime } from "$lib/format/time";
  import { adminReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { readExposure, removeLostMember } from "$lib/state/commands";
  import { repeat } from "$lib/state/repeat";

  type Props = { node: string; onsecret: (name: string) => void; onclose: () => void };
  const { node, onsecret, onclose }: Props = $props();

  const POLL_MS = 2_000;

  let view = $state.raw<ExposureView>();
  let fault = $state<string>();
  let typedName = $state("");
  let phase = $state<"planning" | "running" | "done">("planning");

  const name = $derived(view?.held.name ?? cluster.nodeName(node));
  const isRemoved = $derived(phase === "done" || view?.held.is_removed === true);
  const reason = $derived.by(() => {
    if (phase === "running") return "In progress.";
    return typedName.trim() === name ? adminReason() : `Type ${name} first.`;
  });

  const list = (items: readonly string[]) => joinList(items).join("");

  $effect(() =>
    repeat(
      POLL_MS,
      () => readExposure(node),
      (result) => {
        fault = result.ok ? undefined : result.text;
        if (result.ok) view = result.value;
      },
    ),
  );

  async function remove() {
    phase = "running";
    phase = (await removeLostMember(node, name)) ? "done" : "planning";
  }

  function describeCopies(copies: readonly HeldCopy[]): string {
    const agents = (isCertain: boolean) =>
      list(copies.filter((copy) => copy.is_certain === isCertain).map(({ agent }) => agent));
    const [certain, possible] = [agents(true), agents(false)];
    const sentences = [certain && `Of ${certain}.`, possible && `Possibly of ${possible}.`];
    return sentences.join(" ").trim() || "None.";
  }
</script>

<Modal title={isRemoved ? `${name} is removed` : `${name} is lost or stolen`} {onclose}>
  <div class="body">
    {#if !isRemoved}
      <p>
        Covey removes {name} at once, and revokes all invites and join keys. It cannot erase that disk:
        unless the disk is encrypted, whoever has it can read the following.
      </p>
    {:else if view?.held.is_removed}
      <p role="status">
        {#if view.uninformed.length === 0}
          All your computers know that it was removed.
        {:else}
          <strong>
            Not confirmed yet by {list(view.uninformed.map((id) => cluster.nodeName(id)))}.
          </strong>
          Until a computer has been connected to the others, it may still accept {name}.
        {/if}
      </p>
      <p>Unless its disk is encrypted, whoever has it can read the following.</p>
    {/if}
    {#if view}
      {const { held, schedules } = $derived(view)}
      <section aria-label="Secrets to change">
        <h3>Secrets</h3>
        {#each held.secrets as secret (secret)}
          <p class="row">
            <code>{secret}</code>
            <Button
              small
              reason={isRemoved ? null : `Remove ${name} first, or it gets the new value too.`}
              aria-label="Change {secret}"
              onclick={() => onsecret(secret)}
            >
              Change
            </Button>
          </p>
        {:else}
          <p class="quiet">None that is still in use.</p>
        {/each}
        {#if held.secrets.length > 0}
          <p class="quiet">
            First replace each secret at the service that issued it, so that the old value stops
            working.
          </p>
        {/if}
      </section>
      <section>
        <h3>Data and state</h3>
        <p class="quiet">{describeCopies(held.data)}</p>
      </section>
      <section>
        <h3>Logs</h3>
        <p class="quiet">{describeCopies(held.logs)}</p>
      </section>
      <section>
        <h3>Settings, jobs and events</h3>
        <p class="quiet">
          All of them, and the commands and labels of all agents, unless it was only an observer.
          {#if held.variables.length > 0}
            Change passwords in the variables of {list(held.variables)}.
          {/if}
        </p>
      </section>
      {#if held.admitted.length > 0}
        <section>
          <h3>Computers that it admitted</h3>
          <p class="quiet">They stay in the cluster. Remove any that you don't recognize.</p>
          {#each cluster.nodes.filter(({ id }) => held.admitted.includes(id)) as member (member.id)}
            <p class="row">
              {member.name}
              {#if member.certified !== null}
                <span class="quiet">{formatDateTime(member.certified)}</span>
              {/if}
            </p>
          {/each}
        </section>
      {/if}
      {#if held.agents.length + schedules.length > 0}
        <section>
          <h3>Agents and schedules from {name}</h3>
          <p class="quiet">
            {list([...new Set([...held.agents, ...schedules])])}. They stay; remove those that you
            do not know.
          </p>
        </section>
      {/if}
    {:else if fault === undefined}
      <p class="quiet" role="status">Checking what {name} held…</p>
    {/if}
    {#if fault}<p class="fault" role="alert">{fault}</p>{/if}
    {#if !isRemoved}<TextField label="Type {name} to confirm" bind:value={typedName} />{/if}
  </div>
  {#snippet footer()}
    <Button onclick={onclose}>{isRemoved ? "Done" : "Cancel"}</Button>
    {#if !isRemoved}<Button look="danger" {reason} onclick={remove}>Remove {name}</Button>{/if}
  {/snippet}
</Modal>

<style>
  .body {
    display: grid;
    gap: var(--space-3);
    overflow-wrap: anywhere;
  }

  section {
    display: grid;
    gap: var(--space-1);
  }

  .row {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: var(--space-2);
  }

  .fault {
    color: var(--color-text-bad);
  }
</style>
