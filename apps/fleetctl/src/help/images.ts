import type { CommandHelp } from "@keelson/cli";
import { GROUPS } from "./groups.ts";

/** Help texts of the commands for pushed images. */
export const IMAGE_HELP = {
  image: {
    summary: "upload images without a registry",
    group: GROUPS.services,
    description: `Manages the images that you have pushed into the cluster. A deploy uses a pushed image in place of
      a registry's image of the same name. You do not need these commands for a Compose service with build, because
      fleetctl deploy builds and pushes its image.`,
    examples: ["fleetctl image push shop:1.4"],
  },
  push: {
    summary: "upload an image into the cluster",
    description: `Uploads an image from Docker or Podman, or from an archive, and prints the name under which the
      machines pull it. Only the layers that the project does not have yet are sent. If you interrupt the command, it
      continues from there the next time.

      Every server keeps a copy, and the image is part of the cluster's backups. Running services do not change
      until you deploy them again.`,
    args: [
      "images of Docker or Podman, archives of docker save or podman save, OCI directories, or - for standard input",
    ],
    examples: ["fleetctl image push shop:1.4", "fleetctl image push -p shop --name worker:2 worker.tar"],
  },
  list: {
    summary: "list the pushed images",
    description: `Lists the pushed images, and how many servers have each of them. The cluster keeps the ten newest
      tags of each name.`,
    examples: ["fleetctl image ls"],
  },
  rm: {
    summary: "remove pushed images",
    description: `Removes the names of pushed images, so that deploys ask the registry again. The servers keep an
      image for as long as a revision of a service uses it.`,
    args: ["names of the images"],
    examples: ["fleetctl image rm shop:1.4"],
  },
} satisfies Record<string, CommandHelp>;
