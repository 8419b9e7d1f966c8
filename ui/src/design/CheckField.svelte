<!-- @component Labelled check box of a form, with a hint. -->
<script lang="ts">
  type Props = { label: string; checked: boolean; hint: string };
  let { label, checked = $bindable(), hint }: Props = $props();
  const id = $props.id();
</script>

<div>
  <input {id} type="checkbox" bind:checked aria-describedby="{id}-hint" />
  <label for={id}>{label}</label>
  <p id="{id}-hint" class="quiet">{hint}</p>
</div>

<style>
  div {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    align-items: center;
    gap: 0 var(--space-2);
  }

  label {
    font-weight: var(--weight-medium);
  }

  p {
    grid-column: 2;
    font-size: var(--text-small);
    line-height: var(--line-tight);
    overflow-wrap: anywhere;
  }
</style>
