<!-- @component Contribution to a conversation: the speaker, a verdict, and the content. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import { seatColour } from "./seats";
  import type { Tone } from "./tone";

  type Props = {
    speaker: string;
    /** Position of the speaker, which selects the colour. */
    seat: number;
    /** Remark beside the name, such as the computer. */
    origin?: string | undefined;
    verdict?: { label: string; tone: Tone } | undefined;
    time?: string | undefined;
    children?: Snippet;
  };
  const { speaker, seat, origin, verdict, time, children }: Props = $props();

  /** First letter of the name, with that of the last word or the number of a copy. */
  const initials = $derived(
    (speaker.charAt(0) + (/\D[.-](\w)[a-z]*$/u.exec(speaker)?.[1] ?? "")).toUpperCase(),
  );
</script>

<article aria-label={speaker}>
  <span class="avatar" style:--local-seat={seatColour(seat)} aria-hidden="true">{initials}</span>
  <div class="bubble">
    <header>
      <strong>{speaker}</strong>
      <span class="quiet origin">{origin}</span>
      {#if verdict}<span class="verdict" data-tone={verdict.tone}>{verdict.label}</span>{/if}
      {#if time}<span class="quiet number time">{time}</span>{/if}
    </header>
    {@render children?.()}
  </div>
</article>

<style>
  article {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    align-items: start;
    gap: var(--space-3);
  }

  .avatar {
    display: grid;
    place-items: center;
    width: var(--space-8);
    height: var(--space-8);
    margin-top: var(--space-1);
    border-radius: var(--radius-card);
    background: color-mix(in srgb, var(--local-seat) 20%, var(--color-surface));
    color: color-mix(in srgb, var(--local-seat) 50%, var(--color-text));
    font-weight: var(--weight-strong);
  }

  .bubble {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-1);
    padding: var(--space-3) var(--space-4);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
    background: var(--color-surface);
  }

  header {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: var(--space-1) var(--space-2);
    overflow-wrap: anywhere;
  }

  strong {
    font-weight: var(--weight-strong);
  }

  .origin {
    flex: 1 0 auto;
  }

  .origin,
  .time,
  .verdict {
    font-size: var(--text-small);
  }

  .verdict {
    --local-tone: var(--color-status-idle);

    padding: 0 var(--space-2);
    border-radius: var(--radius-round);
    background: color-mix(in srgb, var(--local-tone) 16%, var(--color-surface));
    color: color-mix(in srgb, var(--local-tone) 50%, var(--color-text));
    font-weight: var(--weight-strong);
  }

  .verdict[data-tone="ok"] {
    --local-tone: var(--color-status-ok);
  }

  .verdict[data-tone="active"] {
    --local-tone: var(--color-status-active);
  }

  .verdict[data-tone="warn"] {
    --local-tone: var(--color-status-warn);
  }

  .verdict[data-tone="bad"] {
    --local-tone: var(--color-status-bad);
  }

  .verdict[data-tone="moving"] {
    --local-tone: var(--color-status-moving);
  }
</style>
