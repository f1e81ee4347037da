// The limits for zip downloads and uploads. They must match dashboard/jobs/zip_format.py, which enforces them.
export const MAX_ZIP_ZNODES = 50_000;
export const MAX_ZIP_EXPANDED_BYTES = 100_000_000;

/**
 * The name of a file in a downloaded zip that lists the omitted znodes. When the zip is uploaded again, those znodes
 * are not deleted for being absent.
 */
export const OMITTED_FILE = ".zooscope-omitted.txt";
