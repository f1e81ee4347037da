// Reads individual files from a zip archive, to preview an upload. The backend has already validated the archive.

// The signature and fixed size of each kind of zip record. For these and for the field offsets used below, see section
// 4.3 of PKWARE's APPNOTE.TXT. All numbers are little-endian, which the `true` argument of `DataView` methods selects.
export const LOCAL_HEADER = { signature: 0x04034b50, bytes: 30 };
export const CENTRAL_HEADER = { signature: 0x02014b50, bytes: 46 };
export const END_RECORD = { signature: 0x06054b50, bytes: 22 };

const MAX_COMMENT_BYTES = 0xffff;
/** The compression method of an uncompressed entry. */
const STORED = 0;
/** A znode with children is stored as a directory. The znode's own data is in a file of this name in that directory. */
const DATA_FILE = "zknode.data";

interface ZipEntry {
  method: number;
  compressedBytes: number;
  /** The uncompressed size. */
  bytes: number;
  /** The position of the entry's local header in the zip. */
  offset: number;
}

/**
 * Returns the data of the znode that is stored at `path` in the zip, or null if the zip has no such file or directory.
 *
 * Throws if the zip is malformed or uses the ZIP64 extensions.
 */
export async function findZippedZnode(zip: Blob, path: string): Promise<Uint8Array | null> {
  const entries = await readIndex(zip);
  const segments = path.split("/").filter(Boolean);
  const name = segments.join("/");
  const entry = entries.get(name) ?? entries.get([...segments, DATA_FILE].join("/"));
  if (entry) return readEntry(zip, entry);
  const isDirectory = name === "" || [...entries.keys()].some((other) => other.startsWith(`${name}/`));
  return isDirectory ? new Uint8Array() : null;
}

/** Reads the zip's central directory, and maps each file name to its entry. */
async function readIndex(zip: Blob): Promise<Map<string, ZipEntry>> {
  const tail = await readView(zip, Math.max(0, zip.size - END_RECORD.bytes - MAX_COMMENT_BYTES), zip.size);
  let end = tail.byteLength - END_RECORD.bytes;
  // A comment can follow the end record, so search backward for its signature.
  while (tail.getUint32(end, true) !== END_RECORD.signature) end--;
  const indexOffset = tail.getUint32(end + 16, true);
  const indexBytes = tail.getUint32(end + 12, true);
  const index = await readView(zip, indexOffset, indexBytes);
  const entries = new Map<string, ZipEntry>();
  const decoder = new TextDecoder();
  let position = 0;
  do {
    if (index.getUint32(position, true) !== CENTRAL_HEADER.signature) throw new Error("Invalid central header.");
    const nameBytes = index.getUint16(position + 28, true);
    const name = decoder.decode(new Uint8Array(index.buffer, position + CENTRAL_HEADER.bytes, nameBytes));
    // Some tools prefix every name with "./".
    entries.set(name.replace(/^\.\/(?=.)/, ""), {
      method: index.getUint16(position + 10, true),
      compressedBytes: index.getUint32(position + 20, true),
      bytes: index.getUint32(position + 24, true),
      offset: index.getUint32(position + 42, true),
    });
    const extraAndCommentBytes = index.getUint16(position + 30, true) + index.getUint16(position + 32, true);
    position += CENTRAL_HEADER.bytes + nameBytes + extraAndCommentBytes;
  } while (position < index.byteLength);
  return entries;
}

async function readEntry(zip: Blob, { method, compressedBytes, bytes, offset }: ZipEntry): Promise<Uint8Array> {
  const header = await readView(zip, offset, LOCAL_HEADER.bytes);
  const nameBytes = header.getUint16(26, true);
  const extraFieldBytes = header.getUint16(28, true);
  // The content follows the header, the file name and the extra field.
  const start = offset + LOCAL_HEADER.bytes + nameBytes + extraFieldBytes;
  const content = zip.slice(start, start + compressedBytes);
  if (method === STORED) return new Uint8Array(await content.slice(0, bytes).arrayBuffer());
  // Stop at the declared size, because the web process has checked only that much. This guards against a zip bomb.
  const data = new Uint8Array(bytes);
  const reader = content.stream().pipeThrough(new DecompressionStream("deflate-raw")).getReader();
  for (let length = 0; length < bytes;) {
    const { value } = await reader.read();
    if (!value) throw new Error("Truncated entry.");
    data.set(value.subarray(0, bytes - length), length);
    length += value.length;
  }
  void reader.cancel().catch(() => {});
  return data;
}

async function readView(zip: Blob, start: number, bytes: number): Promise<DataView<ArrayBuffer>> {
  return new DataView(await zip.slice(start, start + bytes).arrayBuffer());
}
