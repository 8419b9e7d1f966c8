<!-- @component Choice of the computers that are trusted with a secret, or with an agent's data. -->
<script lang="ts">
  import SelectField from "$design/SelectField.svelte";
  import type { Audience } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";

  type Props = {
    label: string;
    /** Id of the computer that is always trusted. */
    owner: string | undefined;
    audience: Audience;
  };
  let { label, owner, audience = $bindable() }: Props = $props();

  const KINDS = {
    admins: { label: "All admins", hint: "Includes computers that join later." },
    only: { label: "Chosen computers", hint: "Computers that join later aren't included." },
  };

  const computers = $derived(cluster.nodes.filter(({ role }) => role !== "observer"));
  const chosen = $derived(audience === "admins" ? [] : audience.only);

  function choose(node: string, on: boolean) {
    const ids = computers.map(({ id }) => id);
    audience = { only: ids.filter((id) => (id === node ? on : chosen.includes(id))) };
  }
</script>

<div class="audience">
  <SelectField
    {label}
    options={KINDS}
    bind:value={
      () => (audience === "admins" ? "admins" : "only"),
      (kind) => (audience = kind === "admins" ? "admins" : { only: [] })
    }
  />
  {#if audience !== "admins"}
    <div class="computers" role="group" aria-label="Chosen computers">
      {#each computers as { id, name } (id)}
        <label>
          <input
            type="checkbox"
            disabled={id === owner}
            bind:checked={() => id === owner || chosen.includes(id), (on) => choose(id, on)}
          />
          {name}
        </label>
      {/each}
    </div>
  {/if}
</div>

<style>
  .audience {
    display: grid;
    align-content: start;
    gap: var(--space-2);
  }

  .computers {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-1) var(--space-4);
  }
</style>
