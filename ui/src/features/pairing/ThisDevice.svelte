<!-- @component Name, key and program policy of this computer. -->
<script lang="ts">
  import { tick } from "svelte";

  import Breakable from "$design/Breakable.svelte";
  import Button from "$design/Button.svelte";
  import Copy from "$design/Copy.svelte";
  import Properties from "$design/Properties.svelte";
  import Field from "$design/Field.svelte";
  import type { NodeView } from "$lib/ipc/bindings";
  import { fingerprint } from "$lib/format/id";
  import { osLabel, ROLES } from "$lib/format/node";
  import { takeIntent } from "$lib/state/route.svelte";

  type Props = {
    node: NodeView;
    cluster: string;
    onrename: (name: string) => Promise<boolean>;
  };
  const { node, cluster, onrename }: Props = $props();

  /** Name in the rename form; undefined while the form is closed. */
  let draftName = $state<string>();
  let form = $state<HTMLFormElement>();

  $effect(() => {
    if (takeIntent("rename")) void startRename();
  });

  async function startRename() {
    draftName = node.name;
    await tick();
    form?.querySelector("input")?.select();
  }

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    const name = draftName?.trim() ?? "";
    if (name === "" || name === node.name || (await onrename(name))) draftName = undefined;
  }
</script>

{#if draftName === undefined}
  <div class="name">
    <strong>{node.name}</strong>
    <Button small look="ghost" onclick={startRename}>Rename</Button>
  </div>
{:else}
  <form bind:this={form} class="rename" onsubmit={submit}>
    <Field label="Name of this computer">
      {#snippet children({ id })}
        <input {id} bind:value={draftName} maxlength="40" autocomplete="off" />
      {/snippet}
    </Field>
    <div class="row">
      <Button small look="primary" type="submit">Rename</Button>
      <Button small onclick={() => (draftName = undefined)}>Cancel</Button>
    </div>
  </form>
{/if}

<Properties>
  <dt>Cluster</dt>
  <dd>{cluster}</dd>
  <dt>Role</dt>
  <dd>{ROLES[node.role].label}<br /><span class="quiet">{ROLES[node.role].can}</span></dd>
  <dt>System</dt>
  <dd>{osLabel(node.os)} {node.arch}</dd>
  <dt>Fingerprint</dt>
  <dd class="key">
    <code>{fingerprint(node.id)}</code>
    <Copy text={node.id} what="the fingerprint" />
  </dd>
  {#if node.addresses.length > 0}
    <dt>Addresses</dt>
    <dd>
      {#each node.addresses as address (address)}<code class="address"
          ><Breakable text={address} /></code
        >{/each}
    </dd>
  {/if}
</Properties>

<style>
  .name {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    margin-bottom: var(--space-2);
    font-size: var(--text-title);
  }

  .rename {
    display: grid;
    gap: var(--space-2);
    margin-bottom: var(--space-3);
  }

  .row {
    display: flex;
    gap: var(--space-2);
  }

  .key {
    display: flex;
    align-items: start;
    gap: var(--space-1);
  }

  .address {
    display: block;
  }
</style>
