/** Puts the page together: who is signed in, where people are, and what is drawn there. */
import { closeAct, drawAct } from './act.js';
import { cluster, follow } from './cluster.js';
import { deployView } from './deploy.js';
import { eventsView } from './events.js';
import { mapView } from './map.js';
import { nodeView, nodesView } from './nodes.js';
import { followLinks, here, link } from './route.js';
import { openSession, session } from './server.js';
import { serviceView } from './service.js';
import { servicesView } from './services.js';
import { askToSignIn, signIn, storedToken, takeToken } from './signin.js';
import { taskView } from './task.js';
import { configsView, networksView, secretsView } from './things.js';
import { draw, h, painter, redraw } from './view.js';
import { capital, fullMoment, number } from './words.js';

/** Ages go on when nothing else happens. */
const Tick = 5_000;

/** Without the names that every object has: what stands here comes from the address. */
const Views = {
    __proto__: null,
    '': mapView,
    services: servicesView,
    nodes: nodesView,
    deploy: deployView,
    networks: networksView,
    secrets: secretsView,
    configs: configsView,
    events: eventsView,
};
const Single = { __proto__: null, services: serviceView, nodes: nodeView, tasks: taskView };
const Menu = [
    ['', 'Map'],
    ['services', 'Services'],
    ['nodes', 'Nodes'],
    ['deploy', 'Deploy'],
    ['networks', 'Networks'],
    ['secrets', 'Secrets'],
    ['configs', 'Configs'],
    ['events', 'Events'],
];

let view = null;
let place = null;

/** Opens another view when people have gone there; tabs of the same thing share theirs. */
function move() {
    const [kind = '', ...rest] = here().parts;
    const next = rest.length > 0 ? `${kind}/${rest[0]}` : kind;
    if (next !== place) {
        view?.end?.();
        closeAct();
        const make = rest.length > 0 ? Single[kind] : Views[kind];
        view = make ? make(rest) : { title: 'Not found', draw: nothing };
        const isFirst = place === null;
        place = next;
        paint();
        if (!isFirst) {
            scrollTo(0, 0);
            document.querySelector('main h1')?.focus();
        }
        document.querySelector('.menu [aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'center' });
    }
    redraw();
}

const nothing = () =>
    h(
        'div',
        null,
        h('h1', { tabindex: -1 }, 'Not found'),
        h('p', { class: 'empty' }, 'There is no such view. ', link([], null, 'See the map')),
    );

function paint() {
    document.title = `${view.title} · swarmnet`;
    const [kind = ''] = here().parts;
    draw(
        document.getElementById('page'),
        h('button', { class: 'skip', onclick: () => document.querySelector('main h1')?.focus() }, 'Skip to content'),
        h(
            'nav',
            { class: 'menu', 'aria-label': 'Views' },
            link([], { class: 'brand' }, 'swarmnet'),
            Menu.map(([path, title]) =>
                link(
                    path ? [path] : [],
                    {
                        key: path,
                        'aria-current': path === kind || (path === 'services' && kind === 'tasks') ? 'page' : null,
                    },
                    title,
                    counted(path),
                ),
            ),
            session.Node
                && h(
                    'div',
                    { class: 'who' },
                    session.LooksOnly && h('span', { class: 'badge' }, 'read-only'),
                    h('span', { title: `Signed in until ${fullMoment(session.ExpiresAt)}` }, session.Node),
                    h('button', { class: 'small', onclick: () => askToSignIn('') }, 'Sign out'),
                ),
        ),
        h(
            'div',
            { role: 'status', class: 'connection' },
            cluster.problem
                && h(
                    'p',
                    null,
                    capital(cluster.problem),
                    '. Reconnecting',
                    cluster.known ? '; showing the last known state.' : '.',
                ),
        ),
        h(
            'main',
            { id: 'main', class: cluster.problem ? 'stale' : null },
            cluster.known
                ? h('div', { key: place }, view.draw())
                : !cluster.problem && h('p', { class: 'empty' }, 'Loading the cluster state…'),
        ),
    );
    drawAct();
}

function counted(path) {
    const all = { services: cluster.services, nodes: cluster.nodes }[path];
    return all && cluster.known && h('span', { class: 'count' }, number(all.size));
}

/** A slash leads to the field that filters. */
function keys(event) {
    if (
        event.key !== '/'
        || event.ctrlKey
        || event.metaKey
        || event.altKey
        || event.target.matches('input, textarea, select')
        || document.querySelector('dialog[open]')
    )
        return;
    const field = document.getElementById('filter');
    if (field) {
        event.preventDefault();
        field.focus();
        field.select();
    }
}

/** An address with a token may come to a page that is open already. */
async function takeSession() {
    const token = takeToken();
    if (token && token !== storedToken()) await signIn(token);
    await openSession();
}

/** Until a server answers; it may be about to start. */
async function untilSignedIn() {
    while (true) {
        try {
            await takeSession();
            cluster.problem = '';
            return;
        } catch (error) {
            if (error.status === 401) return new Promise(() => {}); // the page to sign in with comes
            cluster.problem = error.message;
            redraw();
        }
        await new Promise(resolve => setTimeout(resolve, 2_000));
    }
}

painter(paint);
followLinks(move);
document.addEventListener('keydown', keys);
window.addEventListener('hashchange', () => untilSignedIn().then(redraw));
move();
await untilSignedIn();
setInterval(redraw, Tick);
follow();
