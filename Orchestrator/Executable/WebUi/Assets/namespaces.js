/** The caller's namespaces: the switch between them, and the quota of the current one. */
import { Answer } from './answer.js';
import { here } from './route.js';
import { DefaultNamespace, Parameter, currentNamespace, isValidScope, pinNamespace, scope } from './scope.js';
import { now, read } from './server.js';
import { base } from './signin.js';
import { h } from './view.js';
import { bytes, cpus, number } from './words.js';

/** @typedef {Partial<Record<'NanoCPUs' | 'MemoryBytes' | 'Tasks' | 'Ports', number>>} Quota */
/** @typedef {{Name: string, Quota: Quota, Used?: Quota}} Namespace */

/** Milliseconds. The watch stream does not report namespaces. */
const RefreshInterval = 30_000;
const QuotaRefreshInterval = 5_000;

/** @type {[keyof Quota, string, (value: number) => string][]} */
const Resources = [
    ['NanoCPUs', 'CPU', cpus],
    ['MemoryBytes', 'Memory', bytes],
    ['Tasks', 'Tasks', number],
    ['Ports', 'Published ports', number],
];

const list = new Answer(async () => {
    /** @type {Namespace[]} */
    const all = await read('api/swarmnet/v1/namespaces');
    scope.hasOthers = all.some(one => one.Name !== currentNamespace());
    if (scope.hasOthers) pinNamespace(DefaultNamespace);
    return all;
});

/** @returns {Namespace[] | undefined} undefined until the list has arrived */
const namespaces = () => list.value;

const current = () => namespaces()?.find(one => one.Name === currentNamespace());

const limited = () => Resources.filter(([key]) => current()?.Quota[key] !== undefined);

export const namespaceNames = () => (namespaces() ?? []).map(one => one.Name);

/** Called on every paint, and so never for a hidden tab. */
export function refreshNamespaces() {
    list.get(Math.floor(now() / (limited().length > 0 ? QuotaRefreshInterval : RefreshInterval)));
}

/** @returns {string} why nothing can be shown in this namespace, or '' */
export function namespaceProblem() {
    if (namespaces()?.length === 0) return 'You have no role in any namespace. Ask an administrator for one.';
    return !isValidScope() || (namespaces() && !current())
        ? `The namespace “${currentNamespace()}” does not exist, or you have no role in it. Select another one.`
        : '';
}

export function namespaceSwitch() {
    const names = namespaceNames();
    if (names.length === 0 || [...names, currentNamespace()].every(name => name === DefaultNamespace)) return null;
    return h(
        'label',
        { class: 'namespace' },
        h('span', null, 'Namespace'),
        h(
            'select',
            {
                value: current()?.Name ?? '',
                onchange: (/** @type {{target: HTMLSelectElement}} */ event) => switchTo(event.target.value),
            },
            !current() && h('option', { key: '', value: '', disabled: true }, 'Select…'),
            names.map(name => h('option', { key: name, value: name }, name)),
        ),
    );
}

/**
 * Opens the current view's list: an object of the same name in another namespace is a different object.
 * @param {string} name
 */
function switchTo(name) {
    const [kind = ''] = here().parts;
    location.assign(`${base.href}${kind === 'tasks' ? 'services' : encodeURIComponent(kind)}?${Parameter}=${name}`);
}

/** Nothing for a namespace without a quota. */
export function quotaSummary() {
    const space = current();
    if (!space || limited().length === 0) return null;
    return h(
        'div',
        { class: 'quota', role: 'group', 'aria-label': 'Quota' },
        h('span', { class: 'soft' }, `Quota of ${space.Name}`),
        limited().map(([key, title, format]) => {
            const [used, limit] = [space.Used?.[key] ?? 0, space.Quota[key] ?? 0];
            const state = used >= limit ? 'warn' : null;
            return h(
                'span',
                { key },
                h('progress', { max: limit || 1, value: limit ? used : 1, class: state, 'aria-hidden': 'true' }),
                `${title} ${format(used)} of ${format(limit)}`,
            );
        }),
    );
}
