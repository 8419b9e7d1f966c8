<!-- @component First step of Add: the four common things to run, and the others folded. -->
<script lang="ts">
  import Brain from "@lucide/svelte/icons/brain";
  import CalendarClock from "@lucide/svelte/icons/calendar-clock";
  import Cloud from "@lucide/svelte/icons/cloud";
  import Container from "@lucide/svelte/icons/container";
  import FileDown from "@lucide/svelte/icons/file-down";
  import Files from "@lucide/svelte/icons/files";
  import Globe from "@lucide/svelte/icons/globe";
  import Layers from "@lucide/svelte/icons/layers";
  import Play from "@lucide/svelte/icons/play";
  import SquareTerminal from "@lucide/svelte/icons/square-terminal";
  import Workflow from "@lucide/svelte/icons/workflow";
  import Wrench from "@lucide/svelte/icons/wrench";

  import Folded from "$design/Folded.svelte";
  import Modal from "$design/Modal.svelte";
  import { go, type Page } from "$lib/state/route.svelte";
  import { type NewTemplate, openAdd, openCreate } from "$lib/state/ui.svelte";

  type Props = { onclose: () => void };
  const { onclose }: Props = $props();
  const id = $props.id();

  const form = (template: NewTemplate) => () => openCreate(template);
  const intent = (page: Page, name: string) => () => {
    onclose();
    go({ page, query: { do: name } });
  };
  const choice = (title: string, Icon: typeof Globe, text: string, run: () => void) => ({
    title,
    Icon,
    text,
    run,
  });

  const COMMON = [
    choice("Compose stack", Layers, "Paste a compose file, or choose one.", () =>
      openAdd({ kind: "stack" }),
    ),
    choice("Container", Container, "An image, run by Docker or Podman.", form("container")),
    choice(
      "Web service",
      Globe,
      "A script or site, at one address on every computer.",
      form("web"),
    ),
    choice("Program", SquareTerminal, "A bot, a database, or any other command.", form("program")),
  ];
  const GROUPS = [
    {
      title: "Get work done",
      choices: [
        choice("Job", Play, "A command, once, on the least busy computer.", intent("jobs", "run")),
        choice(
          "Job for many files",
          Files,
          "One command for each file, on all computers.",
          intent("jobs", "map"),
        ),
        choice(
          "Schedule",
          CalendarClock,
          "A command at set times, such as a nightly clean-up.",
          intent("jobs", "schedule"),
        ),
        choice(
          "Workflow",
          Workflow,
          "Steps that depend on each other, from a file.",
          intent("jobs", "workflow"),
        ),
      ],
    },
    {
      title: "Models and tools",
      choices: [
        choice("MCP server", Wrench, "Tools for the assistants on all computers.", form("mcp")),
        choice(
          "Model server",
          Brain,
          "Share Ollama, LM Studio or the like.",
          intent("models", "share"),
        ),
        choice(
          "Hosted API",
          Cloud,
          "Models of a provider, with your key kept secret.",
          intent("models", "hosted"),
        ),
      ],
    },
  ];
  const IMPORT = choice(
    "Import a file",
    FileDown,
    "A compose file, a Procfile or an MCP file, which you review before it starts. You can also drop any file or folder on this window.",
    () => openAdd({ kind: "import" }),
  );

  let body: HTMLElement;
  $effect(() => body.querySelector("button")?.focus());
</script>

{#snippet card({ title, Icon, text, run }: typeof IMPORT)}
  {const textId = $derived(`${id}-${title.replaceAll(" ", "-")}`)}
  <div class="card">
    <Icon aria-hidden="true" />
    <button type="button" aria-describedby={textId} onclick={run}>{title}</button>
    <span id={textId}>{text}</span>
  </div>
{/snippet}

{#snippet cards(choices: typeof COMMON)}
  <div class={["cards", { pairs: choices.length % 2 === 0 }]}>
    {#each choices as entry (entry.title)}{@render card(entry)}{/each}
  </div>
{/snippet}

<Modal title="Add" wide {onclose}>
  <div class="choices" bind:this={body}>
    {@render cards(COMMON)}
    <Folded label="More: jobs, schedules, models, import">
      {#each GROUPS as { title, choices } (title)}
        <section aria-label={title}>
          <h3>{title}</h3>
          {@render cards(choices)}
        </section>
      {/each}
      <div class="import">{@render card(IMPORT)}</div>
    </Folded>
  </div>
</Modal>

<style>
  .choices,
  section,
  .import {
    display: grid;
    gap: var(--space-2);
  }

  .choices {
    gap: var(--space-4);
  }

  h3 {
    color: var(--color-text-quiet);
    font-size: var(--text-small);
    font-weight: var(--weight-medium);
  }

  .cards {
    display: grid;
    grid-template-columns: repeat(3, minmax(0, 1fr));
    gap: var(--space-2);
  }

  .pairs {
    grid-template-columns: repeat(2, minmax(0, 1fr));
  }

  .card {
    position: relative;
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    align-content: start;
    gap: var(--space-half) var(--space-3);
    padding: var(--space-3);
    border: var(--border-thin) solid var(--color-line-strong);
    border-radius: var(--radius-card);
    transition: background var(--motion-quick);
  }

  .card:hover {
    border-color: var(--color-accent);
    background: var(--color-hover);
  }

  .card :global(svg) {
    grid-row: span 2;
    width: var(--space-5);
    height: var(--space-5);
    color: var(--color-accent);
    stroke-width: 1.75;
  }

  .card span {
    color: var(--color-text-soft);
    font-size: var(--text-small);
    line-height: var(--line-tight);
  }

  button {
    outline: none;
    font-weight: var(--weight-strong);
    text-align: left;
  }

  /* The whole card is the target of the button. */
  button::after {
    position: absolute;
    inset: 0;
    border-radius: var(--radius-card);
    content: "";
  }

  button:focus-visible::after {
    outline: var(--border-focus) solid var(--color-focus);
    outline-offset: var(--space-half);
  }

  .import .card {
    border-style: dashed;
  }

  @media (width < 700px) {
    .cards {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
