<!-- @component QR code of a link; nothing if the link is too long for one. -->
<script lang="ts">
  import { qrCode } from "./qr";

  type Props = {
    link: string;
    /** Name of the link, as in "QR code of the invite link". */
    what: string;
  };
  const { link, what }: Props = $props();

  const code = $derived(qrCode(link));
  /** Free modules around the code, which scanners require. */
  const MARGIN = 4;
</script>

{#if code}
  {const size = $derived(code.size + 2 * MARGIN)}
  <svg
    viewBox="{-MARGIN} {-MARGIN} {size} {size}"
    role="img"
    aria-label="QR code of {what}"
    shape-rendering="crispEdges"
  >
    <path d={code.path} />
  </svg>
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
</style>
