import { type ApplicationRow, keepRowOrder } from "./application_rows";

const FREEZE_MS = 10_000;

/** Keeps the rows of the application list in place after an interaction, so that the user does not click a wrong one. */
export class RowOrder {
  private lastInteractionAt = -Infinity;
  private previousRows: readonly ApplicationRow[] = [];
  private previousOptionsKey = "";

  readonly freeze = (): void => {
    this.lastInteractionAt = performance.now();
  };

  get isFrozen(): boolean {
    return performance.now() - this.lastInteractionAt < FREEZE_MS;
  }

  /**
   * Returns `rows` in their previous order while the order is frozen. `optionsKey` identifies the user's options, such
   * as the filter. A change of those options applies the new order at once.
   */
  apply(rows: readonly ApplicationRow[], optionsKey: string): readonly ApplicationRow[] {
    const keepsOrder = this.isFrozen && optionsKey === this.previousOptionsKey;
    const orderedRows = keepsOrder ? keepRowOrder(rows, this.previousRows) : rows;
    this.previousRows = orderedRows;
    this.previousOptionsKey = optionsKey;
    return orderedRows;
  }
}
