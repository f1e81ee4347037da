// Parses the names of sequential znodes, to which ZooKeeper appends a counter, as in "lock-0000000042".

/** A "-" that is a minus sign. After a letter or digit, it is a separator instead: "lock-0000000003" ends in 3. */
const MINUS_SIGN = "(?<![\\p{L}\\p{N}])-";
/** ZooKeeper's counter becomes negative when it overflows. It then ranges from -2147483648 to -000000001. */
const NEGATIVE_NUMBER = `${MINUS_SIGN}(?:[12]\\d{9}|\\d{9})`;
/** The first 3 digits of a 13-digit timestamp in ms. Applications such as HBase end their names with one. */
const TIMESTAMP_START = "(?<!\\d)1[5-9]\\d";
/** Ten digits that are not the end of a timestamp. */
const POSITIVE_NUMBER = `(?<!${TIMESTAMP_START})\\d{10}`;
/** Matches the sequence number at the end of a name. ZooKeeper formats it with "%010d". */
const SEQUENCE_SUFFIX = new RegExp(`${NEGATIVE_NUMBER}$|${POSITIVE_NUMBER}$`, "u");

/** A sequential name in three parts: "lock-0000000042" is "lock-", "00000000" and "42". */
export interface SequentialName {
  prefix: string;
  zeros: string;
  digits: string;
}

/** Splits a name or path that ends in a sequence number. Returns null for any other name. */
export function parseSequentialName(name: string): SequentialName | null {
  const number = SEQUENCE_SUFFIX.exec(name)?.[0];
  if (number === undefined) return null;
  // A minus sign counts as part of the zeros. At least one digit is left over, so the number 0 has the digits "0".
  const zeros = /^-?0*(?=\d)/.exec(number)?.[0] ?? "";
  return { prefix: name.slice(0, -number.length), zeros, digits: number.slice(zeros.length) };
}

/** The sequence number, or null if the name does not end in one. It can be negative, like ZooKeeper's counter. */
export function sequenceNumber(name: string): number | null {
  const tail = SEQUENCE_SUFFIX.exec(name);
  return tail ? Number(tail[0]) : null;
}
