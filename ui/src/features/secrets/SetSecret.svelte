<!-- @component Dialog that sets or changes a secret, and then offers to restart its agents. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import CommandLine from "$design/CommandLine.svelte";
  import Modal from "$design/Modal.svelte";
  import SecretField from "$design/SecretField.svelte";
  import TextField from "$design/TextField.svelte";
  import AudienceField from "$features/audience/AudienceField.svelte";
  import { secretNameFault } from "$lib/format/id";
  import { commandLineOf } from "$lib/format/shell";
  import { joinList, listOrCount } from "$lib/format/text";
  import type { Audience } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { restartAgent } from "$lib/state/commands";
  import { notify } from "$lib/state/notices.svelte";
  import { Place } from "$lib/state/place";
  import { secrets } from "$lib/state/secrets.svelte";

  type Props = { name?: string | undefined; onclose: () => void };
  const { name: fixedName, onclose }: Props = $props();

  let typedName = $state(untrack(() => fixedName ?? ""));
  let value = $state("");
  /** Undefined until the user chooses: an existing secret then keeps its readers. */
  let audience = $state.raw<Audience>();
  let tried = $state(false);
  let busy = $state(false);
  let error = $state<string>();
  /** Agents that run with the old value; empty until the new value is saved. */
  let outdated = $state.raw<readonly string[]>([]);

  const name = $derived(typedName.trim());
  const existing = $derived(secrets.find(name));
  const nameFault = $derived(secretNameFault(name));

  $effect(() => secrets.start());

  /** Returns `true` if the agent or one of its copies has a process. */
  const hasProcess = (agent: string) =>
    cluster.agents.some(
      ({ id, replica_of, should_run, phase }) =>
        (replica_of ?? id) === agent && should_run && phase !== null && phase !== "finished",
    );

  async function save(event: SubmitEvent) {
    event.preventDefault();
    tried = true;
    if (busy || nameFault !== undefined || value === "") return;
    // Agents that wait for a new secret start by themselves.
    const users = existing?.agents.filter(hasProcess) ?? [];

    const place = new Place();
    const savedName = name;
    busy = true;
    error = await secrets.set([{ name, value, ...(audience === undefined ? {} : { audience }) }]);
    busy = false;
    if (error !== undefined) return place.finishDialog(error, onclose);

    value = "";
    outdated = users;
    if (users.length > 0 && place.isDialogOpen()) return;

    notify("ok", `${savedName} saved`);
    place.finishDialog(null, onclose);
  }

  function restart() {
    for (const agent of outdated) void restartAgent(agent);
    onclose();
  }
</script>

{#if outdated.length > 0}
  <Modal title="{name} saved" {onclose}>
    <p>
      {joinList(outdated).join("")}
      {outdated.length === 1 ? "keeps" : "keep"} the old value until the next start.
    </p>
    {#snippet footer()}
      <Button onclick={onclose}>Later</Button>
      <Button look="primary" onclick={restart}>
        Restart {listOrCount(outdated, "agent").join("")}
      </Button>
    {/snippet}
  </Modal>
{:else}
  <Modal
    title={fixedName === undefined ? "Add a secret" : `${existing ? "Change" : "Set"} ${name}`}
    {onclose}
  >
    <form id="set-secret" novalidate onsubmit={save}>
      {#if fixedName === undefined}
        <TextField
          label="Name"
          hint={existing
            ? "This secret exists, and gets the new value."
            : "Programs get the value as an environment variable with this name."}
          fault={tried ? nameFault : undefined}
          placeholder="API_TOKEN"
          code
          bind:value={typedName}
        />
      {/if}
      <SecretField
        label={existing ? "New value" : "Value"}
        hint="Stored and sent encrypted. It cannot be shown again."
        fault={tried && value === "" ? "Enter the value." : undefined}
        bind:value
      />
      <AudienceField
        label="Who can read it"
        owner={existing?.owner ?? cluster.self?.id}
        bind:audience={
          () => audience ?? existing?.audience ?? "admins", (chosen) => (audience = chosen)
        }
      />
      {#if tried && fixedName !== undefined && nameFault}<p role="alert">{nameFault}</p>{/if}
      {#if error}<p role="alert">{error}</p>{/if}
      <CommandLine line={commandLineOf("secret.set", nameFault ? "NAME" : name)} />
    </form>
    {#snippet footer()}
      <Button onclick={onclose}>Cancel</Button>
      <Button look="primary" type="submit" form="set-secret" reason={adminReason()}>Save</Button>
    {/snippet}
  </Modal>
{/if}

<style>
  form {
    display: grid;
    gap: var(--space-4);
  }

  [role="alert"] {
    color: var(--color-text-bad);
  }
</style>
