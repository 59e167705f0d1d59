/** The cluster's plugins with their settings and state on each node, and the drivers of the Docker engines. */
import { actButton, finishedActs } from './act.js';
import { Answer } from './answer.js';
import { cluster } from './cluster.js';
import { Growth, badge, facts, filterField, nodeLink, table } from './controls.js';
import { textFilter } from './filter.js';
import { changeSettings, disablePlugin, enablePlugin, unsetSetting } from './pluginacts.js';
import { remember, remembered } from './route.js';
import { now, read } from './server.js';
import { h } from './view.js';

/**
 * @typedef {{Name: string, Description?: string, Default?: string, Required?: boolean, Secret?: boolean,
 *   IsSet?: boolean, Value?: string}} Setting
 * @typedef {{NodeID: string, Needed?: boolean, Version?: string, State: string, Error?: string,
 *   Restarts?: number}} PluginNode
 * @typedef {{Name: string, Version?: string, Author?: string, Description?: string, ExtensionPoints: string[],
 *   Enabled?: boolean, Timeout: number, OnFailure: string, Settings: Setting[], Nodes: PluginNode[]}} Plugin
 * @typedef {{ID: string, Description: {Hostname?: string, Engine?: {Plugins?: {Type: string, Name: string}[]}}}} Host
 */

/**
 * @template Row
 * @typedef {{title: string, isLong?: boolean, isNumber?: boolean, cell: (row: Row) => unknown}[]} Columns
 */

/** Milliseconds. The watch stream does not report plugins. */
const RefreshInterval = 5_000;

/** @type {Record<string, string>} */
const StateKinds = { running: 'good', starting: 'busy', installed: '', unknown: 'warn' };

export function pluginsView() {
    const growth = { plugins: new Growth(), settings: new Growth(), nodes: new Growth(), engines: new Growth() };
    const plugins = new Answer(() => read('api/swarmnet/v1/plugins'), 'read plugin');

    function draw() {
        /** @type {Plugin[] | undefined} */
        const all = plugins.get(`${finishedActs()} ${Math.floor(now() / RefreshInterval)}`);
        const matches = textFilter(remembered('filter'));
        const selected = all?.find(plugin => plugin.Name === remembered('plugin'));
        return h(
            'div',
            null,
            h('h1', { tabindex: -1 }, 'Plugins'),
            h('div', { class: 'tools' }, filterField('part of a name')),
            plugins.problem && h('p', { class: 'why bad', role: 'status' }, plugins.problem),
            all
                ? table(
                      'Plugins',
                      PluginColumns,
                      all.filter(plugin => matches(plugin.Name)),
                      (/** @type {Plugin} */ plugin) => plugin.Name,
                      growth.plugins,
                      all.length > 0 ? 'No plugins match the filter.' : 'No plugins are installed.',
                  )
                : !plugins.problem && h('p', { class: 'empty' }, 'Loading…'),
            selected && details(selected, growth),
            h('h2', null, 'Docker engine drivers'),
            table(
                'Docker engine drivers',
                EngineColumns,
                engines().filter(node => matches(searchText(node))),
                (/** @type {Host} */ node) => node.ID,
                growth.engines,
                'No nodes with volume or log drivers.',
            ),
        );
    }

    return { title: 'Plugins', draw };
}

/** @type {Columns<Plugin>} */
const PluginColumns = [
    { title: 'Plugin', cell: plugin => h('span', { class: 'name' }, plugin.Name) },
    { title: 'Version', cell: plugin => plugin.Version },
    { title: 'Extension points', cell: plugin => plugin.ExtensionPoints.join(', ') },
    { title: 'State', isLong: true, cell: summary },
    {
        title: '',
        cell: plugin => {
            const isOpen = remembered('plugin') === plugin.Name;
            const toggle = () => remember('plugin', isOpen ? '' : plugin.Name);
            return [
                h('button', { class: 'small', 'aria-expanded': String(isOpen), onclick: toggle }, 'Inspect'),
                ' ',
                actButton('Settings', () => changeSettings(plugin), 'small'),
                ' ',
                plugin.Enabled
                    ? actButton('Disable', () => disablePlugin(plugin), 'small danger')
                    : actButton('Enable', () => enablePlugin(plugin), 'small'),
            ];
        },
    },
];

