// Time under the pointer, which all charts of a page mark together.

export const cursor = $state<{ time: number | null }>({ time: null });
