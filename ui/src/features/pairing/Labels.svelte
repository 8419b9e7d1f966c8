<!-- @component Labels of this computer, which agents can require for placement. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";

  type Props = {
    labels: Readonly<Record<string, string | undefined>>;
    onset: (labels: Record<string, string>) => Promise<boolean>;
  };
  const { labels, onset }: Props = $props();

  let typed = $state<string>();

  const known = $derived(
    Object.entries(labels)
      .map(([key, value]) => `${key}=${value}`)
      .join(", "),
  );
  const text = $derived(typed ?? known);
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
    if (typed === undefined || fault !== undefined) return;
    const chosen = pairs.map((pair): [string, string] => {
      const at = pair.indexOf("=");
      return [pair.slice(0, at), pair.slice(at + 1)];
    });
    if (await onset(Object.fromEntries(chosen))) typed = undefined;
  }
</script>

<form onsubmit={submit}>
  <Field label="Labels" hint="Agents can require labels, for example gpu=yes." {fault}>
    {#snippet children({ id, describedby, invalid })}
      <input
        {id}
        value={text}
        oninput={(event) => (typed = event.currentTarget.value)}
        placeholder="gpu=yes, room=lab"
        aria-describedby={describedby}
        aria-invalid={invalid}
        autocomplete="off"
        spellcheck="false"
      />
    {/snippet}
  </Field>
  <Button type="submit" reason={typed === undefined || typed === known ? "No changes." : fault}>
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
