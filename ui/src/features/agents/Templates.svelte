<!-- @component Templates for a new agent, each with its expected result. -->
<script lang="ts">
  import type { Template } from "./spec";

  type Props = { chosen: Template; onchoose: (template: Template) => void };
  const { chosen, onchoose }: Props = $props();

  const templates: { id: Template; title: string; text: string }[] = [
    { id: "web", title: "Web service", text: "Any program that serves HTTP." },
    { id: "program", title: "Program", text: "Any program, with its files." },
    { id: "container", title: "Container", text: "Any image, by Podman or Docker." },
    { id: "python", title: "Python", text: "Write and run a program here." },
    { id: "echo", title: "Echo", text: "Returns what you send." },
    { id: "counter", title: "Counter", text: "Adds up numbers." },
    { id: "ticker", title: "Ticker", text: "Counts and logs seconds." },
    { id: "bidder", title: "Bidder", text: "Bids in auctions on request." },
    { id: "delegate", title: "Delegate", text: "Votes and bids by CPU load." },
  ];
</script>

<fieldset>
  <legend class="unseen">Template</legend>
  {#each templates as { id, title, text } (id)}
    <label>
      <input
        type="radio"
        class="unseen"
        name="template"
        checked={id === chosen}
        onchange={() => onchoose(id)}
      />
      <strong>{title}</strong>
      <span class="quiet">{text}</span>
    </label>
  {/each}
</fieldset>

<style>
  fieldset {
    display: grid;
    grid-template-columns: repeat(4, minmax(0, 1fr));
    gap: var(--space-2);
    margin: 0;
    padding: 0;
    border: none;
  }

  label {
    position: relative;
    display: flex;
    flex-direction: column;
    gap: var(--space-half);
    padding: var(--space-2) var(--space-3);
    border: var(--border-thin) solid var(--color-line-strong);
    border-radius: var(--radius-control);
    font-size: var(--text-small);
    line-height: var(--line-tight);
    cursor: pointer;
  }

  label:hover {
    background: var(--color-hover);
  }

  label:has(:checked) {
    border-color: var(--color-accent);
    background: var(--color-selected);
  }

  label:has(:focus-visible) {
    outline: var(--border-focus) solid var(--color-focus);
    outline-offset: var(--space-half);
  }

  label:has(:checked) .quiet {
    color: var(--color-text-soft);
  }

  @media (width < 700px) {
    fieldset {
      grid-template-columns: repeat(2, minmax(0, 1fr));
    }
  }
</style>
