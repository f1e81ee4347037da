/** A setting that this browser remembers. If it blocks storage, the setting lasts as long as this object. */
export class Preference {
  private current: string | null = null;

  /** With "sessionStorage", only this tab remembers it. */
  constructor(
    private readonly storageKey: string,
    private readonly storage: "localStorage" | "sessionStorage" = "localStorage",
  ) {
    try {
      this.current = window[storage].getItem(storageKey);
    } catch {
      // Storage is blocked.
    }
  }

  /** Null until the user has chosen a value. */
  get value(): string | null {
    return this.current;
  }

  save(value: string): void {
    this.current = value;
    try {
      window[this.storage].setItem(this.storageKey, value);
    } catch {
      // Storage is blocked or full.
    }
  }
}
