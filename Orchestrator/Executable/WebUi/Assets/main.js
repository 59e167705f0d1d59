/** Puts the page together: who is signed in, where people are, and what is drawn there. */
import { closeAct, drawAct, finishedActs } from './act.js';
import { Answer, withFreshness } from './answer.js';
import { auditView } from './audit.js';
import { cluster, follow } from './cluster.js';
import { deployView } from './deploy.js';
import { eventsView } from './events.js';
import { mapView } from './map.js';
import { namespaceProblem, namespaceSwitch, refreshNamespaces } from './namespaces.js';
import { nodeView, nodesView } from './nodes.js';
import { pluginsView } from './plugins.js';
import { followLinks, here, link } from './route.js';
import { searchView } from './search.js';
import { can, canDeploy, lacks, now, openSession, session } from './server.js';
import { serviceView } from './service.js';
import { servicesView } from './services.js';
import { askToSignIn, base, removeFromUrl, signIn, storedToken, tokenInUrl } from './signin.js';
import { stackView } from './stack.js';
import { stacksView } from './stacks.js';
import { taskView } from './task.js';
import { tasksView } from './tasktable.js';
import { configsView, networksView, secretsView } from './things.js';
import { trafficView } from './traffic.js';
import { usersView } from './users.js';
import { draw, h, painter, redraw } from './view.js';
import { volumeView } from './volume.js';
import { volumesView } from './volumes.js';
import { capital, fullMoment, number } from './words.js';

/** Ages go on when nothing else happens. */
const Tick = 5_000;

/** Milliseconds until a user's new roles show. A lost role also ends the watch stream, which is noticed at once. */
const SessionInterval = 30_000;

/** Without the names that every object has: what stands here comes from the address. */
const Views = {
    __proto__: null,
    '': mapView,
    stacks: stacksView,
    services: servicesView,
    tasks: tasksView,
    traffic: trafficView,
    nodes: nodesView,
    deploy: deployView,
    networks: networksView,
    volumes: volumesView,
    secrets: secretsView,
    configs: configsView,
    events: eventsView,
    logs: searchView,
    plugins: pluginsView,
    users: usersView,
    audit: auditView,
};
const Single = {
    __proto__: null,
    stacks: stackView,
    services: serviceView,
    nodes: nodeView,
    tasks: taskView,
    volumes: volumeView,
};
const Menu = [
    ['', 'Map'],
    ['stacks', 'Stacks'],
    ['services', 'Services'],
    ['traffic', 'Traffic'],
    ['nodes', 'Nodes'],
    ['deploy', 'Deploy'],
    ['networks', 'Networks'],
    ['volumes', 'Volumes'],
    ['secrets', 'Secrets'],
    ['configs', 'Configs'],
    ['events', 'Events'],
    ['logs', 'Logs'],
    ['plugins', 'Plugins'],
    ['users', 'Users'],
    ['audit', 'Audit log'],
];

/** What a view needs beside the watch stream. */
const Permissions = {
    __proto__: null,
    traffic: 'read usage',
    networks: 'read network',
    volumes: 'read volume',
    secrets: 'read secret',
    configs: 'read config',
    events: 'read event',
    logs: 'read log',
    plugins: 'read plugin',
    users: 'read user',
    audit: 'read audit',
};

const hasTraffic = () =>
    [...cluster.services.values()].some(
        ({ Spec }) => Spec.Labels?.['swarmnet.domain'] || Spec.Labels?.['swarmnet.http.port'],
    );

const needsWatch = kind => kind !== 'users' && kind !== 'audit';

/** @returns a permission that the view needs and the caller lacks, if any */
function missingFor(kind) {
    if (kind === 'deploy' && !canDeploy()) return 'create service';
    return [needsWatch(kind) && 'read overview', Permissions[kind]].find(one => one && !can(one));
}

const userSession = new Answer(openSession);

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
    document.title = view ? `${view.title} · swarmnet` : 'swarmnet';
    if (session.Node) refreshNamespaces();
    if (session.User)
        userSession.get(`${Math.floor(now() / SessionInterval)} ${finishedActs()} ${cluster.connections}`);
    const [kind = ''] = here().parts;
    const [page, refreshError] = withFreshness(() => content(kind));
    const warning = staleWarning(refreshError);
    draw(
        document.getElementById('page'),
        h('button', { class: 'skip', onclick: () => document.querySelector('main h1')?.focus() }, 'Skip to content'),
        h(
            'nav',
            { class: 'menu', 'aria-label': 'Views' },
            link([], { class: 'brand' }, 'swarmnet'),
            namespaceSwitch(),
            Menu.filter(([path]) => !missingFor(path) && (path !== 'traffic' || hasTraffic())).map(([path, title]) =>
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
                    session.User && h('b', { title: 'Signed-in user' }, session.User),
                    h('span', { title: `Signed in until ${fullMoment(session.ExpiresAt)}` }, session.Node),
                    h('button', { class: 'small', onclick: signOut }, 'Sign out'),
                ),
        ),
        h('div', { role: 'status', class: 'connection' }, warning && h('p', null, warning)),
        h('main', { id: 'main', class: warning ? 'stale' : null }, page),
    );
    drawAct();
}

/** Why the page may be outdated; '' when it is current. */
function staleWarning(refreshError) {
    const state = 'showing the last known state.';
    if (cluster.problem) return `${capital(cluster.problem)}. Reconnecting${cluster.known ? `; ${state}` : '.'}`;
    if (cluster.lacksQuorum) return `The managers have no quorum, so nothing can be changed; ${state}`;
    return refreshError && `${capital(refreshError)}. Retrying; ${state}`;
}

function content(kind) {
    const missing = missingFor(kind);
    const problem = session.Node && (namespaceProblem() || (missing && lacks(missing)));
    if (problem)
        return h('div', null, h('h1', { tabindex: -1 }, 'No access'), h('p', { class: 'empty' }, problem));
    return view && (cluster.known || !needsWatch(kind))
        ? h('div', { key: place }, view.draw())
        : !cluster.problem && h('p', { class: 'empty' }, 'Loading the cluster state…');
}

/** The next user may have no role in this namespace, and so starts from the map of their own. */
function signOut() {
    if (session.User) history.replaceState(null, '', base);
    askToSignIn('');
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
    const token = tokenInUrl();
    if (token && token !== storedToken()) await signIn(token);
    removeFromUrl(token);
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
// Tabs share the token, so another tab can sign this one in or out.
window.addEventListener('storage', () => (storedToken() ? openSession().catch(() => {}) : signOut()));
paint();
// Views open their streams at once, which needs the session's namespace and permissions.
await untilSignedIn();
move();
setInterval(redraw, Tick);
follow();
