<!-- @component Frame around the panel of a demo: its mark, the power switches, and the tour. -->
<script lang="ts">
  import Check from "@lucide/svelte/icons/check";
  import type { Component } from "svelte";

  import Button from "$design/Button.svelte";
  import Empty from "$design/Empty.svelte";
  import Toggle from "$design/Toggle.svelte";
  import { endDemo, tour } from "$lib/state/demo.svelte";

  import StepAction from "./StepAction.svelte";

  type Props = { Panel: Component };
  const { Panel }: Props = $props();

  const steps = $derived(tour.view?.steps ?? []);
  const current = $derived(steps.find((step) => !step.done));

  $effect(() => tour.follow());
</script>

{#if tour.hasEnded}
  <main>
    <Empty
      title="The demo has ended"
      text="You can close this page. For a real cluster, open Covey on a second computer."
    />
  </main>
{:else}
  <div class="demo">
    <section aria-label="Demo">
      <div class="head">
        <p>
          <strong>Demo</strong>
          <span>This demo simulates three computers. Nothing you do here is saved.</span>
        </p>
        <div class="switches" role="group" aria-label="Power">
          {#each tour.view?.computers ?? [] as { name, on } (name)}
            <div aria-busy={tour.switching.includes(name)}>
              <Toggle label={name} {on} onchange={(next) => tour.switch(name, next)} />
            </div>
          {/each}
        </div>
        <Button small onclick={endDemo}>End demo</Button>
      </div>
      <ol aria-live="polite">
        {#each steps as step, index (step.title)}
          <li aria-current={step === current ? "step" : undefined}>
            <h2>
              {#if step.done}<Check role="img" aria-label="Done:" />{:else}{index + 1}.{/if}
              {step.title}
            </h2>
            {#if step.action}
              <StepAction action={step.action} look={step === current ? "primary" : "plain"} />
            {/if}
            <p class={{ later: !step.done && step !== current }}>{step.text}</p>
          </li>
        {/each}
      </ol>
    </section>
    <Panel />
  </div>
{/if}

<style>
  .demo,
  main {
    height: 100dvh;
  }

  .demo {
    display: grid;
    grid-template: auto minmax(0, 1fr) / minmax(0, 1fr);
  }

  .demo > :global(div.frame) {
    height: auto;
  }

  section {
    display: grid;
    gap: var(--space-2);
    padding: var(--space-2) var(--space-3);
    border-bottom: var(--border-thin) solid var(--color-accent);
    background: var(--color-soft-active);
  }

  .head,
  .switches,
  li,
  h2 {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-4);
  }

  .head p {
    flex: 1;
  }

  strong {
    margin-right: var(--space-2);
  }

  .switches :global(div.toggle) {
    align-items: center;
    gap: var(--space-2);
  }

  [aria-busy="true"] {
    opacity: 0.5;
  }

  ol {
    display: grid;
    grid-template-columns: repeat(3, minmax(0, 1fr));
    gap: var(--space-1) var(--space-2);
    padding: 0;
  }

  li {
    align-content: start;
    justify-content: space-between;
    padding: var(--space-2) var(--space-3);
    border-radius: var(--radius-card);
    background: var(--color-surface);
  }

  h2 {
    gap: var(--space-1);
    min-height: var(--space-6);
    font-size: inherit;
  }

  h2 :global(svg) {
    width: var(--space-4);
    color: var(--color-status-ok);
  }

  li p {
    width: 100%;
    color: var(--color-text-soft);
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }

  @media (width < 640px) {
    .head span,
    .later {
      display: none;
    }

    .switches {
      order: 1;
      width: 100%;
    }

    ol {
      grid-template-columns: minmax(0, 1fr);
    }

    li {
      padding-block: var(--space-1);
    }
  }
</style>
