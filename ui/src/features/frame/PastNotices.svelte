<!-- @component Notices since the panel was opened, newest first, with the code of each failure. -->
<script lang="ts">
  import { plainText } from "$design/ansi";
  import Modal from "$design/Modal.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { timeOfDay } from "$lib/format/time";
  import { NOTICE_LABELS, pastNotices } from "$lib/state/notices.svelte";

  type Props = { onclose: () => void };
  const { onclose }: Props = $props();
</script>

<Modal title="Recent notices" {onclose}>
  <ul>
    {#each pastNotices() as { id, at, tone, text, code } (id)}
      <li>
        <time class="number quiet">{timeOfDay(at)}</time>
        <StatusMark {tone} label={NOTICE_LABELS[tone]} bare />
        <span>
          {plainText(text)}{#if code}&nbsp;<code>{code}</code>{/if}
        </span>
      </li>
    {:else}
      <li class="quiet">Results of your actions are listed here until you close the panel.</li>
    {/each}
  </ul>
</Modal>

<style>
  ul {
    display: grid;
    gap: var(--space-2);
  }

  li {
    display: flex;
    align-items: baseline;
    gap: var(--space-2);
    overflow-wrap: anywhere;
  }
</style>
