/** The users, with their roles and credentials. */
import { actButton, finishedActs } from './act.js';
import { Answer } from './answer.js';
import { Growth, badge, filterField, table } from './controls.js';
import { textFilter } from './filter.js';
import { remembered } from './route.js';
import { now, read, session } from './server.js';
import { addRole, createUser, issueCredential, removeRole, removeUser, revokeCredential } from './useracts.js';
import { h } from './view.js';
import { fullMoment, lasting, shortId } from './words.js';

/** @typedef {{ID: string, Kind: string, Namespace?: string, CreatedAt: string, ExpiresAt: string}} Credential */
/** @typedef {{ID: string, Name: string, Roles: string[], Credentials: Credential[]}} User */

/** Milliseconds. The watch stream does not report users. */
const RefreshInterval = 10_000;

export function usersView() {
    const growth = new Growth();
    const users = new Answer(() => read('api/swarmnet/v1/users'));
    const roles = new Answer(() => read('api/swarmnet/v1/roles'), 'read role');

    function draw() {
        const mark = `${finishedActs()} ${Math.floor(now() / RefreshInterval)}`;
        /** @type {User[] | undefined} */
        const all = users.get(mark);
        /** @type {{Name: string}[] | undefined} */
        const known = roles.get(mark);
        const roleNames = known?.map(role => role.Name);
        const matches = textFilter(remembered('filter'));
        return h(
            'div',
            null,
            h('h1', { tabindex: -1 }, 'Users'),
            h(
                'div',
                { class: 'tools' },
                filterField('part of a name or role'),
                actButton('Create a user', () => createUser(roleNames)),
            ),
            users.problem && h('p', { class: 'why bad', role: 'status' }, users.problem),
            all
                ? table(
                      'Users',
                      columns(roleNames),
                      all.filter(user => matches(`${user.Name} ${user.Roles.join(' ')}`)),
                      (/** @type {User} */ user) => user.ID,
                      growth,
                      all.length > 0 ? 'No users match the filter.' : 'There are no users.',
                  )
                : !users.problem && h('p', { class: 'empty' }, 'Loading…'),
        );
    }

    return { title: 'Users', draw };
}

/**
 * @param {string[] | undefined} roleNames
 * @returns {{title: string, isLong?: boolean, cell: (user: User) => unknown}[]}
 */
const columns = roleNames => [
    {
        title: 'User',
        cell: user => h('span', { class: 'name' }, user.Name, ' ', user.Name === session.User && badge('you')),
    },
    { title: 'Roles', isLong: true, cell: user => rolesCell(user, roleNames) },
    { title: 'Credentials', isLong: true, cell: credentialsCell },
    {
        title: '',
        cell: user => [
            actButton('Issue a credential', () => issueCredential(user), 'small'),
            ' ',
            actButton('Remove', () => removeUser(user), 'small danger', `Remove the user ${user.Name}`),
        ],
    },
];

/**
 * @param {User} user
 * @param {string[] | undefined} roleNames
 */
const rolesCell = (user, roleNames) =>
    h(
        'span',
        { class: 'labels' },
        user.Roles.map(role =>
            h(
                'span',
                { key: role, class: 'badge' },
                role,
                actButton('×', () => removeRole(user, role), 'small', `Remove the role ${role}`),
            ),
        ),
        user.Roles.length === 0 && h('span', { class: 'soft' }, 'none'),
        actButton('Add a role', () => addRole(user, roleNames), 'small'),
    );

/** @param {User} user */
const credentialsCell = user =>
    h(
        'ul',
        { class: 'plain credentials' },
        user.Credentials.map(credential => {
            const left = Date.parse(credential.ExpiresAt) - now();
            return h(
                'li',
                { key: credential.ID },
                `${credential.Kind} `,
                h('span', { class: 'mono', title: credential.ID }, shortId(credential.ID)),
                h(
                    'span',
                    { class: left > 0 ? 'soft' : 'warn', title: fullMoment(credential.ExpiresAt) },
                    credential.Namespace && ` for ${credential.Namespace},`,
                    left > 0 ? ` expires in ${lasting(left)} ` : ' expired ',
                ),
                actButton('Revoke', () => revokeCredential(user, credential), 'small danger'),
            );
        }),
        user.Credentials.length === 0 && h('li', { key: 'none', class: 'soft' }, 'none'),
    );
