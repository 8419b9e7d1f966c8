<!-- @component Logo: a flock of three birds, each of which could lead. -->
<script lang="ts">
  // The logo has no props.
</script>

<svg viewBox="0 0 512 512" aria-hidden="true">
  <defs>
    <path
      id="covey-bird"
      d="M0-72C13-52 20-36 28-28C58-14 94 12 102 46C103 54 96 58 89 54C68 36 44 26 22 26L14 66Q0 76-14 66L-22 26C-44 26-68 36-89 54C-96 58-103 54-102 46C-94 12-58-14-28-28C-20-36-13-52 0-72Z"
    />
  </defs>
  <rect width="512" height="512" rx="112" />
  <use class="front" href="#covey-bird" transform="translate(256 160) scale(1.4)" />
  <use href="#covey-bird" transform="translate(134 358) scale(1.04)" />
  <use href="#covey-bird" transform="translate(378 358) scale(1.04)" />
</svg>

<style>
  svg {
    flex: none;
    width: var(--size-mark);
    height: var(--size-mark);
  }

  rect {
    fill: var(--color-mark-tile);
  }

  use {
    fill: var(--color-mark-bird);
  }

  .front {
    fill: var(--color-mark-front);
  }
</style>
