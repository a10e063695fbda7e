export { ClosedMachine, type ClosedMachineOptions } from "./closed-machine.ts";
