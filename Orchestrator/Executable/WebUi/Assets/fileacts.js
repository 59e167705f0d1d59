/** The dialogs that create and rotate secrets and configs. Their content is sent as a file, never as an argument. */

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
    verb: 'Create',
});

/**
 * @param {Kind} kind
 * @param {string} name
 * @param {() => string} content the present text of a config; a secret's cannot be read
 */
export function rotateFile(kind, name, content) {
    /** @param {string[]} flags */
    const command = flags => (/** @type {Values} */ values) =>
        hasContent(values) ? [kind, 'update', ...flags, name, FileName] : null;
    return {
        title: `Rotate the ${kind} ${name}`,
        permission: `update ${kind}`,
        text: 'The new version is rolled out to the services that use it. Preview the changes to list them.',
        // The offer is created at each redraw, but its fields are read only by an open dialog.
        get fields() {
            return contentFields(content());
        },
        files,
        command: command([]),
        preview: command(['--dry-run']),
        verb: 'Rotate',
    };
}
