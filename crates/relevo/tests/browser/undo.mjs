// Undoes the removal of a virtual IP, after which another command has created the resource LATER.

import { apply, check, checkReadOnly, click, start, team } from "./browser.mjs";
import { inspect } from "./inspect.mjs";

const { language, say, administrator, writer, reader, leave } = await team(await start(), "nodo1.example.com");
const removal = say("resource vip removed", "se eliminó recurso vip");
const creation = say("resource LATER created", "se creó recurso LATER");

// A checkpoint contains the ACLs, so the write permission does not suffice.
for (const visit of [await reader(), await writer()]) {
  await checkReadOnly(visit, "/manage/checkpoints", "do=undo&checkpoint=1");
  await visit.page.getByText(removal).first().waitFor();
}

const { page, open } = await administrator();
await open("/manage/checkpoints");
const rows = await page.locator("tbody tr").allTextContents();
check(rows[0].includes(creation) && rows[1].includes(removal), `the latest commands are not the first rows: ${rows.join("\n")}`);
check(!rows.join().includes("target-role"), `a row shows a part of the removal: ${rows.join("\n")}`);
await inspect(page, `history-${language}`, language === "en");

await click(page.locator("tbody tr").nth(1).getByRole("link", { name: say("Undo", "Deshacer") }));
const effects = (await page.locator(".effects li").allTextContents()).join("\n");
const expected = say(
  [/^vip starts on nodo/m, /^Undoes .*vip removed/m],
  [/^vip se inicia en nodo/m, /^Deshace .*eliminó recurso vip/m],
);
for (const sentence of expected) check(sentence.test(effects), `${sentence} is missing: ${effects}`);
check(!/LATER (stops|se detiene)/.test(effects) && !effects.includes(creation), `the later command is reverted: ${effects}`);
await inspect(page, `undo-${language}`);
await apply(page);
await page.locator("tbody tr").first().getByText(say("Undo of an earlier command", "Se deshizo una orden anterior")).waitFor();
await inspect(page, `undone-${language}`);
await leave();
