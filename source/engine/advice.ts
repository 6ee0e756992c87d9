/** What is wrong, and what to do about it. Findings and failures are made from it; a failure's JSON calls the fix `hint`. */
export interface Advice {
  readonly message: string;
  readonly fix: string;
}
