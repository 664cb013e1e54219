// The overview of a working pair without fencing, whose corosync.conf has wait_for_all: 0.

import { check, start, team } from "./browser.mjs";
import { inspect } from "./inspect.mjs";

const { language, say, administrator, leave } = await team(await start(), "nodo1.example.com");
const { page } = await administrator();

await page.locator("header").getByText(say("Healthy", "Sano")).waitFor();
const risk = page.locator("#risks .notice.warn").filter({ hasText: "wait_for_all" });
await risk.getByText(say("Risk:", "Riesgo:")).first().waitFor();
check((await risk.getByRole("link").count()) === 1, await risk.innerText());
check((await page.locator(".notice.bad, .problem").count()) === 0, await page.locator("main").innerText());
await inspect(page, `overview-risks-${language}`, language === "en");
await leave();
