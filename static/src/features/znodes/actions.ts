// Defines the actions in a znode's menu: their labels and shortcuts, who may use them, and when they are disabled.
import { pluralize } from "../../format/numbers";
import { ROOT } from "../../format/paths";
import type { PathPermissions } from "../../live/permissions";
import type { ZnodeActionId } from "../../live/view";

/** The sections of the action menu, from harmless to destructive. */
export const ACTION_GROUPS = [
  { effect: "reads", title: "Read-only", severity: 0 },
  { effect: "adds", title: "Create", severity: 1 },
  { effect: "changes", title: "Modify", severity: 2 },
  { effect: "deletes", title: "Delete", severity: 3 },
] as const;

/** The properties of a znode that determine which actions apply to it. */
export interface ActionTarget {
  path: string;
  children: number;
  ephemeral: boolean;
  /** The ACL does not let Zooscope read the znode. */
  unreadable: boolean;
  /** The configuration hides the data from this user. */
  redacted?: boolean;
}

export interface ZnodeAction {
  id: ZnodeActionId;
  label: string;
  icon: string;
  effect: (typeof ACTION_GROUPS)[number]["effect"];
  /** The label of the keyboard shortcut, or "" if there is none. */
  key: string;
  /** Whether the action can apply to several selected znodes at once. */
  supportsMultiple: boolean;
  isPermitted(permissions: PathPermissions, path: string): boolean;
  /** Returns why no user can run the action on this znode, or "" if there is no such reason. */
  getDisabledReason(target: ActionTarget): string;
  describe(target: ActionTarget): string;
}

