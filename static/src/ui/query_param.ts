import type { ReactiveController } from "lit";
import type { AppComponent } from "./app_component";

/** Component state that is stored in a query parameter, so that it survives a reload and can be shared. */
export class QueryParam<Value extends string = string> implements ReactiveController {
  private unsubscribe: (() => void) | undefined;

  /** `defaultValue` is never written to the URL. It applies if the parameter is absent or not in `allowedValues`. */
  constructor(
    private readonly host: AppComponent,
    private readonly name: string,
    private readonly defaultValue: NoInfer<Value>,
    private readonly allowedValues?: readonly Value[],
  ) {
    host.addController(this);
  }

  get value(): Value {
    const value = this.host.services.query.getParam(this.name) as Value | null;
    if (value === null) return this.defaultValue;
    const isAllowed = !this.allowedValues || this.allowedValues.includes(value);
    return isAllowed ? value : this.defaultValue;
  }

  set value(value: Value) {
    this.host.services.query.setParam(this.name, value === this.defaultValue ? null : value);
  }

  hostConnected(): void {
    this.unsubscribe = this.host.services.query.subscribe(() => this.host.requestUpdate());
  }

  hostDisconnected(): void {
    this.unsubscribe?.();
  }
}
