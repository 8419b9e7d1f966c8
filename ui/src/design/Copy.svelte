<!-- @component Button that copies a text to the clipboard. -->
<script lang="ts">
  import Check from "@lucide/svelte/icons/check";
  import CopyIcon from "@lucide/svelte/icons/copy";

  import Button from "./Button.svelte";

  /** `what` names the text, as in "Copy the address". Without `label`, only an icon is shown. */
  type Props = { text: string; what: string; label?: string };
  const { text, what, label }: Props = $props();

  let copied = $state(false);

  async function copy() {
    try {
      await navigator.clipboard.writeText(text);
    } catch {
      if (!copyBySelection(text)) return;
    }
    copied = true;
    setTimeout(() => (copied = false), 1_500);
  }

  /** Fallback for web views without the clipboard API. */
  function copyBySelection(text: string): boolean {
    const area = document.createElement("textarea");
    area.value = text;
    // Nothing outside an open dialog can be selected.
    (document.querySelector("dialog:modal") ?? document.body).append(area);
    area.select();
    // eslint-disable-next-line @typescript-eslint/no-deprecated -- there is no other without a clipboard
    const isCopied = document.execCommand("copy");
    area.remove();
    return isCopied;
  }
</script>

<Button
  look={label ? "plain" : "icon"}
  small
  aria-label={copied ? `Copied ${what}` : `Copy ${what}`}
  title="Copy {what}"
  onclick={copy}
>
  {#if copied}<Check />{:else}<CopyIcon />{/if}
  {#if label}{copied ? "Copied" : label}{/if}
</Button>
