<!-- @component Participants of a session, with a search if there are many. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import { count } from "$lib/format/number";
  import { type Candidate, withParticipant } from "$lib/format/session";

  type Props = {
    /** The agents, models and people that may take part. */
    candidates: readonly Candidate[];
    invited: readonly string[];
    onchange: (invited: readonly string[]) => void;
  };
  const { candidates, invited, onchange }: Props = $props();

  /** Number of candidates that are found at a glance. */
  const MAX_WITHOUT_SEARCH = 8;

  let query = $state("");

  const matches = $derived.by(() => {
    const text = query.trim().toLowerCase();
    const matchesQuery = (label: string) => label.toLowerCase().includes(text);
    return candidates.filter(({ label, capabilities }) =>
      [label, ...capabilities].some(matchesQuery),
    );
  });

  const setInvited = (agent: string, on: boolean) =>
    onchange(on ? withParticipant(invited, agent) : invited.filter((invitee) => invitee !== agent));
</script>

{#if candidates.length > MAX_WITHOUT_SEARCH}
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
    <Button onclick={() => onchange(matches.map(({ id }) => id).reduce(withParticipant, invited))}>
      Select {count(matches.length)}
    </Button>
    <Button
      reason={invited.length === 0 ? "No participant selected." : null}
      onclick={() => onchange([])}
    >
      Clear {count(invited.length)}
    </Button>
  </div>
{/if}
<fieldset>
  <legend>Participants</legend>
  {#each matches as { id: agent, label } (agent)}
    <label>
      <input
        type="checkbox"
        checked={invited.includes(agent)}
        onchange={(event) => {
          setInvited(agent, event.currentTarget.checked);
        }}
      />
      {label}
    </label>
  {:else}
    <p class="quiet">
      {candidates.length > 0
        ? "No participant matches."
        : "No agent that can take part is running."}
    </p>
  {/each}
</fieldset>
{#if invited.some((id) => id.startsWith("person:"))}
  <p class="quiet">
    People answer in this window or on a paired phone. No model or agent can overrule them.
  </p>
{/if}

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
