<!--
  @component
  Confirmation of an irreversible action. Lists the effects, and requires the user to type a name or
  hold the button.
-->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Button from "./Button.svelte";
  import Modal from "./Modal.svelte";

  type Props = {
    action: string;
    name: string;
    effects: string[];
    /** Offer of another way, below the effects. Gets the function that closes the dialog. */
    alternative?: Snippet<[() => void]> | undefined;
    onconfirm: () => unknown;
    onclose: () => void;
  };
  const { action, name, effects, alternative, onconfirm, onclose }: Props = $props();

  let typedName = $state("");
  let holding = $state(false);
  let timer: ReturnType<typeof setTimeout> | undefined;

  /** Equals the token --motion-hold, the duration of the button's fill animation. */
  const HOLD_MS = 1_200;

  // Cancels the hold when the dialog closes.
  $effect(() => release);

  function finish() {
    release();
    onclose();
    onconfirm();
  }

  function hold() {
    if (timer !== undefined) return;
    holding = true;
    timer = setTimeout(finish, HOLD_MS);
  }

  function release() {
    clearTimeout(timer);
    timer = undefined;
    holding = false;
  }
</script>

<Modal title="{action}?" {onclose}>
  <ul>
    {#each effects as effect (effect)}
      <li>{effect}</li>
    {/each}
  </ul>
  {#if alternative}<p>{@render alternative(onclose)}</p>{/if}
  <label>
    <span>Type <strong>{name}</strong> to confirm, or hold the button.</span>
    <input
      bind:value={typedName}
      onkeydown={(event) => {
        if (event.key === "Enter" && typedName.trim() === name) finish();
      }}
      autocomplete="off"
      spellcheck="false"
    />
  </label>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <span class={["hold", { holding }]}>
      <Button
        look="danger"
        onclick={() => {
          if (typedName.trim() === name) finish();
        }}
        onpointerdown={hold}
        onpointerup={release}
        onpointerleave={release}
      >
        {action}
      </Button>
    </span>
  {/snippet}
</Modal>

<style>
  ul {
    display: grid;
    gap: var(--space-1);
    margin-bottom: var(--space-4);
    padding-left: var(--space-4);
    list-style: disc;
  }

  p {
    margin-bottom: var(--space-4);
  }

  label {
    display: grid;
    gap: var(--space-2);
  }

  input {
    height: var(--size-control);
    padding: 0 var(--space-2);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
  }

  .hold {
    position: relative;
    display: inline-flex;
    overflow: hidden;
    border-radius: var(--radius-control);
  }

  .hold::after {
    content: "";
    position: absolute;
    inset: 0;
    background: var(--color-danger);
    opacity: 0.28;
    transform: scaleX(0);
    transform-origin: left;
    pointer-events: none;
  }

  .holding::after {
    transform: scaleX(1);
    transition: transform var(--motion-hold) linear;
  }
</style>
