// Writes an uncompressed zip: the files, each after a local header, then the central directory, which has a central
// header for each file, and finally the end record. For the offsets of their fields, see sections 4.3.7, 4.3.12 and
// 4.3.16 of PKWARE's APPNOTE.TXT.
import { CENTRAL_HEADER, END_RECORD, LOCAL_HEADER } from "./zip_reader";

const LITTLE_ENDIAN = true;
/** Version 2.0 of the format. */
const ZIP_VERSION = 20;
const UTF8_NAME_FLAG = 0x800;
/** January 1, 1980, in MS-DOS format. */
const EARLIEST_DATE = 0x21;

/** The lookup table for CRC-32, whose reversed polynomial is 0xedb88320. */
const CRC_TABLE = Uint32Array.from({ length: 256 }, (_, byte) => {
  let remainder = byte;
  for (let bit = 0; bit < 8; bit++) remainder = remainder & 1 ? 0xedb88320 ^ (remainder >>> 1) : remainder >>> 1;
  return remainder;
});

/** Zips files by their relative paths. There must be fewer than 65,536 files, with less than 4 GB in total. */
export async function createZip(files: ReadonlyMap<string, Blob>): Promise<Blob> {
  const entries: BlobPart[] = [];
  const centralDirectory: BlobPart[] = [];
  let entriesBytes = 0;
  let centralDirectoryBytes = 0;
  for (const [path, file] of files) {
    const name = new TextEncoder().encode(path);
    const data = new Uint8Array(await file.arrayBuffer());
    const localHeader = createLocalHeader(name, data);
    const centralHeader = createCentralHeader(localHeader, entriesBytes);
    entries.push(localHeader, name, data);
    centralDirectory.push(centralHeader, name);
    entriesBytes += LOCAL_HEADER.bytes + name.length + data.length;
    centralDirectoryBytes += CENTRAL_HEADER.bytes + name.length;
  }
  const endRecord = createRecord(END_RECORD);
  endRecord.setUint16(8, files.size, LITTLE_ENDIAN); // Entries on this disk.
  endRecord.setUint16(10, files.size, LITTLE_ENDIAN); // Entries in total.
  endRecord.setUint32(12, centralDirectoryBytes, LITTLE_ENDIAN);
  endRecord.setUint32(16, entriesBytes, LITTLE_ENDIAN); // Where the central directory starts.
  return new Blob([...entries, ...centralDirectory, endRecord.buffer]);
}

function createLocalHeader(name: Uint8Array, data: Uint8Array): ArrayBuffer {
  const header = createRecord(LOCAL_HEADER);
  header.setUint16(4, ZIP_VERSION, LITTLE_ENDIAN);
  header.setUint16(6, UTF8_NAME_FLAG, LITTLE_ENDIAN);
  header.setUint16(12, EARLIEST_DATE, LITTLE_ENDIAN); // Modification date.
  header.setUint32(14, crc32(data), LITTLE_ENDIAN);
  header.setUint32(18, data.length, LITTLE_ENDIAN); // Compressed size.
  header.setUint32(22, data.length, LITTLE_ENDIAN); // Uncompressed size.
  header.setUint16(26, name.length, LITTLE_ENDIAN);
  return header.buffer;
}

function createCentralHeader(localHeader: ArrayBuffer, localHeaderOffset: number): ArrayBuffer {
  const header = createRecord(CENTRAL_HEADER);
  header.setUint16(4, ZIP_VERSION, LITTLE_ENDIAN);
  // From byte 6 on, the central header repeats all fields that follow the local header's 4-byte signature.
  const sharedFields = new Uint8Array(localHeader, 4);
  new Uint8Array(header.buffer).set(sharedFields, 6);
  header.setUint32(42, localHeaderOffset, LITTLE_ENDIAN);
  return header.buffer;
}

function createRecord({ signature, bytes }: { signature: number; bytes: number }): DataView<ArrayBuffer> {
  const record = new DataView(new ArrayBuffer(bytes));
  record.setUint32(0, signature, LITTLE_ENDIAN);
  return record;
}

/** The standard table-driven CRC-32. It starts with all bits set, and inverts them at the end. */
function crc32(data: Uint8Array): number {
  const remainder = data.reduce((crc, byte) => CRC_TABLE[(crc ^ byte) & 0xff]! ^ (crc >>> 8), ~0);
  // `>>> 0` converts to an unsigned integer.
  return ~remainder >>> 0;
}
