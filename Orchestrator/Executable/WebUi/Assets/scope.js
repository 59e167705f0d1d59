/**
 * The namespace of this document. It never changes: switching loads another document, so no data, stream or dialog of
 * the previous namespace survives.
 */

export const Parameter = 'namespace';
export const DefaultNamespace = 'default';

export const scope = {
    /** Empty until the URL or the session names one, and for a `swarmnet ui` token in a cluster without namespaces. */
    name: new URLSearchParams(location.search).get(Parameter) ?? '',
    /** Whether the caller has other namespaces, so that a command without the flag could act on one of them. */
    hasOthers: false,
};

export const currentNamespace = () => scope.name || DefaultNamespace;

/** Whether a statement about this namespace could be mistaken for one about the whole cluster. */
export const isOneOfSeveral = () => scope.hasOthers || currentNamespace() !== DefaultNamespace;

/** The name comes from the URL and becomes part of paths, where ".." would select another namespace. */
export const isValidScope = () => /^[a-z0-9]([a-z0-9-]{0,30}[a-z0-9])?$/.test(currentNamespace());

/** @param {string} path relative to the web UI's base URL */
export const scoped = path => (scope.name && isValidScope() ? `ns/${scope.name}/${path}` : path);

/** The query of every link. */
export const scopeQuery = () => (scope.name ? `?${Parameter}=${encodeURIComponent(scope.name)}` : '');

/**
 * Makes the namespace explicit in requests and links, which otherwise depends on the credential and its roles.
 * @param {string} name
 */
export function pinNamespace(name) {
    if (scope.name) return;
    scope.name = name;
    const address = new URL(location.href);
    address.searchParams.set(Parameter, name);
    history.replaceState(history.state, '', address);
}

/**
 * The flags with which a command acts on this namespace in any terminal.
 * @param {string[]} command
 */
export function scopeFlags(command) {
    const isClusterWide = ['node', 'user', 'plugin'].includes(command[0]);
    return isClusterWide || !isOneOfSeveral() ? [] : ['--namespace', currentNamespace()];
}
