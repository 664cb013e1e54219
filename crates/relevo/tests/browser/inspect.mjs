// Looks at a page as it is now through the eyes of all: axe-core speaks for those who hear it or see little, by day and by night, and
// nothing may be wider than a phone, a desk or a wall.

import { mkdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";

const SHOTS = process.env.SHOTS;
// Width and scheme. There are many states: each is seen in one of these ways, the next one in the next, or all of them in all.
const WAYS = [[390, "light"], [1280, "dark"], [1920, "light"], [390, "dark"], [1280, "light"], [1920, "dark"]];
const IN_ALL_WAYS = process.env.LOOK === "all";
const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const wrong = [];
const seen = new Set();

// Each state once: the same form comes in many tests.
export async function inspect(page, name, inAllWays = IN_ALL_WAYS) {
  if (seen.has(name)) return;
  seen.add(name);
  const before = page.viewportSize();
  const own = WAYS[seen.size % WAYS.length];
  for (const way of inAllWays ? WAYS : [own]) {
    const [width, colorScheme] = way;
    // The view below a form is a state of its own: here one look at it is enough.
    const part = way === own ? "document" : 'document.querySelector("section#panel") ?? document';
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: before.height });
    // The policy of the page keeps strangers' scripts out; this one comes by way of the browser's own tools.
    if (!(await page.evaluate("'axe' in window"))) await page.evaluate(`{ ${axe} }; null`);
    const found = await page.evaluate(`axe.run(${part}, { resultTypes: ["violations"] })`);
    const where = `${name} ${width} ${colorScheme}`;
    for (const one of found.violations) {
      wrong.push(`${where}: ${one.id}: ${one.nodes.map((node) => node.html).slice(0, 3).join(" ")}`);
    }
    const excess = await page.evaluate("document.documentElement.scrollWidth - document.documentElement.clientWidth");
    if (excess > 0) wrong.push(`${where} is ${excess} pixels too wide`);
    if (SHOTS) {
      mkdirSync(SHOTS, { recursive: true });
      await page.screenshot({ path: `${SHOTS}/${name}-${width}-${colorScheme}.png`, fullPage: true });
    }
  }
  await page.emulateMedia({ colorScheme: null });
  await page.setViewportSize(before);
}

// To be called in the end: one run tells of all that was found.
export function judge() {
  if (wrong.length > 0) throw new Error(wrong.join("\n"));
}
