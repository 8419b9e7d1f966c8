// Zoom levels of the map.

/** Size of the map as a multiple of its frame. */
const ZOOMS = [1, 2, 4] as const;

export type Zoom = (typeof ZOOMS)[number];

/** Parses the query parameter. Defaults to the whole map. */
export function zoomOf(param: string | undefined): Zoom {
  return ZOOMS.find((zoom) => String(zoom) === param) ?? ZOOMS[0];
}

/** Returns the next zoom level, or the same level at the limit. */
export function adjacentZoom(zoom: Zoom, step: 1 | -1): Zoom {
  return ZOOMS[ZOOMS.indexOf(zoom) - step] ?? zoom;
}
