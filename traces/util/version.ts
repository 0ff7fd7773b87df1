import manifest from "../../package.json" with { type: "json" };

/** The release of quorate, such as "1.2.3". Every output takes it from here. */
export const quorateVersion: string = manifest.version;
