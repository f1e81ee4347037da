// Writes an uncompressed zip. The layout is specified in sections 4.3.7, 4.3.12 and 4.3.16 of PKWARE's APPNOTE.TXT.
import { CENTRAL_HEADER, END_RECORD, LOCAL_HEADER } from "./zip_reader";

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
  let offset = 0;
  let centralDirectoryBytes = 0;
  for (const [path, file] of files) {
    const name = new TextEncoder().encode(path);
    const data = new Uint8Array(await file.arrayBuffer());
    const localHeader = createRecord(LOCAL_HEADER);
    localHeader.setUint16(4, ZIP_VERSION, true);
    localHeader.setUint16(6, UTF8_NAME_FLAG, true);
    localHeader.setUint16(12, EARLIEST_DATE, true);
    localHeader.setUint32(14, crc32(data), true);
    localHeader.setUint32(18, data.length, true); // Compressed size.
    localHeader.setUint32(22, data.length, true); // Uncompressed size.
    localHeader.setUint16(26, name.length, true);
    const centralHeader = createRecord(CENTRAL_HEADER);
    centralHeader.setUint16(4, ZIP_VERSION, true);
    // From byte 6 on, the central header repeats all fields that follow the local header's 4-byte signature.
    new Uint8Array(centralHeader.buffer).set(new Uint8Array(localHeader.buffer, 4), 6);
    centralHeader.setUint32(42, offset, true); // Where the local header starts.
    entries.push(localHeader.buffer, name, data);
    centralDirectory.push(centralHeader.buffer, name);
    offset += LOCAL_HEADER.bytes + name.length + data.length;
    centralDirectoryBytes += CENTRAL_HEADER.bytes + name.length;
  }
  const endRecord = createRecord(END_RECORD);
  endRecord.setUint16(8, files.size, true); // Entries on this disk.
  endRecord.setUint16(10, files.size, true); // Entries in total.
  endRecord.setUint32(12, centralDirectoryBytes, true);
  endRecord.setUint32(16, offset, true); // Where the central directory starts.
  return new Blob([...entries, ...centralDirectory, endRecord.buffer]);
}

function createRecord({ signature, bytes }: { signature: number; bytes: number }): DataView<ArrayBuffer> {
  const record = new DataView(new ArrayBuffer(bytes));
  record.setUint32(0, signature, true);
  return record;
}

function crc32(data: Uint8Array): number {
  return ~data.reduce((crc, byte) => CRC_TABLE[(crc ^ byte) & 0xff]! ^ (crc >>> 8), ~0) >>> 0;
}
