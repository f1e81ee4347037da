import { html, nothing, type TemplateResult } from "lit";
import { renderZnodePath } from "../../format/names";
import { getPathError } from "../../format/path_error";
import { parentOf } from "../../format/paths";
import type { AppComponent } from "../../ui/app_component";
import { textField, type TextFieldOptions } from "../../ui/form_fields";
import { ZnodeSubscription } from "../../ui/znode_subscription";

interface DestinationOptions {
  initialPath: string;
  /** The permission that the user needs at the destination. */
  permission: string;
  /** Performs further checks on a well-formed path in the current cluster. Returns an error message, or "" if valid. */
  getError?: (path: string) => string;
}

/** The destination of a copy, move or import. It checks the path against the live tree while the user types. */
export class DestinationField {
  path: string;
  /** The name of the destination cluster, or "" for the current one. */
  cluster = "";
  /** Errors are shown only after the user has edited the path. */
  isEdited = false;
  private readonly znode: ZnodeSubscription;
  private readonly parent: ZnodeSubscription;

  constructor(
    private readonly host: AppComponent,
    private readonly options: DestinationOptions,
  ) {
    this.path = options.initialPath;
    // A path of "" subscribes to nothing.
    this.znode = new ZnodeSubscription(host, () => (this.canSubscribe ? this.path : ""), { debounce: true });
    this.parent = new ZnodeSubscription(host, () => (this.canSubscribe ? parentOf(this.path) : ""), { debounce: true });
  }

  /** Whether a znode exists at the destination, or null while that is unknown. */
  get exists(): boolean | null {
    return this.znode.exists;
  }

  /** Why the destination is invalid, or "" if it is valid. */
  get error(): string {
    const { pathError } = this;
    if (pathError) return pathError;
    if (this.isInOtherCluster) return "";
    if (!this.host.services.permissions.paths.allowsInSubtree(this.options.permission, this.path))
      return "You do not have permission to create znodes at the destination.";
    return this.parent.value?.kind === "ephemeral" ? "The parent is ephemeral and cannot have children." : "";
  }

  /** Sets the path as if the user had typed it. */
  edit(path: string): void {
    this.isEdited = true;
    this.setPath(path);
  }

  setPath(path: string): void {
    this.path = path;
    this.host.requestUpdate();
  }

  setCluster(cluster: string): void {
    this.cluster = cluster;
    this.host.requestUpdate();
  }

  render(overrides: Partial<TextFieldOptions> = {}): TemplateResult {
    const parentHint = html`${renderZnodePath(parentOf(this.path))} does not exist and will be created. `;
    return textField({
      label: "To",
      value: this.path,
      onInput: (path) => this.edit(path),
      ...overrides,
      error: this.isEdited ? this.error : "",
      hint: html`${this.parent.exists === false ? parentHint : nothing}${overrides.hint ?? nothing}`,
    });
  }

  /** The page cannot look into another cluster, so only the syntax of such a destination is checked. */
  private get isInOtherCluster(): boolean {
    return Boolean(this.cluster);
  }

  /** The error that is evident from the path alone, without reading the tree, or "" if there is none. */
  private get pathError(): string {
    const syntaxError = getPathError(this.path);
    if (syntaxError) return syntaxError;
    if (this.isInOtherCluster) return "";
    return this.options.getError?.(this.path) ?? "";
  }

  private get canSubscribe(): boolean {
    return !this.isInOtherCluster && !this.pathError;
  }
}
