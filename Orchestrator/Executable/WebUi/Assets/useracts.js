/** The changes to users. Credentials are issued through the API, because a command cannot return a file. */
import { copy, wasCopied } from './commands.js';
import { namespaceNames } from './namespaces.js';
import { currentNamespace } from './scope.js';
import { read, session } from './server.js';
import { h } from './view.js';
import { capital, fullMoment } from './words.js';

/** @typedef {import('./users.js').User} User */
/** @typedef {Record<string, string>} Values the dialog's fields by name */
/** @typedef {{User: string, ExpiresAt: string, Context: string, Token?: string, Warning?: string}} Issued */

const Users = 'api/swarmnet/v1/users';

/** Milliseconds for the browser to start reading a download. */
const DownloadTime = 10_000;

/** @param {string[] | undefined} roleNames undefined for a caller who may not list roles */
const roleFields = roleNames => [
    { name: 'role', label: 'Role', value: 'viewer', options: roleNames?.map(name => [name, name]) },
    {
        name: 'namespace',
        label: 'In namespace',
        hint: 'The role admin always applies to the whole cluster.',
        value: currentNamespace(),
        options: [...namespaceNames().map(name => [name, name]), ['*', 'All namespaces and the nodes']],
    },
];

const CredentialFields = [
    {
        name: 'kind',
        label: 'Credential',
        value: 'certificate',
        options: [
            ['certificate', 'Certificate, for swarmnet and docker'],
            ['token', 'Token, for the web UI and CI'],
        ],
    },
    { name: 'days', type: 'number', label: 'Lifetime in days', hint: 'Default: 365, or 90 for a token.' },
];

/** @param {Values} values */
const bindingOf = values => (values.role.trim() === 'admin' ? 'admin:*' : `${values.role.trim()}:${values.namespace}`);

/** @param {Values} values */
const hasValidLifetime = values => values.days === '' || (/^\d{1,6}$/.test(values.days) && Number(values.days) > 0);

/** @param {Values} values */
const credentialFlags = values => [
    ...(values.kind === 'token' ? ['--token'] : []),
    ...(values.days ? [`--for=${Number(values.days) * 24}h`] : []),
];

/** @param {Values} values */
const credentialRequest = values => ({ Kind: values.kind, Seconds: Number(values.days) * 86_400 });

/** @param {User} user */
const ownAccess = user => (user.Name === session.User ? ' You are signed in as this user.' : '');

/** @param {string[] | undefined} roleNames */
export const createUser = roleNames => ({
    title: 'Create a user',
    permission: 'create user',
    fields: [{ name: 'name', label: 'Name' }, ...roleFields(roleNames), ...CredentialFields],
    command: (/** @type {Values} */ values) =>
        values.name.trim() && values.role.trim() && hasValidLifetime(values)
            ? ['user', 'create', `--role=${bindingOf(values)}`, ...credentialFlags(values), values.name.trim()]
            : null,
    request: (/** @type {Values} */ values) =>
        issue(Users, { Name: values.name.trim(), Roles: [bindingOf(values)], Credential: credentialRequest(values) }),
    needs: 'Enter a name and a role. A lifetime is a whole number of days.',
    verb: 'Create',
});

/** @param {User} user */
export const issueCredential = user => ({
    title: `Issue a credential to ${user.Name}`,
    permission: 'update user',
    fields: CredentialFields,
    command: (/** @type {Values} */ values) =>
        hasValidLifetime(values) ? ['user', 'issue', ...credentialFlags(values), user.Name] : null,
    request: (/** @type {Values} */ values) =>
        issue(`${Users}/${encodeURIComponent(user.Name)}/credentials`, credentialRequest(values)),
    needs: 'A lifetime is a whole number of days.',
    verb: 'Issue',
});

/**
 * @param {User} user
 * @param {string[] | undefined} roleNames
 */
export const addRole = (user, roleNames) => ({
    title: `Add a role to ${user.Name}`,
    permission: 'update user',
    fields: roleFields(roleNames),
    command: (/** @type {Values} */ values) =>
        values.role.trim() ? ['user', 'update', `--role-add=${bindingOf(values)}`, user.Name] : null,
    needs: 'Enter a role.',
    verb: 'Add',
});

/**
 * @param {User} user
 * @param {string} role
 */
export const removeRole = (user, role) => ({
    title: `Remove the role ${role} from ${user.Name}`,
    text: `The user's open streams and terminals end.${ownAccess(user)}`,
    permission: 'update user',
    command: () => ['user', 'update', `--role-rm=${role}`, user.Name],
    verb: 'Remove',
});

/**
 * @param {User} user
 * @param {import('./users.js').Credential} credential
 */
export const revokeCredential = (user, credential) => ({
    title: `Revoke a ${credential.Kind} of ${user.Name}`,
    text: `The ${credential.Kind} stops working at once. This cannot be undone.${ownAccess(user)}`,
    permission: 'update user',
    danger: user.Name,
    command: () => ['user', 'revoke', user.Name, credential.ID],
    verb: 'Revoke',
});

/** @param {User} user */
export const removeUser = user => ({
    title: `Remove the user ${user.Name}`,
    text: `All credentials of the user stop working at once. This cannot be undone.${ownAccess(user)}`,
    permission: 'delete user',
    danger: user.Name,
    command: () => ['user', 'rm', user.Name],
    verb: 'Remove',
});

/**
 * @param {string} path
 * @param {object} body
 * @returns {Promise<() => unknown>} draws the secret, which only the open dialog holds
 */
async function issue(path, body) {
    const headers = { 'Content-Type': 'application/json' };
    /** @type {Issued} */
    const issued = await read(path, {}, { method: 'POST', headers, body: JSON.stringify(body) });
    const { Token: token } = issued;
    if (!token) download(issued);
    return () => [
        h(
            'p',
            null,
            token
                ? 'Copy the token now: it is not shown again.'
                : 'The context file holds the private key, and cannot be downloaded after you close this dialog.',
            ` It is valid until ${fullMoment(issued.ExpiresAt)}.`,
        ),
        token
            && h(
                'div',
                { class: 'command' },
                h('code', { 'aria-label': 'New token' }, token),
                h('button', { type: 'button', onclick: () => copy(token) }, wasCopied(token) ? 'Copied' : 'Copy token'),
            ),
        h(
            'div',
            { class: 'command' },
            h('code', null, `swarmnet context import NAME ${fileName(issued)}`),
            h('button', { type: 'button', onclick: () => download(issued) }, 'Download context file'),
        ),
        issued.Warning && h('p', { class: 'warn' }, capital(issued.Warning)),
    ];
}

/** @param {Issued} issued */
const fileName = issued => `${issued.User}.context`;

/**
 * Not a data URL, which would put the key into the browser's list of downloads.
 * @param {Issued} issued
 */
function download(issued) {
    const content = Uint8Array.from(atob(issued.Context), letter => letter.charCodeAt(0));
    const href = URL.createObjectURL(new Blob([content], { type: 'application/octet-stream' }));
    Object.assign(document.createElement('a'), { href, download: fileName(issued) }).click();
    setTimeout(() => URL.revokeObjectURL(href), DownloadTime);
}
