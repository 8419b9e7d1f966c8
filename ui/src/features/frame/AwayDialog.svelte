<!-- @component Confirms a change of an agent while this computer is away from its home network. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";

  type Props = { agent: string; onanswer: (confirmed: boolean) => void };
  const { agent, onanswer }: Props = $props();
</script>

<Modal title="Change {agent} while you're away?" onclose={() => onanswer(false)}>
  <p>
    This computer is away and cannot see {agent}, which may run at home. The change takes effect
    there when this computer is back.
  </p>
  {#snippet footer()}
    <Button onclick={() => onanswer(false)}>Cancel</Button>
    <Button look="primary" onclick={() => onanswer(true)}>Change anyway</Button>
  {/snippet}
</Modal>
