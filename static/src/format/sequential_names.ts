// Parses the names of sequential znodes, to which ZooKeeper appends a counter, as in "lock-0000000042".

// ZooKeeper formats the counter with "%010d", so a positive number has ten digits. Applications such as HBase end
// their names with a 13-digit timestamp, such as 1797639612040, whose last ten digits must not count as a counter.
/** The first three digits of such a timestamp: 150 to 199, with no digit before them. */
const TIMESTAMP_START = "(?<!\\d)1[5-9]\\d";
const POSITIVE_NUMBER = `(?<!${TIMESTAMP_START})\\d{10}`;

// The counter is a 32-bit integer, and becomes negative when it overflows.
/** A "-" that does not follow a letter or digit. In "lock-0000000003", the "-" is a separator, and the number is 3. */
const MINUS_SIGN = "(?<![\\p{L}\\p{N}])-";
/** -2147483648 to -1000000000. */
const LONG_NEGATIVE_NUMBER = `${MINUS_SIGN}[12]\\d{9}`;
/** -999999999 to -000000001. The sign takes one of the ten places. */
const PADDED_NEGATIVE_NUMBER = `${MINUS_SIGN}\\d{9}`;

const SEQUENCE_SUFFIX = new RegExp(`(?:${LONG_NEGATIVE_NUMBER}|${PADDED_NEGATIVE_NUMBER}|${POSITIVE_NUMBER})$`, "u");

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
