// Formats numbers, durations and sizes.

export const NONE = '–';

// Protobuf's JSON encodes 64-bit integers as strings and omits zeros.
export const number = (value) => Number(value || 0);
export const digits = (value) => number(value).toLocaleString('en');
export const count = (value, noun) => `${digits(value)} ${noun}${number(value) === 1 ? '' : 's'}`;

export function duration(ms) {
  const seconds = Math.round(ms / 1000);
  if (seconds < 100) {
    return `${seconds} s`;
  }
  return seconds < 6000 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

export const ago = (ms) => (ms < 1500 ? 'just now' : `${duration(ms)} ago`);

export function bytes(size) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, size)) / 10));
  const amount = size / 1024 ** power;
  return `${amount.toFixed(power > 0 && amount < 10 ? 1 : 0)}\u00a0${units[power]}`;
}

// Returns a text such as "3 of 10", in which `format` has formatted both amounts.
export const limited = (format, amount, limit) => `${format(amount)} of ${format(limit)}`;
// Returns the used part of a limit in whole percent.
export const use = (amount, limit) => Math.floor(100 * amount / limit);
