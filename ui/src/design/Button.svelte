<!-- @component Button. With a `reason`, the button is disabled and shows the reason. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import type { HTMLButtonAttributes } from "svelte/elements";

  type Props = Omit<HTMLButtonAttributes, "disabled" | "class"> & {
    look?: "plain" | "primary" | "danger" | "ghost" | "icon";
    small?: boolean;
    reason?: string | null | undefined;
    element?: HTMLButtonElement | undefined;
    children: Snippet;
  };
  let {
    look = "plain",
    small = false,
    reason,
    element = $bindable(),
    children,
    onclick,
    ...rest
  }: Props = $props();

  /** True after a click on the disabled button: a touch screen has no hover to show the reason. */
  let showsReason = $state(false);

  /** Prevents the submission of the form, by a click or by Enter. */
  const blockClick = (event: MouseEvent) => {
    event.preventDefault();
    showsReason = true;
  };
</script>

<button
  bind:this={element}
  type="button"
  class={["button", look, { small }]}
  aria-disabled={reason ? "true" : undefined}
  title={reason ?? undefined}
  onclick={reason ? blockClick : onclick}
  onblur={() => (showsReason = false)}
  {...rest}
>
  {@render children()}
</button>
{#if showsReason && reason}<span class="why" role="status">{reason}</span>{/if}

<style>
  .button {
    display: inline-flex;
    align-items: center;
    justify-content: center;
    gap: calc(var(--space-1) + var(--space-half));
    flex: none;
    height: var(--size-control);
    padding: 0 var(--space-3);
    border: var(--border-thin) solid var(--color-line-strong);
    border-radius: var(--radius-control);
    background: var(--color-raised);
    color: var(--color-text);
    font-weight: var(--weight-medium);
    white-space: nowrap;
    transition: background var(--motion-quick);
  }

  .button:hover {
    background: var(--color-hover);
  }

  .button:active {
    background: var(--color-line);
  }

  .button :global(svg) {
    flex: none;
    width: var(--size-icon);
    height: var(--size-icon);
    stroke-width: 1.75;
  }

  .small {
    height: var(--size-control-small);
    padding: 0 var(--space-2);
    font-size: var(--text-small);
  }

  .primary {
    border-color: transparent;
    background: var(--color-accent);
    color: var(--color-text-on-accent);
  }

  .primary:hover,
  .primary:active {
    background: color-mix(in oklab, var(--color-accent) 88%, var(--color-text));
  }

  @media (forced-colors: active) {
    .primary {
      background: Highlight;
      color: HighlightText;
      forced-color-adjust: none;
    }
  }

  .danger {
    color: var(--color-text-bad);
  }

  .danger:hover {
    background: var(--color-soft-bad);
  }

  .ghost,
  .icon {
    border-color: transparent;
    background: transparent;
    color: var(--color-text-soft);
  }

  .icon {
    width: var(--size-control);
    padding: 0;
  }

  .icon.small {
    width: var(--size-control-small);
  }

  .why {
    align-self: center;
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }

  .button[aria-disabled="true"] {
    border-color: var(--color-line);
    background: transparent;
    color: var(--color-text-quiet);
    cursor: not-allowed;
  }
</style>
