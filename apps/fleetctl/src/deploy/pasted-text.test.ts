import { expect, it } from "vitest";
import { explainPastedText } from "./pasted-text.ts";

const ERROR = "compose.yaml:2: invalid YAML";
const explain = (text: string, message = ERROR) =>
  explainPastedText(message, async (path) => (path === "compose.yaml" ? text : undefined));

it.each([
  ["```yaml\nservices:\n```", "compose.yaml:1: this line is the fence"],
  ["services:\n  web:\n\u00a0\u00a0  image: web", "compose.yaml:3: this line has a no-break space"],
  ["name:\u00a0shop\nservices:", "compose.yaml:1: this line has a no-break space"],
  ["services:\n  web: {image: web\u00a0}", "compose.yaml:2: this line has a no-break space"],
])("names the cause of an error in %j", async (text, cause) => {
  expect(await explain(text)).toContain(`${ERROR}\n${cause}`);
});

it("blames neither the text of other lines nor other files", async () => {
  expect(await explain("# 10\u00a0km\nservices:\nx-note: 10\u00a0km\nx-text: |\n  ```")).toBe(ERROR);
  expect(await explain("```", "shop-web: failed")).toBe("shop-web: failed");
});
