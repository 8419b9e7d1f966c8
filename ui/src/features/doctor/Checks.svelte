<!-- @component Results of the doctor's checks, worst first: verdict, observation and fix. -->
<script lang="ts">
  import Copy from "$design/Copy.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { CheckView } from "$lib/ipc/bindings";
  import { isCommand, VERDICT_ORDER, VERDICTS } from "$lib/format/doctor";

  type Props = { checks: readonly CheckView[] };
  const { checks }: Props = $props();

  const sorted = $derived(
    checks.toSorted((a, b) => VERDICT_ORDER.indexOf(a.verdict) - VERDICT_ORDER.indexOf(b.verdict)),
  );
</script>

{#snippet withCode(text: string)}
  {#each text.split("`") as part, index (index)}
    {#if index % 2 === 1}
      <code>{part}</code>{#if isCommand(part)}<Copy text={part} what={part} />{/if}
    {:else}{part}{/if}
  {/each}
{/snippet}

<ul>
  {#each sorted as check (check.kind)}
    <li data-check={check.kind} data-verdict={check.verdict}>
      <span class="mark">
        <StatusMark
          tone={VERDICTS[check.verdict].tone}
          label={VERDICTS[check.verdict].label}
          bare
        />
      </span>
      <div class="body">
        <h3>{check.title}</h3>
        {#each check.evidence as observation, index (index)}
          <p class="seen">{@render withCode(observation)}</p>
        {/each}
        {#if check.fix}
          <p class="fix"><span class="lead">Fix:</span> {@render withCode(check.fix)}</p>
        {/if}
      </div>
    </li>
  {/each}
</ul>

<style>
  ul {
    display: grid;
    gap: var(--space-3);
  }

  li {
    display: flex;
    gap: var(--space-2);
  }

  .mark {
    display: inline-flex;
    height: var(--line-body);
  }

  .body {
    display: grid;
    gap: var(--space-half);
    min-width: 0;
    max-width: var(--size-measure);
  }

  h3 {
    font-size: inherit;
    font-weight: var(--weight-medium);
  }

  .seen {
    color: var(--color-text-quiet);
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }

  .fix {
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }

  .lead {
    font-weight: var(--weight-medium);
  }
</style>
