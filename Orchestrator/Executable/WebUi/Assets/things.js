/** Networks, secrets and configs: lists that are read anew when the cluster tells of a change. */
import { removeThing } from './acts.js';
import { actButton } from './act.js';
import { Answer } from './answer.js';
import { cluster } from './cluster.js';
import { Growth, badge, filterField, labelBadges, table } from './controls.js';
import { createFile, rotateFile } from './fileacts.js';
import { textFilter } from './filter.js';
import { link, remembered } from './route.js';
import { read } from './server.js';
import { h, redraw } from './view.js';
import { ago, byName, capital, count } from './words.js';

function listView(kind, title, path, columns, nameOf, more) {
    return () => {
        const growth = new Growth();
        const list = new Answer(() =>
            read(path, kind === 'network' ? { filters: JSON.stringify({ scope: ['swarm'] }) } : {}),
        );
        const open = new Map();

        function draw() {
            const all = list.get(cluster.lists[kind]);
            const rows = (all ?? [])
                .filter(one => textFilter(remembered('filter'))(nameOf(one)))
                .sort((a, b) => byName(nameOf(a), nameOf(b)));
            return h(
                'div',
                null,
                h('h1', { tabindex: -1 }, title),
                h(
                    'div',
                    { class: 'tools' },
                    filterField('part of a name'),
                    kind !== 'network' && actButton(`Create a ${kind}`, () => createFile(kind)),
                ),
                !all
                    ? h('p', { class: 'empty' }, list.problem || 'Loading…')
                    : table(
                          title,
                          [
                              {
                                  title: 'Name',
                                  cell: one => (more ? details(one) : h('span', { class: 'name' }, nameOf(one))),
                              },
                              ...columns,
                              {
                                  title: '',
                                  cell: one => [
                                      kind !== 'network' && rotateButton(kind, one),
                                      ' ',
                                      !isInUse(kind, one)
                                          && actButton(
                                              'Remove',
                                              () => removeThing(kind, nameOf(one), one.ID ?? one.Id),
                                              'small danger',
                                          ),
                                  ],
                              },
                          ],
                          rows,
                          one => one.Id ?? nameOf(one), // a rotation changes the ID, and must not close the details
                          growth,
                          all.length > 0 ? `No ${kind}s match the filter.` : `There are no ${kind}s.`,
                      ),
            );
        }

        function details(one) {
            return h(
                'details',
                {
                    ontoggle: event => {
                        const path = `api/${kind}s/${encodeURIComponent(nameOf(one))}/versions`;
                        if (event.target.open) open.set(nameOf(one), new Answer(() => read(path)));
                        else open.delete(nameOf(one));
                        redraw();
                    },
                },
                h('summary', { class: 'name' }, nameOf(one)),
                open.has(nameOf(one)) && more(one, open.get(nameOf(one))),
            );
        }

        return { title, draw };
    };
}

/** A plugin supplies the content of a secret with a driver. */
const rotateButton = (kind, { ID, Spec }) =>
    !Spec.Driver
    && actButton(
        'Rotate',
        () => rotateFile(kind, { ID, Spec }, () => editableText(Spec.Data)),
        'small',
        `Rotate ${Spec.Name}`,
    );

/** A text field would change binary data and carriage returns, so those start empty. */
const editableText = data => (/[\ufffd\r\0]/.test(textOf(data)) ? '' : textOf(data));

const usersOf = network =>
    [...cluster.services.values()].filter(service =>
        (service.Spec.TaskTemplate?.Networks ?? []).some(
            one => one.Target === network.Id || one.Target === network.Name,
        ),
    );

const serviceLinks = services =>
    services.map((service, i) => [i > 0 && ', ', link(['services', service], null, service)]);

export const networksView = listView(
    'network',
    'Networks',
    'api/networks',
    [
        {
            title: 'Addresses',
            cell: one => h('span', { class: 'mono' }, (one.IPAM.Config ?? []).map(pool => pool.Subnet).join(', ')),
        },
        { title: 'Driver', cell: one => one.Driver },
        {
            title: 'Kind',
            cell: one => [
                one.Ingress && badge('published ports'),
                one.Internal && badge('internal'),
                one.Attachable && badge('attachable'),
            ],
        },
        { title: 'Services', isLong: true, cell: one => serviceLinks(usersOf(one).map(service => service.Spec.Name)) },
        { title: 'Created', cell: one => ago(one.Created) },
    ],
    one => one.Name,
);

/** A service may use any version, and each has its own ID. */
const fileUsers = (kind, name) =>
    [...cluster.services.values()]
        .filter(service =>
            service.Spec.TaskTemplate?.ContainerSpec?.[`${kind}s`]?.some(file => file[`${kind}Name`] === name),
        )
        .map(service => service.Spec.Name)
        .sort(byName);

const isInUse = (kind, one) =>
    kind === 'network'
        ? one.Ingress || usersOf(one).length > 0
        : fileUsers(capital(kind), one.Spec.Name).length > 0;

/** @param kind Secret or Config */
const fileColumns = kind => [
    { title: 'Services', isLong: true, cell: one => serviceLinks(fileUsers(kind, one.Spec.Name)) },
    { title: 'Labels', isLong: true, cell: one => labelBadges(one.Spec.Labels) },
    { title: 'Updated', cell: one => ago(one.UpdatedAt) },
];

/** Which versions there are, and who has them. */
function versions(answer) {
    const all = answer.get(cluster.changes);
    return all
        ? h(
              'ul',
              { class: 'plain' },
              all
                  .toReversed()
                  .map(version =>
                      h(
                          'li',
                          { key: version.ID },
                          `Version ${version.Number}, ${ago(version.CreatedAt)}`,
                          version.Current && [' ', badge('current', 'good')],
                          h('span', { class: 'soft' }, ` ${count(version.Running, 'running task')}`),
                          version.Services.length > 0 && [': ', serviceLinks(version.Services.map(one => one.Name))],
                          version.OutdatedServices && ['; old tasks of ', serviceLinks(version.OutdatedServices)],
                      ),
                  ),
          )
        : h('p', { class: 'soft' }, answer.problem || 'Loading…');
}

export const secretsView = listView(
    'secret',
    'Secrets',
    'api/secrets',
    fileColumns('Secret'),
    one => one.Spec.Name,
    (one, answer) => versions(answer),
);

/** Data is sent as base64 of UTF-8. */
const textOf = data =>
    new TextDecoder('utf-8', { ignoreBOM: true }).decode(
        Uint8Array.from(atob(data ?? ''), letter => letter.codePointAt(0)),
    );

export const configsView = listView(
    'config',
    'Configs',
    'api/configs',
    fileColumns('Config'),
    one => one.Spec.Name,
    (one, answer) => [
        h('pre', { class: 'output', tabindex: 0, 'aria-label': 'Content' }, textOf(one.Spec.Data)),
        versions(answer),
    ],
);
