import { PassThrough } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { askSecret } from "./input.ts";

it("treats Ctrl-C at the prompt as an interruption of the program", async () => {
  const [stdin, interrupt] = [new PassThrough(), new AbortController()];
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(process, "stdin", "get").mockReturnValue(stdin as never);
  const kill = vi.spyOn(process, "kill").mockImplementation(() => {
    interrupt.abort();
    return true;
  });
  const answer = askSecret({ err: () => {}, signal: interrupt.signal }, "Passphrase: ");
  stdin.write("sec\x03");
  await expect(answer).rejects.toThrow(/aborted/i);
  expect(kill.mock.calls).toEqual([[process.pid, "SIGINT"]]);
});
