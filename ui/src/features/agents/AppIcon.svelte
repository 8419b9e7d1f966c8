<!-- @component Icon of an agent: its own, or else a tile with its letter or its kind. The name beside it carries the meaning. -->
<script lang="ts">
  import { kindOf } from "$lib/format/agent";
  import type { AgentView } from "$lib/ipc/bindings";
  import { followIcon, iconOf } from "$lib/state/icons.svelte";

  import KindIcon from "./KindIcon.svelte";

  type Props = { agent: AgentView; small?: boolean };
  const { agent, small = false }: Props = $props();

  /** The node checks the size of an icon, not its pixels, so the browser may still refuse it. */
  let brokenIcon = $state<string>();

  const name = $derived(agent.id);
  const kind = $derived(kindOf(agent));
  const isApp = $derived(kind === "stack" || kind === "web" || kind === "container");
  const instance = $derived(
    isApp && agent.phase === "running" ? [agent.node, agent.since, agent.updated].join() : null,
  );
  const icon = $derived(isApp ? iconOf(name) : undefined);
  const letter = $derived((name.split("/").at(-1) ?? name).charAt(0).toUpperCase());

  $effect(() => (instance === null ? undefined : followIcon(name, instance)));
</script>

{#if icon !== undefined && icon !== brokenIcon}
  <img class={{ small }} src={icon} alt="" draggable="false" onerror={() => (brokenIcon = icon)} />
{:else}
  <span class={{ small }} data-letter={isApp ? letter : undefined} aria-hidden="true">
    {#if !isApp}<KindIcon {kind} size={small ? 14 : 16} />{/if}
  </span>
{/if}

<style>
  img,
  span {
    --local-side: calc(var(--space-6) + var(--space-1));

    flex: none;
    width: var(--local-side);
    height: var(--local-side);
    border-radius: var(--radius-control);
    object-fit: contain;
  }

  span {
    display: inline-grid;
    place-items: center;
    background: var(--color-line);
    color: var(--color-text-quiet);
    font-size: var(--text-body);
    font-weight: var(--weight-strong);
  }

  /* The letter is no part of the text of its row. */
  span[data-letter]::before {
    content: attr(data-letter);
  }

  .small {
    --local-side: var(--space-5);

    border-radius: var(--radius-small);
    font-size: var(--text-tiny);
  }
</style>
