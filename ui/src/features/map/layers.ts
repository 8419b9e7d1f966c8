// Static layers of the map: links below the animation, nodes above. Both are drawn when data
// changes, and copied for each frame.

import { drawLinks, drawNodes } from "./draw";
import type { Colors } from "./colors";
import type { Scene } from "./scene";

/** Visible part of the map in CSS pixels, with the device pixel ratio. */
export type Viewport = { left: number; top: number; width: number; height: number; ratio: number };

const LAYERS = { links: drawLinks, nodes: drawNodes } as const;

export class Layers {
  readonly #canvases = {
    links: document.createElement("canvas"),
    nodes: document.createElement("canvas"),
  };
  #viewport: Viewport = { left: 0, top: 0, width: 0, height: 0, ratio: 1 };

  /** Draws `viewport` of a scene, which `target` will show. */
  draw(target: HTMLCanvasElement, scene: Scene, colors: Colors, viewport: Viewport): void {
    this.#viewport = viewport;
    const width = Math.round(viewport.width * viewport.ratio);
    const height = Math.round(viewport.height * viewport.ratio);
    for (const canvas of [this.#canvases.links, this.#canvases.nodes, target]) {
      // Resizing clears a canvas, which would flicker.
      if (canvas.width !== width || canvas.height !== height)
        Object.assign(canvas, { width, height });
    }
    for (const layer of ["links", "nodes"] as const) {
      const context = this.#canvases[layer].getContext("2d");
      if (context === null) return;
      context.setTransform(1, 0, 0, 1, 0, 0);
      context.clearRect(0, 0, width, height);
      this.#useSceneCoordinates(context);
      LAYERS[layer](context, scene, colors);
    }
  }

  /** Copies a layer, and leaves `context` in the coordinates of the scene. */
  copy(layer: keyof typeof LAYERS, context: CanvasRenderingContext2D): void {
    context.setTransform(1, 0, 0, 1, 0, 0);
    context.drawImage(this.#canvases[layer], 0, 0);
    this.#useSceneCoordinates(context);
  }

  #useSceneCoordinates(context: CanvasRenderingContext2D): void {
    const { left, top, ratio } = this.#viewport;
    context.setTransform(ratio, 0, 0, ratio, -left * ratio, -top * ratio);
  }
}
