<!-- @component Popover that adds to a counter or subtracts from it. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import Popover from "$design/Popover.svelte";

  type Props = { name: string; onadd: (by: number) => unknown };
  const { name, onadd }: Props = $props();

  let text = $state("1");
  const by = $derived(/^-?\d+$/.test(text.trim()) ? Number(text) : Number.NaN);
  const fault = $derived(Number.isSafeInteger(by) ? null : "Enter a whole number");
</script>

<Popover label="Add to {name}">
  {#snippet trigger({ open, opened })}
    <Button
      small
      aria-label="Add to {name}"
      aria-haspopup="dialog"
      aria-expanded={opened}
      onclick={open}
    >
      Add…
    </Button>
  {/snippet}
  {#snippet body({ close })}
    <form
      onsubmit={(event) => {
        event.preventDefault();
        if (fault !== null) return;
        close();
        onadd(by);
      }}
    >
      <Field label="Add" {fault} hint="Negative numbers subtract">
        {#snippet children({ id, describedby, invalid })}
          <input
            {id}
            aria-describedby={describedby}
            aria-invalid={invalid}
            bind:value={text}
            inputmode="numeric"
            autocomplete="off"
          />
        {/snippet}
      </Field>
      <div class="row">
        <Button onclick={close}>Cancel</Button>
        <Button type="submit" look="primary">Add to {name}</Button>
      </div>
    </form>
  {/snippet}
</Popover>

<style>
  form {
    display: grid;
    gap: var(--space-3);
  }

  .row {
    display: flex;
    justify-content: flex-end;
    gap: var(--space-2);
  }
</style>
