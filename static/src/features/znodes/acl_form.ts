import { html, type TemplateResult } from "lit";
import { live } from "lit/directives/live.js";
import {
  ACL_PERMISSIONS,
  ALL_PERMISSIONS,
  describeIdentity,
  describePermissions,
  isMaskedDigest,
} from "../../format/acl";
import { escapeInvisible } from "../../format/names";
import { note } from "../../ui/form";
import { checkbox } from "../../ui/form_fields";
import { icon } from "../../ui/icons";
import {
  type AclDraft,
  BUILT_IN_SCHEMES,
  type DraftAclEntry,
  findLockouts,
  getAclEntryError,
  getAclError,
  type ZooscopeIdentities,
} from "./acl";
import "./acl.css";

interface AclFormOptions {
  draft: AclDraft;
  onChange: (draft: AclDraft) => void;
  /**
   * False if the entries will be added to or removed from existing ACLs. The resulting ACLs are then unknown, so the
   * form does not warn about lockouts.
   */
  replacesAcl?: boolean;
  /** The identities of Zooscope's own session. They determine whether the ACL would lock out Zooscope. */
  identities?: ZooscopeIdentities;
}

type UpdateEntry = (changes: Partial<DraftAclEntry>) => void;

const NEW_ENTRY: DraftAclEntry = { scheme: "digest", id: "", perms: "r", user: "", password: "" };

const SCHEME_LABELS: Record<string, string> = {
  world: "world (anyone)",
  auth: "auth (Zooscope’s identity)",
  digest: "digest (password)",
  ip: "ip (address)",
  x509: "x509 (certificate)",
  sasl: "sasl (principal)",
};

const ID_PLACEHOLDERS: Record<string, string> = { ip: "10.1.0.0/16", x509: "CN=worker", sasl: "worker@EXAMPLE.ORG" };

/** Renders the editable entries of an ACL. It warns about lockouts, in which clients or Zooscope would lose access. */
export function renderAclForm({
  draft,
  onChange,
  replacesAcl = true,
  identities = null,
}: AclFormOptions): TemplateResult {
  const entries = draft.map((entry, index) => {
    const update: UpdateEntry = (changes) => onChange(draft.with(index, { ...entry, ...changes }));
    return renderEntry(entry, index + 1, update, () => onChange(draft.toSpliced(index, 1)));
  });
  const lockouts = replacesAcl && !getAclError(draft) ? findLockouts(draft, identities) : [];
  // A lockout that is only "possible" gets the tone "unknown". A certain lockout is shown as an error.
  return html`<div class="acl-entries">
    ${entries}
    <button type="button" class="btn-text" @click=${() => onChange([...draft, NEW_ENTRY])}>
      ${icon("i-plus")}Add entry
    </button>
    ${lockouts.map(({ scope, message }) => note(scope === "possible" ? "unknown" : "problem", message))}
  </div>`;
}

export function renderLockoutConfirmation(isChecked: boolean, onChange: (isChecked: boolean) => void): TemplateResult {
  return checkbox("Apply anyway", "I understand that this can lock out clients.", isChecked, onChange);
}

function renderEntry(entry: DraftAclEntry, position: number, update: UpdateEntry, remove: () => void): TemplateResult {
  const identity = escapeInvisible(describeIdentity(entry));
  const error = getAclEntryError(entry);
  const permissions = ACL_PERMISSIONS.map(
    ({ letter, name, abilities }) =>
      html`<label data-tooltip=${abilities.join(", ")}>
        <input
          type="checkbox"
          .checked=${live(entry.perms.includes(letter))}
          @change=${() => update({ perms: togglePermission(entry.perms, letter) })}
        />${name}
      </label>`,
  );
  return html`<fieldset class="acl-entry">
    <legend class="visually-hidden">Entry ${position}</legend>
    <div class="acl-entry-identity">
      ${renderSchemeSelect(entry, position, update)} ${renderIdentityInputs(entry, position, update)}
      <button
        type="button"
        class="icon-btn"
        aria-label="Remove entry ${position}: ${identity}"
        data-tooltip="Remove entry"
        @click=${remove}
      >
        ${icon("i-x")}
      </button>
    </div>
    <div class="acl-entry-permissions" role="group" aria-label="Permissions of entry ${position}">${permissions}</div>
    <p class="field-message" data-invalid=${error !== ""}>
      ${error || `${identity} ${describePermissions(entry.perms)}.`}
    </p>
  </fieldset>`;
}

function renderSchemeSelect(entry: DraftAclEntry, position: number, update: UpdateEntry): TemplateResult {
  const schemes = BUILT_IN_SCHEMES.includes(entry.scheme) ? BUILT_IN_SCHEMES : [entry.scheme, ...BUILT_IN_SCHEMES];
  const options = schemes.map((scheme) => {
    const label = SCHEME_LABELS[scheme] ?? escapeInvisible(scheme);
    return html`<option value=${scheme} .selected=${live(scheme === entry.scheme)}>${label}</option>`;
  });
  const handleChange = (event: Event): void =>
    update({ scheme: (event.target as HTMLSelectElement).value, id: "", user: "", password: "" });
  return html`<select aria-label="Scheme of entry ${position}" @change=${handleChange}>
    ${options}
  </select>`;
}

function renderIdentityInputs(entry: DraftAclEntry, position: number, update: UpdateEntry): TemplateResult {
  const renderInput = (field: "id" | "user" | "password", label: string, placeholder: string): TemplateResult => {
    const handleInput = (event: Event): void => {
      const { value } = event.target as HTMLInputElement;
      // Changing the username clears `id`, because the digest in it is valid only for the old username.
      update(field === "user" ? { user: value, id: "" } : { [field]: value });
    };
    return html`<input
      type=${field === "password" ? "password" : "text"}
      aria-label="${label} of entry ${position}"
      placeholder=${placeholder}
      spellcheck="false"
      autocomplete=${field === "password" ? "new-password" : "off"}
      .value=${live(entry[field])}
      @input=${handleInput}
    />`;
  };
  switch (entry.scheme) {
    case "world":
    case "auth":
      return html`<span class="acl-entry-spacer"></span>`;
    case "digest":
      // The digest of an existing entry is masked. It stays unchanged unless the user enters a new password.
      return html`${renderInput("user", "Username", "username")}
      ${renderInput("password", "Password", isMaskedDigest(entry) ? "unchanged" : "password")}`;
    default:
      return renderInput("id", "Identity", ID_PLACEHOLDERS[entry.scheme] ?? "identity");
  }
}

function togglePermission(perms: string, toggled: string): string {
  const isGranted = (letter: string): boolean =>
    letter === toggled ? !perms.includes(letter) : perms.includes(letter);
  return ALL_PERMISSIONS.split("").filter(isGranted).join("");
}
