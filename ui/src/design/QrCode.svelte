<!-- @component Button that shows the QR code of a link, for the camera of another device. -->
<script lang="ts">
  import QrIcon from "@lucide/svelte/icons/qr-code";

  import Button from "./Button.svelte";
  import Popover from "./Popover.svelte";
  import { qrCode } from "./qr";
  import QrImage from "./QrImage.svelte";

  type Props = {
    link: string;
    /** Name of the link, as in "QR code of the invite link". */
    what: string;
    /** Device that scans the code, and the result. */
    hint: string;
  };
  const { link, what, hint }: Props = $props();

  const code = $derived(qrCode(link));
</script>

{#if code}
  <Popover label="QR code of {what}">
    {#snippet trigger({ open, opened })}
      <Button
        look="icon"
        small
        aria-label="Show a QR code of {what}"
        title="QR code"
        aria-haspopup="dialog"
        aria-expanded={opened}
        onclick={open}
      >
        <QrIcon aria-hidden="true" />
      </Button>
    {/snippet}
    {#snippet body()}
      <QrImage {link} {what} />
      <p>{hint}</p>
    {/snippet}
  </Popover>
{/if}

<style>
  p {
    max-width: var(--size-card);
    margin: var(--space-3) auto 0;
    color: var(--color-text-soft);
    text-wrap: pretty;
  }
</style>
