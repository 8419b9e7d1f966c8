<!-- @component Changed lines of files, with the lines around them. -->
<script lang="ts">
  type Line = { kind: "same" | "removed" | "added"; text: string };
  type Props = { files: readonly { name: string; hunks: readonly (readonly Line[])[] }[] };
  const { files }: Props = $props();

  const SIGNS = { same: " ", removed: "−", added: "+" } as const;
</script>

{#each files as { name, hunks }, index (index)}
  <figure aria-label="Changes to {name}">
    <figcaption>{name}</figcaption>
    {#each hunks as lines, index (index)}
      <div>
        {#each lines as { kind, text }, index (index)}
          <p class={kind}>{`${SIGNS[kind]} ${text}`}</p>
        {/each}
      </div>
    {/each}
  </figure>
{/each}

<style>
  figure {
    margin: var(--space-2) 0;
    overflow: hidden;
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-control);
    font: var(--weight-normal) var(--text-small) / var(--line-body) var(--font-code);
    font-variant-ligatures: none;
  }

  figcaption {
    padding: var(--space-1) var(--space-2);
    background: var(--color-sunken);
    font-weight: var(--weight-strong);
  }

  div {
    border-top: var(--border-thin) solid var(--color-line);
  }

  p {
    padding: 0 var(--space-2);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }

  .same {
    color: var(--color-text-quiet);
  }

  .removed {
    background: var(--color-soft-bad);
  }

  .added {
    background: var(--color-soft-active);
  }
</style>
