<!-- @component Form that gives an action another shortcut. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import { ACTIONS, keyedActions } from "$lib/state/actions";
  import { appearance, setAppearance } from "$lib/state/appearance.svelte";
  import { conflicts, formatKeyPress } from "$lib/state/keys";

  /** Keys that cannot form a shortcut by themselves. */
  const MODIFIERS = ["Shift", "Control", "Alt", "Meta", "AltGraph"];

  let id = $state(ACTIONS[0]?.id ?? "");
  let keys = $state("");

  const conflictingAction = $derived(
    keys === ""
      ? undefined
      : keyedActions().find(
          (action) => action.id !== id && conflicts([{ id, keys }, action]).length > 0,
        ),
  );
  const hasCustomKeys = $derived(Object.keys(appearance().keys).length > 0);

  function onkeydown(event: KeyboardEvent) {
    if (event.key === "Tab" || MODIFIERS.includes(event.key)) return;
    event.preventDefault();
    const press = formatKeyPress(event);
    if (press === "backspace") keys = "";
    // A sequence has two keys, separated by a space.
    else if (press !== " ") keys = keys === "" || keys.includes(" ") ? press : `${keys} ${press}`;
  }

  function save(event: SubmitEvent) {
    event.preventDefault();
    if (conflictingAction !== undefined || keys === "") return;
    setAppearance({ keys: { ...appearance().keys, [id]: keys } });
    keys = "";
  }
</script>

<details>
  <summary>Change a shortcut</summary>
  <form onsubmit={save}>
    <Field label="Action">
      {#snippet children({ id: field })}
        <select id={field} bind:value={id}>
          {#each ACTIONS as action (action.id)}
            <option value={action.id}>{action.title}</option>
          {/each}
        </select>
      {/snippet}
    </Field>
    <Field
      label="Shortcut"
      hint="Press one key, two in a row, or a key with Ctrl or ⌘."
      fault={conflictingAction && `Used by “${conflictingAction.title}”.`}
    >
      {#snippet children({ id, describedby, invalid })}
        <input
          {id}
          value={keys}
          {onkeydown}
          aria-describedby={describedby}
          aria-invalid={invalid}
          autocomplete="off"
        />
      {/snippet}
    </Field>
    <div>
      <Button
        type="submit"
        look="primary"
        reason={keys === "" || conflictingAction
          ? "Press keys that aren't used by another action."
          : null}>Save</Button
      >
      {#if hasCustomKeys}<Button onclick={() => setAppearance({ keys: {} })}>Reset all</Button>{/if}
    </div>
  </form>
</details>

<style>
  summary {
    cursor: pointer;
  }

  form {
    display: grid;
    gap: var(--space-3);
    padding-top: var(--space-3);
  }
</style>
