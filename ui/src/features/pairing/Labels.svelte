<!-- @component Labels of a computer, which agents can require for placement. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import { Place } from "$lib/state/place";

  type Props = {
    labels: Readonly<Record<string, string | undefined>>;
    onset: (labels: Record<string, string>) => Promise<boolean>;
  };
  const { labels, onset }: Props = $props();

  /** Text that the user typed; undefined while the field shows the saved labels. */
  let draft = $state<string>();

  const savedText = $derived(
    Object.entries(labels)
      .map(([key, value]) => `${key}=${value}`)
      .join(", "),
  );
  const text = $derived(draft ?? savedText);
  const pairs = $derived(
    text
      .split(",")
      .map((pair) => pair.trim())
      .filter((pair) => pair !== ""),
  );
  const fault = $derived(
    pairs.every((pair) => /^[^=\s]+=[^=]*$/.test(pair))
      ? undefined
      : "Use name=value, separated by commas.",
  );

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    if (draft === undefined || fault !== undefined) return;
    const entries = pairs.map((pair): [string, string] => {
      const separator = pair.indexOf("=");
      return [pair.slice(0, separator), pair.slice(separator + 1)];
    });

    const place = new Place(() => draft);
    const isSaved = await onset(Object.fromEntries(entries));
    if (isSaved && place.hasSameInput()) draft = undefined;
  }
</script>

<form onsubmit={submit}>
  <Field label="Labels" hint="Agents can require labels, for example gpu=yes." {fault}>
    {#snippet children({ id, describedby, invalid })}
      <input
        {id}
        value={text}
        oninput={(event) => (draft = event.currentTarget.value)}
        placeholder="gpu=yes, room=lab"
        aria-describedby={describedby}
        aria-invalid={invalid}
        autocomplete="off"
        spellcheck="false"
      />
    {/snippet}
  </Field>
  <Button type="submit" reason={draft === undefined || draft === savedText ? "No changes." : fault}>
    Save
  </Button>
</form>

<style>
  form {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    align-items: start;
    gap: var(--space-2);
  }

  form > :global(.button) {
    margin-top: calc(var(--line-body) + var(--space-1));
  }
</style>