/** @param {Plugin} plugin */
function summary(plugin) {
    if (!plugin.Enabled) return badge('disabled');
    const states = plugin.Nodes.filter(node => node.Needed).map(node => node.State);
    return [...new Set(states)].map(state =>
        badge(`${states.filter(other => other === state).length} ${state}`, StateKinds[state] ?? 'bad'),
    );
}

/**
 * @param {Plugin} plugin
 * @param {{settings: Growth, nodes: Growth}} growth
 */
const details = (plugin, growth) =>
    h(
        'section',
        { 'aria-label': `Plugin ${plugin.Name}` },
        h('h2', null, plugin.Name),
        facts([
            ['Description', plugin.Description],
            ['Author', plugin.Author],
            ['Timeout', `${plugin.Timeout / 1e9} s`],
            ['On failure', plugin.ExtensionPoints.includes('admission') && plugin.OnFailure],
        ]),
        table(
            'Settings',
            settingColumns(plugin),
            plugin.Settings,
            (/** @type {Setting} */ setting) => setting.Name,
            growth.settings,
            'The plugin has no settings.',
        ),
        table(
            'Nodes',
            NodeColumns,
            plugin.Nodes,
            (/** @type {PluginNode} */ node) => node.NodeID,
            growth.nodes,
            'No node has the plugin.',
        ),
    );

/**
 * @param {Plugin} plugin
 * @returns {Columns<Setting>}
 */
const settingColumns = plugin => [
    { title: 'Setting', cell: setting => setting.Name },
    { title: 'Value', isLong: true, cell: shownValue },
    { title: 'Description', isLong: true, cell: setting => setting.Description },
    { title: '', cell: setting => setting.IsSet && actButton('Unset', () => unsetSetting(plugin, setting), 'small') },
];

/** @param {Setting} setting */
function shownValue(setting) {
    if (setting.IsSet) return setting.Secret ? badge('secret') : h('span', { class: 'mono' }, setting.Value);
    if (setting.Default !== undefined) return h('span', { class: 'soft' }, `${setting.Default} (default)`);
    return setting.Required ? badge('required', 'warn') : h('span', { class: 'soft' }, 'not set');
}

/** @type {Columns<PluginNode>} */
const NodeColumns = [
    { title: 'Node', cell: node => nodeLink(node.NodeID) },
    { title: 'Version', cell: node => node.Version },
    { title: 'State', cell: node => badge(node.State, StateKinds[node.State] ?? 'bad') },
    { title: 'Restarts', isNumber: true, cell: node => node.Restarts ?? 0 },
    { title: 'Error', isLong: true, cell: node => node.Error },
];

/**
 * @param {Host} node
 * @param {string} type
 */
const driversOf = (node, type) =>
    (node.Description.Engine?.Plugins ?? []).filter(one => one.Type === type).map(one => one.Name);

/** @param {Host} node */
const searchText = node => `${node.Description.Hostname} ${driversOf(node, 'Volume')} ${driversOf(node, 'Log')}`;

function engines() {
    /** @type {Host[]} */
    const nodes = [...cluster.nodes.values()];
    return nodes
        .filter(node => driversOf(node, 'Volume').length + driversOf(node, 'Log').length > 0)
        .sort((one, other) => (one.Description.Hostname ?? '').localeCompare(other.Description.Hostname ?? ''));
}

/** @type {Columns<Host>} */
const EngineColumns = [
    { title: 'Node', cell: node => nodeLink(node.ID) },
    { title: 'Volume drivers', isLong: true, cell: node => driversOf(node, 'Volume').join(', ') },
    { title: 'Log drivers', isLong: true, cell: node => driversOf(node, 'Log').join(', ') },
];
