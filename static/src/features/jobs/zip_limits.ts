// The limits for zip downloads and uploads. They must match dashboard/jobs/zip_format.py, which enforces them.
export const MAX_ZIP_ZNODES = 50_000;
export const MAX_ZIP_EXPANDED_BYTES = 100_000_000;

/** The file in a zip that lists the znodes omitted from the download, so that an upload does not delete them. */
export const OMITTED_FILE = ".zooscope-omitted.txt";
