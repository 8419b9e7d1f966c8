<!-- @component Button for the next thing to do in a step of the demo. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { hostOf } from "$lib/format/agent";
  import { type DemoAction, tour } from "$lib/state/demo.svelte";
  import { go } from "$lib/state/route.svelte";

  type Props = { action: DemoAction; look: "primary" | "plain" };
  const { action, look }: Props = $props();

  const openGuestBook = () => window.open(`http://${hostOf("guestbook")}/`, "_blank", "noopener");
</script>

{#if action.kind === "switch"}
  {const isBusy = $derived(tour.switching.includes(action.computer))}
  <Button
    small
    {look}
    reason={isBusy ? "In progress." : null}
    onclick={() => tour.switch(action.computer, action.on)}
  >
    {`Switch ${action.computer} ${action.on ? "on" : "off"}`}
  </Button>
{:else if action.kind === "vote"}
  <Button small {look} onclick={() => go({ page: "sessions", id: String(action.session) })}>
    Open the vote
  </Button>
{:else if action.kind === "bid"}
  <Button small {look} onclick={() => tour.bid(action)}>Bid {action.credits} credits</Button>
{:else}
  <Button small {look} onclick={openGuestBook}>Open the guest book</Button>
{/if}
