/** Long tests run only in `npm run test:deep`. */

export const isDeep = process.env["QUORATE_DEEP"] !== undefined;

/** For a test's `skip`. */
export const whenDeep: string | false = isDeep ? false : "only in npm run test:deep";
