import { describeCommand } from "@keelson/cli";
import type { Command } from "commander";
import type { Add } from "./commands.ts";
import { prints, text } from "./flags.ts";
import { IMAGE_HELP } from "./help/images.ts";

const PROJECT = [
  "-p, --project-name <name>",
  "project that the image belongs to (default: all projects can use it)",
] as const;
// Loaded only when it is needed, because most commands read no images.
const load = () => import("./commands/images.ts");

/** Adds `fleetctl image` and its subcommands. */
export function addImageCommands(add: Add, program: Command): void {
  const parent = describeCommand(program.command("image"), IMAGE_HELP.image);
  add(
    "push <images...>",
    IMAGE_HELP.push,
    async (c, a, f) =>
      await (await load()).pushImages(c, a, { project: text(f["projectName"]), name: text(f["name"]) }),
    parent,
  )
    .option(...PROJECT)
    .option("--name <name>", "name by which your files refer to the image (default: the name that it has)");
  prints(
    add("list", IMAGE_HELP.list, async (c, _, f) => await (await load()).listImages(c, f["output"] === "json"), parent),
  ).alias("ls");
  add(
    "rm <images...>",
    IMAGE_HELP.rm,
    async (c, a, f) => await (await load()).removeImages(c, a, text(f["projectName"])),
    parent,
  ).option(...PROJECT);
}
