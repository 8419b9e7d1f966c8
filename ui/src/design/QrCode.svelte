<!-- @component Button that shows the QR code of a link, for the camera of another device. -->
<script lang="ts">
  import QrIcon from "@lucide/svelte/icons/qr-code";

  import Button from "./Button.svelte";
  import Popover from "./Popover.svelte";
  import { qrCode } from "./qr";

  type Props = {
    link: string;
    /** Name of the link, as in "QR code of the invite link". */
    what: string;
    /** Device that scans the code, and the result. */
    hint: string;
  };
  const { link, what, hint }: Props = $props();

  const code = $derived(qrCode(link));
  /** Free modules around the code, which scanners require. */
  const MARGIN = 4;
</script>

{#if code}
  {@const size = code.size + 2 * MARGIN}
  <Popover label="QR code of {what}">
    {#snippet trigger({ open, opened })}
      <Button
        look="icon"
        small
        aria-label="Show a QR code of {what}"
        title="QR code"
        aria-haspopup="dialog"
        aria-expanded={opened}
        onclick={open}><QrIcon aria-hidden="true" /></Button
      >
    {/snippet}
    {#snippet body()}
      <svg
        viewBox="{-MARGIN} {-MARGIN} {size} {size}"
        role="img"
        aria-label="QR code of {what}"
        shape-rendering="crispEdges"
      >
        <path d={code.path} />
      </svg>
      <p>{hint}</p>
    {/snippet}
  </Popover>
{/if}

<style>
  /* Scanners expect dark modules on a light ground, in every theme. */
  svg {
    display: block;
    width: var(--size-card);
    max-width: 100%;
    margin: 0 auto;
    forced-color-adjust: none;
    background: var(--color-code-ground);
    fill: var(--color-code-module);
  }

  p {
    max-width: var(--size-card);
    margin: var(--space-3) auto 0;
    color: var(--color-text-soft);
    text-wrap: pretty;
  }
</style>
