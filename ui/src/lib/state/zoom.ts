// How closely the map is looked at.

/** Width and height of the whole map in those of its frame. */
const ZOOMS = [1, 2, 4] as const;

export type Zoom = (typeof ZOOMS)[number];

/** What an address says; the whole map if it says nothing that is known. */
export function zoomOf(param: string | undefined): Zoom {
  return ZOOMS.find((zoom) => String(zoom) === param) ?? ZOOMS[0];
}

/** The zoom beside `zoom`, farther or nearer; itself where there is none. */
export function steppedZoom(zoom: Zoom, step: 1 | -1): Zoom {
  return ZOOMS[ZOOMS.indexOf(zoom) - step] ?? zoom;
}