const ACTIONS: readonly ZnodeAction[] = [
  {
    id: "copy-path",
    label: "Copy path",
    icon: "i-copy",
    effect: "reads",
    key: "",
    supportsMultiple: true,
    isPermitted: () => true,
    getDisabledReason: () => "",
    describe: () => "Copy the path to the clipboard.",
  },
  {
    id: "compare",
    label: "Diff…",
    icon: "i-compare",
    effect: "reads",
    key: "",
    supportsMultiple: false,
    isPermitted: () => true,
    getDisabledReason: rejectUnreadable,
    describe: () => "Against another subtree, an export, or an earlier time.",
  },
  {
    id: "identity",
    label: "View as another identity…",
    icon: "i-eye",
    effect: "reads",
    key: "",
    supportsMultiple: false,
    isPermitted: (permissions) => permissions.allowsAnywhere("identity.use"),
    getDisabledReason: () => "",
    describe: () => "Check another ZooKeeper user’s permissions.",
  },
  {
    id: "export",
    label: "Export…",
    icon: "i-export",
    effect: "reads",
    key: "",
    supportsMultiple: true,
    isPermitted: (permissions, path) => permissions.allows("subtree.export", path),
    getDisabledReason: rejectUnreadable,
    describe: ({ children }) => `Download the ${children > 0 ? "subtree" : "znode"} as JSON lines or a zip.`,
  },
  {
    id: "create",
    label: "Create child…",
    icon: "i-plus",
    effect: "adds",
    key: "Shift+N",
    supportsMultiple: false,
    isPermitted: (permissions, path) => permissions.allows("znode.create", path),
    getDisabledReason: rejectEphemeral,
    describe: () => "Choose its type, data and ACL.",
  },
  {
    id: "copy",
    label: "Copy to…",
    icon: "i-copy",
    effect: "adds",
    key: "",
    supportsMultiple: false,
    isPermitted: (permissions) => permissions.allowsAnywhere("subtree.copy") || permissions.copyTargets.length > 0,
    getDisabledReason: (target) => rejectRoot(target) || rejectUnreadable(target),
    describe: ({ children }) =>
      children > 0 ? "Copy the subtree to another path." : "Copy the znode to another path.",
  },
  {
    id: "import",
    label: "Import here…",
    icon: "i-import",
    effect: "adds",
    key: "",
    supportsMultiple: false,
    isPermitted: (permissions, path) => permissions.allowsInSubtree("subtree.import", path),
    getDisabledReason: rejectEphemeral,
    describe: () => "Load an export file, with a dry run first.",
  },
  {
    id: "edit",
    label: "Edit data",
    icon: "i-edit",
    effect: "changes",
    key: "Shift+E",
    supportsMultiple: false,
    isPermitted: (permissions, path) => permissions.allows("znode.set", path),
    getDisabledReason: (target) => (target.redacted ? "The data is redacted." : rejectUnreadable(target)),
    describe: () => "Saves only if the version is unchanged.",
  },
  {
    id: "acl",
    label: "Edit ACL…",
    icon: "i-key",
    effect: "changes",
    key: "",
    supportsMultiple: true,
    isPermitted: (permissions, path) => permissions.allows("znode.acl", path),
    getDisabledReason: () => "",
    describe: ({ children }) => (children > 0 ? "Set permissions, optionally recursively." : "Set permissions."),
  },
  {
    id: "rename",
    label: "Rename…",
    icon: "i-rename",
    effect: "changes",
    key: "F2",
    supportsMultiple: false,
    isPermitted: (permissions, path) => permissions.allowsInSubtree("subtree.move", path),
    getDisabledReason: (target) => rejectRoot(target) || rejectUnreadable(target),
    describe: () => "Copies, then deletes the original.",
  },
  {
    id: "move",
    label: "Move to…",
    icon: "i-move",
    effect: "changes",
    key: "Shift+M",
    supportsMultiple: false,
    isPermitted: (permissions, path) => permissions.allowsInSubtree("subtree.move", path),
    getDisabledReason: (target) => rejectRoot(target) || rejectUnreadable(target),
    describe: () => "Copies, then deletes the original.",
  },
  {
    id: "upload",
    label: "Upload directory…",
    icon: "i-import",
    effect: "changes",
    key: "",
    supportsMultiple: false,
    isPermitted: (permissions, path) => permissions.allowsInSubtree("subtree.import", path),
    getDisabledReason: rejectEphemeral,
    describe: () => "Write files or a zip, with a diff first.",
  },
  {
    id: "restore",
    label: "Restore…",
    icon: "i-undo",
    effect: "changes",
    key: "",
    supportsMultiple: false,
    isPermitted: (permissions, path) => permissions.allowsRestore(path),
    getDisabledReason: rejectUnreadable,
    describe: () => "To an earlier time, with a preview first.",
  },
  {
    id: "delete",
    label: "Delete…",
    icon: "i-x",
    effect: "deletes",
    key: "Del",
    supportsMultiple: true,
    isPermitted: (permissions, path) => permissions.allows("znode.delete", path),
    getDisabledReason: (target) => rejectRoot(target) || rejectIfHasChildren(target),
    describe: () => "Deletes only if the version is unchanged.",
  },
  {
    id: "delete-filtered",
    label: "Delete by filter…",
    icon: "i-x",
    effect: "deletes",
    key: "",
    supportsMultiple: false,
    isPermitted: (permissions, path) => permissions.allowsInSubtree("subtree.delete", path),
    getDisabledReason: (target) => rejectRoot(target) || rejectUnreadable(target) || rejectIfChildless(target),
    describe: () => "By name, age or count, with a dry run first.",
  },
  {
    id: "delete-recursively",
    label: "Delete recursively…",
    icon: "i-x",
    effect: "deletes",
    key: "",
    supportsMultiple: false,
    isPermitted: (permissions, path) => permissions.allowsInSubtree("subtree.delete", path),
    getDisabledReason: (target) => rejectRoot(target) || rejectIfChildless(target),
    describe: () => "Deletes the znode and all descendants.",
  },
];

export function getZnodeAction(id: ZnodeActionId): ZnodeAction {
  return ACTIONS.find((action) => action.id === id) as ZnodeAction;
}

/** Returns the actions that are permitted on all paths, in menu order. */
export function permittedActions(permissions: PathPermissions, paths: readonly string[]): ZnodeAction[] {
  const candidates = paths.length === 1 ? ACTIONS : ACTIONS.filter((action) => action.supportsMultiple);
  return candidates.filter((action) => paths.every((path) => action.isPermitted(permissions, path)));
}

// Each of the following functions returns the reason for disabling an action, or "" if the reason does not apply.

function rejectRoot({ path }: ActionTarget): string {
  return path === ROOT ? "Not available for the root znode." : "";
}

function rejectEphemeral({ ephemeral }: ActionTarget): string {
  return ephemeral ? "Ephemeral znodes cannot have children." : "";
}

function rejectUnreadable({ unreadable }: ActionTarget): string {
  return unreadable ? "Zooscope has no read access." : "";
}

function rejectIfHasChildren({ children }: ActionTarget): string {
  return children > 0 ? `It has ${pluralize(children, "child", "children")}.` : "";
}

function rejectIfChildless({ children }: ActionTarget): string {
  return children > 0 ? "" : "It has no children.";
}
