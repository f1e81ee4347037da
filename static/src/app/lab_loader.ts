/** The code of the demo lab and the classroom, or null until `loadLab` has finished. It is not loaded in production. */
export let lab: typeof import("./lab") | null = null;

export async function loadLab(): Promise<typeof import("./lab")> {
  lab = await import("./lab");
  return lab;
}
