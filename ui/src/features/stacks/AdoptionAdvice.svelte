<!-- @component Advice that holds for every adoption, after a sentence on what happens. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  type Props = { children: Snippet };
  const { children }: Props = $props();
</script>

<section aria-label="Adoption">
  <p>
    {@render children()} Your folders and volumes stay where they are, whatever you choose below. You
    can release a stack to Compose later.
  </p>
  <p>
    After a reboot, an adopted stack starts only when Covey does, so make sure that Covey starts
    with your computer. Make later changes in Covey, because <code>docker compose up</code> can take
    the stack down. In backup scripts, use <code>covey restart</code> instead of
    <code>docker compose start</code>, which can leave a service stopped. Also use
    <code>covey exec</code>
    instead of <code>docker exec</code>, which fails during a snapshot.
  </p>
</section>

<style>
  section {
    display: grid;
    gap: var(--space-2);
    margin: var(--space-2) 0;
  }
</style>
