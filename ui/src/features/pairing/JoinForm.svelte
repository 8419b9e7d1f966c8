<!-- @component Form to join a cluster that was not discovered: by invite link or by address. -->
<script lang="ts">
  import { onDestroy } from "svelte";

  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import Modal from "$design/Modal.svelte";
  import { inviteAddresses } from "$lib/format/joining";
  import { Place } from "$lib/state/place";
  import { route } from "$lib/state/route.svelte";

  type Props = {
    onlink: (link: string) => Promise<boolean>;
    onaddress: (address: string) => Promise<boolean>;
  };
  const { onlink, onaddress }: Props = $props();

  /**
   * Invite link from the address of the page. Any website can open such an address, so the link
   * only fills the field, and joining needs a confirmation, also after an edit.
   */
  const openedLink = $derived((route().query["link"] ?? "").trim());
  let text = $derived(openedLink);
  let busy = $state(false);
  /** True while the dialog asks the user to confirm the link. */
  let isConfirming = $state(false);

  const input = $derived(text.trim());
  /** `true` for an invite link; any other text is an address. */
  const isLink = $derived(/^covey:/i.test(input));
  const target = $derived(inviteAddresses(input).join(" or ") || "an unknown address");

  async function readInviteFile(event: Event & { currentTarget: HTMLInputElement }) {
    const file = event.currentTarget.files?.item(0);
    if (file) text = (await file.text()).trim();
  }

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    if (input === "" || busy) return;
    if (isLink && openedLink !== "") isConfirming = true;
    else await connect();
  }

  // The form gives way to the pairing code, which may arrive before the reply.
  let isMounted = true;
  onDestroy(() => {
    isMounted = false;
  });

  async function connect() {
    isConfirming = false;

    const place = new Place(() => text);
    busy = true;
    const succeeded = await (isLink ? onlink(input) : onaddress(input));
    busy = false;
    if (succeeded && isMounted && place.hasSameInput()) text = "";
  }
</script>

<form onsubmit={submit}>
  <Field
    label="Invite link or address"
    hint={isLink
      ? `Joins the cluster of the computer at ${target}.`
      : "An invite (covey:…), or an address such as 192.168.1.7."}
  >
    {#snippet children({ id, describedby })}
      <input
        {id}
        bind:value={text}
        aria-describedby={describedby}
        autocomplete="off"
        spellcheck="false"
      />
    {/snippet}
  </Field>
  <Button type="submit" reason={input === "" ? "Paste a link or an address first." : null}>
    {busy ? "Connecting…" : isLink ? "Join" : "Connect"}
  </Button>
  <label>
    Open an invite file
    <input type="file" accept=".txt,text/plain" class="unseen" onchange={readInviteFile} />
  </label>
</form>

{#if isConfirming}
  <Modal title="Join the cluster at {target}?" onclose={() => (isConfirming = false)}>
    <p>
      A website or another program opened this invite. Members of that cluster can run programs on
      this computer. Join only if you know whose computer has this address.
    </p>
    {#snippet footer()}
      <Button onclick={() => (isConfirming = false)}>Cancel</Button>
      <Button look="primary" onclick={connect}>Join</Button>
    {/snippet}
  </Modal>
{/if}

<style>
  form {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    align-items: start;
    gap: var(--space-2);
  }

  label {
    position: relative;
    width: fit-content;
    color: var(--color-link);
    font-size: var(--text-small);
    cursor: pointer;
  }

  label:hover {
    text-decoration: underline;
  }

  label:has(:focus-visible) {
    outline: var(--border-focus) solid var(--color-focus);
    outline-offset: var(--space-half);
  }

  form > :global(.button) {
    margin-top: calc(var(--line-body) + var(--space-1));
  }
</style>
