/**
 * Decodes the bytes of an input file. Some tools, such as Windows PowerShell, save UTF-16, so UTF-8 is
 * only the default.
 */

import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";

/**
 * Returns a decoder for the encoding that a file's byte order mark names, or else for UTF-8.
 *
 * @param head - The first bytes of the file.
 * @param keepsMark - Whether the mark stays in the text.
 */
export const createDecoder = (head: Uint8Array, keepsMark = false) =>
  new TextDecoder(getBOMEncoding(head) ?? "utf-8", { ignoreBOM: keepsMark });
