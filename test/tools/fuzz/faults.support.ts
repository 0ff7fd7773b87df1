/** Shared by faults.test.ts and faults.slow.test.ts. */

export interface ProcessResult {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}
