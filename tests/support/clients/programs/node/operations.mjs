// How such a program is called: see ../operations.py.

import { readFileSync } from "node:fs";

export const TOPIC = "orders";
export const CONFIG = { name: "retention.ms", value: "60000" };
export const brokers = process.argv[2].split(",");

const { CA_FILE, SASL_USER, SASL_PASSWORD } = process.env;
export const tls = CA_FILE && { ca: readFileSync(CA_FILE, "utf8") };
export const login = SASL_USER && { username: SASL_USER, password: SASL_PASSWORD };

export async function run(operations) {
  let allDone = true;
  for (const name of process.argv.slice(3)) {
    let outcome = "lacks";
    if (operations[name]) {
      try {
        await operations[name]();
        outcome = "done";
      } catch (error) {
        outcome = `failed ${error}`.replaceAll("\n", " ");
      }
    }
    console.log(outcome);
    allDone &&= outcome === "done";
  }
  process.exit(allDone ? 0 : 1);
}
