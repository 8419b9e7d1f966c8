<!-- @component Compose projects and single containers of a computer that Covey does not run. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { describeState, describeUsage } from "$lib/format/container";
  import { containersOf, followContainers } from "$lib/state/containers.svelte";
  import { guideHref } from "$lib/state/guides";

  type Props = { node: string };
  const { node }: Props = $props();

  /** Number of rows that leave the rest of the page in view. */
  const OPEN_ROWS = 10;
  const CONTAINER_GUIDE = "how-to/run-container.md";

  let isUnfolded = $state(false);

  const { groups, omitted } = $derived(containersOf(node));

  $effect(() => followContainers());
</script>

{#if groups.length > 0}
  <Section title="Containers that Covey doesn't run" card>
    {#snippet tools()}
      {#if groups.length > OPEN_ROWS}
        <Button small onclick={() => (isUnfolded = !isUnfolded)}>
          {isUnfolded ? "Show fewer" : `Show ${groups.length - OPEN_ROWS} more`}
        </Button>
      {/if}
    {/snippet}
    <ul>
      {#each isUnfolded ? groups : groups.slice(0, OPEN_ROWS) as group (`${group.is_stack} ${group.name}`)}
        <li>
          <strong>{group.name}</strong>
          <StatusMark tone={group.running > 0 ? "ok" : "idle"} label={describeState(group)} />
          {#if group.running > 0}<span class="number quiet">{describeUsage(group)}</span>{/if}
        </li>
      {/each}
    </ul>
    {#if omitted > 0 && (isUnfolded || groups.length <= OPEN_ROWS)}<p class="quiet">
        {omitted} more are not listed.
      </p>{/if}
    {#if groups.some((group) => !group.is_stack)}
      <p class="quiet">
        Covey adopts only compose stacks, so give a single container a compose file, or
        <a href={guideHref(CONTAINER_GUIDE)} aria-haspopup="dialog">start it again with Covey</a>.
      </p>
    {/if}
  </Section>
{/if}

<style>
  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 var(--space-3);
    padding: var(--space-1) 0;
  }

  strong {
    overflow-wrap: anywhere;
  }

  a {
    text-decoration: underline;
  }

  span {
    margin-left: auto;
  }
</style>
