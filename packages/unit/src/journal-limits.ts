/** A search of a journal ends with the entry that takes its texts beyond this many characters. */
export const JOURNAL_TEXT_MAX = 32 << 20;
