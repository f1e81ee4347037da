import { AppComponent } from "./app_component";
import type { DialogContent } from "./dialog_manager";

/**
 * The content of a modal dialog. Open it with `services.dialogs.open(new ExampleDialog(...))`.
 *
 * Its heading must have the id `dialog-title`. The element is disconnected when the dialog closes or is replaced.
 */
export abstract class Dialog extends AppComponent implements DialogContent {
  /** Selects the dialog's styles: `.dialog[data-kind="create"]`. */
  abstract readonly kind: string;

  constructor() {
    super();
    this.addController({ hostUpdated: () => this.keepFocusInside() });
  }

  /** Whether closing would discard input, in which case the user must confirm. */
  get isDirty(): boolean {
    return false;
  }

  /** Closes the dialog, unless another one has already replaced it. */
  readonly close = (): void => {
    if (this.services.dialogs.current === this) this.services.dialogs.close();
  };

  /** Moves the focus to the dialog if a render has removed the focused element, such as a submitted form's button. */
  private keepFocusInside(): void {
    const element = this.closest("dialog");
    if (element?.open && !element.contains(document.activeElement)) element.focus({ preventScroll: true });
  }
}
