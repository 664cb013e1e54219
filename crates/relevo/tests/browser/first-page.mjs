// Creates a pair with a virtual IP in the form of the first page. One host is given by its address.

import { PASSWORD, check, complete, start, visitor } from "./browser.mjs";
import { inspect, judge } from "./inspect.mjs";

const browser = await start();
const visit = await visitor(browser, "nodo1.example.com");
const { page } = visit;
await visit.open("/manage");
await inspect(page, "first-page");

const form = page.locator("form#vip-setup");
const fields = { ip: "172.31.0.100", hosts: "nodo1.example.com 172.31.0.12", password: "wrong" };
for (const [name, value] of Object.entries(fields)) await form.locator(`[name=${name}]`).fill(value);
await form.getByRole("button").click();

// The other fields keep their values after a wrong password.
await page.getByRole("alert").getByText(/password/).waitFor();
await complete(page, "vip-setup", { password: PASSWORD });
judge();
check(visit.faults.length === 0, visit.faults.join("\n"));
await browser.close();
