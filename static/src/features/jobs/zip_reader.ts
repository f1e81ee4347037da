// Reads individual files from a zip archive, to preview an upload. Validating the archive is left to the backend.
//
// A zip consists of the files, each after a local header, then the central directory, which has a central header for
// each file, and finally the end record, which locates the central directory. For the offsets of their fields, see
// section 4.3 of PKWARE's APPNOTE.TXT.

// The signature and fixed size of each kind of record.
const LOCAL_HEADER = { bytes: 30 };
const CENTRAL_HEADER = { signature: 0x02014b50, bytes: 46 };
const END_RECORD = { signature: 0x06054b50, bytes: 22 };

const LITTLE_ENDIAN = true;
const MAX_COMMENT_BYTES = 0xffff;
/** The compression method of an uncompressed entry. */
const STORED = 0;
/** A znode with children is stored as a directory. The znode's own data is in a file of this name in that directory. */
const DATA_FILE = "zknode.data";

interface ZipEntry {
  method: number;
  compressedBytes: number;
  uncompressedBytes: number;
  localHeaderOffset: number;
}

/**
 * Returns the data of the znode that is stored at `path` in the zip, or null if the zip has no such file or directory.
 *
 * Throws if the zip is malformed or uses the ZIP64 extensions.
 */
export async function findZippedZnode(zip: Blob, path: string): Promise<Uint8Array | null> {
  const entries = await readEntries(zip);
  const segments = path.split("/").filter(Boolean);
  const name = segments.join("/");
  const entry = entries.get(name) ?? entries.get([...segments, DATA_FILE].join("/"));
  if (entry) return readEntry(zip, entry);
  const isDirectory = name === "" || [...entries.keys()].some((other) => other.startsWith(`${name}/`));
  return isDirectory ? new Uint8Array() : null;
}

/** Every kind of record starts with "PK", and no export does. */
export async function isZip(file: Blob): Promise<boolean> {
  return (await file.slice(0, 2).text()) === "PK";
}

/** Returns the sorted paths of the files that become znodes of the same name, or none if the zip cannot be read. */
export async function listZippedFiles(zip: Blob): Promise<string[]> {
  const entries = await readEntries(zip).catch(() => new Map<string, ZipEntry>());
  const isZnodeName = (name: string) => name !== "" && name !== DATA_FILE && !name.startsWith(".");
  return [...entries.keys()].filter((path) => path.split("/").every(isZnodeName)).sort();
}

/** Maps each file name in the zip to its entry. */
async function readEntries(zip: Blob): Promise<Map<string, ZipEntry>> {
  const directory = await readCentralDirectory(zip);
  const entries = new Map<string, ZipEntry>();
  const decoder = new TextDecoder();
  let headerStart = 0;
  const readField16 = (offset: number) => directory.getUint16(headerStart + offset, LITTLE_ENDIAN);
  const readField32 = (offset: number) => directory.getUint32(headerStart + offset, LITTLE_ENDIAN);
  do {
    if (readField32(0) !== CENTRAL_HEADER.signature) throw new Error("Invalid central header.");
    // The file name, an extra field and a comment follow the header.
    const nameBytes = readField16(28);
    const extraFieldBytes = readField16(30);
    const commentBytes = readField16(32);
    const nameStart = headerStart + CENTRAL_HEADER.bytes;
    const name = decoder.decode(new Uint8Array(directory.buffer, nameStart, nameBytes));
    // Some tools prefix every name with "./", and Windows PowerShell separates directories with backslashes.
    entries.set(name.replaceAll("\\", "/").replace(/^\.\/(?=.)/, ""), {
      method: readField16(10),
      compressedBytes: readField32(20),
      uncompressedBytes: readField32(24),
      localHeaderOffset: readField32(42),
    });
    headerStart = nameStart + nameBytes + extraFieldBytes + commentBytes;
  } while (headerStart < directory.byteLength);
  return entries;
}

async function readCentralDirectory(zip: Blob): Promise<DataView<ArrayBuffer>> {
  const tail = await readView(zip, Math.max(0, zip.size - END_RECORD.bytes - MAX_COMMENT_BYTES), zip.size);
  // A comment can follow the end record, so search backward for its signature. If there is none, `getUint32` throws.
  let endRecordStart = tail.byteLength - END_RECORD.bytes;
  while (tail.getUint32(endRecordStart, LITTLE_ENDIAN) !== END_RECORD.signature) endRecordStart--;
  const directoryBytes = tail.getUint32(endRecordStart + 12, LITTLE_ENDIAN);
  const directoryOffset = tail.getUint32(endRecordStart + 16, LITTLE_ENDIAN);
  return readView(zip, directoryOffset, directoryBytes);
}

async function readEntry(zip: Blob, entry: ZipEntry): Promise<Uint8Array> {
  const { method, compressedBytes, uncompressedBytes, localHeaderOffset } = entry;
  const header = await readView(zip, localHeaderOffset, LOCAL_HEADER.bytes);
  const nameBytes = header.getUint16(26, LITTLE_ENDIAN);
  const extraFieldBytes = header.getUint16(28, LITTLE_ENDIAN);
  const contentStart = localHeaderOffset + LOCAL_HEADER.bytes + nameBytes + extraFieldBytes;
  const content = zip.slice(contentStart, contentStart + compressedBytes);
  if (method === STORED) return new Uint8Array(await content.slice(0, uncompressedBytes).arrayBuffer());
  return inflate(content, uncompressedBytes);
}

/** Decompresses only the declared size, because the backend has checked only that much. This defuses a zip bomb. */
async function inflate(content: Blob, declaredBytes: number): Promise<Uint8Array> {
  const data = new Uint8Array(declaredBytes);
  const reader = content.stream().pipeThrough(new DecompressionStream("deflate-raw")).getReader();
  let filledBytes = 0;
  while (filledBytes < declaredBytes) {
    const { value: chunk } = await reader.read();
    if (!chunk) throw new Error("Truncated entry.");
    data.set(chunk.subarray(0, declaredBytes - filledBytes), filledBytes);
    filledBytes += chunk.length;
  }
  void reader.cancel().catch(() => {});
  return data;
}

async function readView(zip: Blob, start: number, bytes: number): Promise<DataView<ArrayBuffer>> {
  return new DataView(await zip.slice(start, start + bytes).arrayBuffer());
}
