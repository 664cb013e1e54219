// Creates a two-node cluster with a virtual IP in front of a service, using only the web UI.

import { PASSWORD, act, check, start, visitor } from "./browser.mjs";
import { inspect, judge } from "./inspect.mjs";

const browser = await start();
const visit = await visitor(browser, "nodo1.example.com");
const { page } = visit;
const cluster = { name: "cluster1", nodes: "nodo1.example.com nodo2.example.com" };
// A wrong password is reported without a reload.
const refusal = await act(visit, "/manage", "setup", { ...cluster, password: "wrong" }).catch((error) => error.message);
check(await page.getByRole("alert").getByText(/password/).isVisible(), String(refusal));
await act(visit, "/manage", "setup", { ...cluster, password: PASSWORD });
await page.getByText("No resources are configured").waitFor();
await inspect(page, "new-cluster");
await act(visit, "/manage/fencing", "property", {}, "Disable fencing");
await act(visit, "/manage", "vip", { ip: "172.31.0.100/16", service: "nginx", check: "http://localhost/", gateway: "172.31.0.1", prefer: "nodo2.example.com" }, "Add a virtual IP");
await page.goto(`${visit.root}/manage`);
await page.getByText("Virtual IP 172.31.0.100 on nodo2").waitFor();
judge();
check(visit.faults.length === 0, visit.faults.join("\n"));
await browser.close();
