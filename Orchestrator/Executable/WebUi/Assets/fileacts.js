/** The dialogs that create and rotate secrets and configs. Their content is sent as a file, never as an argument. */
import { cluster } from './cluster.js';
import { read } from './server.js';

/**
 * @typedef {'secret' | 'config'} Kind
 * @typedef {{name?: string, content: string, file: File | ''}} Values
 */

/** The name of the content in the command's folder. */
const FileName = 'FILE';

/** @param {string} content */
const contentFields = content => [
    { name: 'content', label: 'Content', type: 'textarea', value: content, hint: 'Stored as typed.' },
    { name: 'file', label: 'Or a file', type: 'file', hint: 'It is used instead of the text.' },
];

/** @param {Values} values */
const hasContent = ({ content, file }) => Boolean(content || file);

/** @param {Values} values */
const files = ({ content, file }) => new Map([[FileName, file || new Blob([content])]]);

/** @param {Kind} kind */
export const createFile = kind => ({
    title: `Create a ${kind}`,
    permission: `create ${kind}`,
    fields: [{ name: 'name', label: 'Name' }, ...contentFields('')],
    files,
    command: (/** @type {Values} */ values) => {
        const name = values.name?.trim() ?? '';
        return /^[a-zA-Z0-9]/.test(name) && hasContent(values) ? [kind, 'create', name, FileName] : null;
    },
    needs: 'Enter a name that begins with a letter or digit, and the content or a file.',
    verb: 'Create',
});

/**
 * @param {Kind} kind
 * @param {string} name
 */
const usersOf = (kind, name) =>
    [...cluster.services.values()].filter(service =>
        service.Spec.TaskTemplate?.ContainerSpec?.[kind === 'secret' ? 'Secrets' : 'Configs']?.some(
            (/** @type {Record<string, string>} */ file) => (file.SecretName ?? file.ConfigName) === name,
        ),
    );

/**
 * @param {Kind} kind
 * @param {{ID: string, Spec: {Name: string}}} version the one that the page shows
 * @param {() => string} content the present text of a config; a secret's cannot be read
 */
export function rotateFile(kind, { ID, Spec: { Name: name } }, content) {
    let known = ID;
    return {
        title: `Rotate the ${kind} ${name}`,
        permission: `update ${kind}`,
        services: usersOf(kind, name),
        text: 'The new version is rolled out to the services that use it.',
        // The offer is created at each redraw, but its fields are read only by an open dialog.
        get fields() {
            return contentFields(content());
        },
        files,
        command: (/** @type {Values} */ values) => (hasContent(values) ? [kind, 'update', name, FileName] : null),
        needs: 'Enter the content, or choose a file.',
        // The first dry run may come after the other user's change, so the plan alone would not reveal it.
        async conflict() {
            const { ID: current = known } = await read(`api/${kind}s/${encodeURIComponent(name)}`).catch(() => ({}));
            if (current === known) return '';
            known = current;
            return `The ${kind} was changed after you opened this dialog. Rotating it now replaces that change.`;
        },
        verb: 'Rotate',
    };
}
