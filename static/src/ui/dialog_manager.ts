import type { LitElement } from "lit";
import { Observable } from "./observable";

/**
 * The part of `Dialog` that `DialogManager` and `DialogHost` use. Importing `Dialog` itself would be circular, because
 * it depends on the services, which include the manager.
 */
export interface DialogContent extends LitElement {
  readonly kind: string;
  readonly isDirty: boolean;
}

/** Tracks the open dialog, which `DialogHost` displays. Only one dialog is open at a time. */
export class DialogManager extends Observable {
  current: DialogContent | null = null;
  /** Whether the user is being asked to confirm discarding their input. */
  isConfirmingClose = false;

  /** Opens a dialog, replacing the current one. */
  open(dialog: DialogContent): void {
    this.setCurrent(dialog);
  }

  readonly close = (): void => this.setCurrent(null);

  /** Closes the dialog at the user's request. If it has unsaved input, only the second request closes it. */
  readonly requestClose = (): void => {
    if (this.isConfirmingClose || !this.current?.isDirty) return this.close();
    this.isConfirmingClose = true;
    this.notify();
  };

  /** Withdraws a close request that has not been confirmed. */
  readonly dismissClosePrompt = (): void => {
    if (!this.isConfirmingClose) return;
    this.isConfirmingClose = false;
    this.notify();
  };

  private setCurrent(dialog: DialogContent | null): void {
    this.current = dialog;
    this.isConfirmingClose = false;
    this.notify();
  }
}
