<!-- @component Participants of a session, with a search if there are many agents. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import { count } from "$lib/format/number";
  import type { AgentView } from "$lib/ipc/bindings";

  type Props = {
    /** The agents that may take part. */
    agents: readonly Pick<AgentView, "id" | "capabilities">[];
    invited: readonly string[];
    onchange: (invited: readonly string[]) => void;
  };
  const { agents, invited, onchange }: Props = $props();

  /** Number of agents that are found at a glance. */
  const MAX_WITHOUT_SEARCH = 8;

  let query = $state("");

  const matchingAgents = $derived.by(() => {
    const text = query.trim().toLowerCase();
    const matchesQuery = (label: string) => label.toLowerCase().includes(text);
    return agents
      .filter(({ id, capabilities }) => [id, ...capabilities].some(matchesQuery))
      .map(({ id }) => id);
  });

  const setInvited = (agent: string, on: boolean) =>
    onchange(on ? [...invited, agent] : invited.filter((invitee) => invitee !== agent));
</script>

{#if agents.length > MAX_WITHOUT_SEARCH}
  <div class="find">
    <Field label="Find participants">
      {#snippet children({ id, describedby })}
        <input
          {id}
          aria-describedby={describedby}
          type="search"
          autocomplete="off"
          bind:value={query}
          onkeydown={(event) => {
            // Enter would submit the form and start the session.
            if (event.key === "Enter") event.preventDefault();
          }}
        />
      {/snippet}
    </Field>
    <Button onclick={() => onchange([...new Set([...invited, ...matchingAgents])])}>
      Select {count(matchingAgents.length)}
    </Button>
    <Button
      reason={invited.length === 0 ? "No participant selected." : null}
      onclick={() => onchange([])}>Clear {count(invited.length)}</Button
    >
  </div>
{/if}
<fieldset>
  <legend>Participants</legend>
  {#each matchingAgents as agent (agent)}
    <label>
      <input
        type="checkbox"
        checked={invited.includes(agent)}
        onchange={(event) => {
          setInvited(agent, event.currentTarget.checked);
        }}
      />
      {agent}
    </label>
  {:else}
    <p class="quiet">
      {agents.length > 0 ? "No suitable agent matches." : "No agent that can take part is running."}
    </p>
  {/each}
</fieldset>
<p class="quiet">
  Only programs written for sessions can take part. People and language models cannot.
  {#if invited.some((agent) => agent.startsWith("sample-"))}
    Sample agents ignore the question: they pick the first answer while their computer is less than
    half busy, and else the last. They stay until you remove them on the page Agents.
  {/if}
</p>

<style>
  .find {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto auto;
    gap: var(--space-2);
    align-items: end;
  }

  legend {
    font-weight: var(--weight-medium);
  }

  fieldset {
    display: flex;
    flex-wrap: wrap;
    margin: 0;
    max-height: var(--size-pane);
    overflow: auto;
    gap: var(--space-2) var(--space-4);
    padding: var(--space-2) var(--space-3);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-control);
  }

  label {
    display: flex;
    align-items: center;
    gap: var(--space-2);
  }
</style>
