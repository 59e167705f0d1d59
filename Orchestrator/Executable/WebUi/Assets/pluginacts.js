/** The changes to plugins. Settings go through the API, so that no secret value appears in a command. */
import { read } from './server.js';
import { h } from './view.js';
import { capital } from './words.js';

/** @typedef {import('./plugins.js').Plugin} Plugin */
/** @typedef {import('./plugins.js').Setting} Setting */
/** @typedef {Record<string, string>} Values the dialog's fields by name */

/** @param {Setting} setting */
const fieldName = setting => `setting.${setting.Name}`;

/** @param {Setting} setting */
const fileOf = setting => `${setting.Name}.txt`;

/** @param {Plugin} plugin */
const fieldsOf = plugin => [
    ...plugin.Settings.map(setting => ({
        name: fieldName(setting),
        label: setting.Name,
        type: setting.Secret ? 'password' : 'text',
        value: setting.Value ?? '',
        hint: [
            setting.Description,
            setting.Secret && setting.IsSet && 'Leave empty to keep the present value',
            setting.Default !== undefined && `Default: ${setting.Default}`,
            setting.Required && !setting.IsSet && 'Required',
        ]
            .filter(Boolean)
            .join(' · '),
    })),
    { name: 'timeout', label: 'Timeout of each call, in seconds', value: String(plugin.Timeout / 1e9) },
    ...(plugin.ExtensionPoints.includes('admission')
        ? [
              {
                  name: 'onFailure',
                  label: 'While the plugin is unavailable',
                  value: plugin.OnFailure,
                  options: [
                      ['refuse', 'Refuse changes'],
                      ['allow', 'Allow changes, with a warning'],
                  ],
              },
          ]
        : []),
];

/**
 * Only the fields that were edited. An emptied setting returns to its default.
 * @param {Plugin} plugin
 * @param {Values} values
 */
function changesOf(plugin, values) {
    const edited = plugin.Settings.filter(setting => values[fieldName(setting)] !== (setting.Value ?? ''));
    const timeout = Math.round(Number(values.timeout) * 1e3) * 1e6;
    return {
        set: edited.filter(setting => values[fieldName(setting)] !== ''),
        unset: edited.filter(setting => values[fieldName(setting)] === '').map(setting => setting.Name),
        timeout: timeout === plugin.Timeout ? undefined : timeout,
        onFailure: values.onFailure === plugin.OnFailure ? undefined : values.onFailure,
    };
}

/**
 * @param {Plugin} plugin
 * @param {'enable' | 'set'} action
 * @param {Values} values
 * @returns {string[] | null} null if the timeout is not a number, or there is nothing to change
 */
function commandOf(plugin, action, values) {
    const { set, unset, timeout, onFailure } = changesOf(plugin, values);
    if (timeout !== undefined && !(timeout > 0 && Number.isSafeInteger(timeout))) return null;
    const words = [
        ...set.map(setting =>
            setting.Secret
                ? `--from-file=${setting.Name}=${fileOf(setting)}`
                : `${setting.Name}=${values[fieldName(setting)]}`,
        ),
        ...unset.map(name => `--unset=${name}`),
        ...(timeout ? [`--call-timeout=${timeout / 1e6}ms`] : []),
        ...(onFailure ? [`--on-failure=${onFailure}`] : []),
    ];
    return action === 'set' && words.length === 0 ? null : ['plugin', action, plugin.Name, ...words];
}

/**
 * @param {Plugin} plugin
 * @param {'enable' | 'set'} action
 * @param {Values} values
 * @returns {Promise<() => unknown>} draws the outcome
 */
async function send(plugin, action, values) {
    const { set, unset, timeout, onFailure } = changesOf(plugin, values);
    const body = JSON.stringify({
        Settings: Object.fromEntries(set.map(setting => [setting.Name, values[fieldName(setting)]])),
        Unset: unset,
        Timeout: timeout,
        OnFailure: onFailure,
    });
    /** @type {{Warnings?: string[]}} */
    const response = await read(
        `api/swarmnet/v1/plugins/${encodeURIComponent(plugin.Name)}/${action}`,
        {},
        { method: 'POST', headers: { 'Content-Type': 'application/json' }, body },
    );
    return () => [
        h('p', null, 'Saved. The list shows the state of the plugin.'),
        (response.Warnings ?? []).map(warning => h('p', { class: 'warn' }, capital(warning))),
    ];
}

/**
 * @param {Plugin} plugin
 * @param {'enable' | 'set'} action
 */
const update = (plugin, action) => ({
    permission: 'update plugin',
    fields: fieldsOf(plugin),
    command: (/** @type {Values} */ values) => commandOf(plugin, action, values),
    needs: 'Change a setting. The timeout is a positive number.',
    files: (/** @type {Values} */ values) =>
        new Map(plugin.Settings.map(setting => [fileOf(setting), new Blob([values[fieldName(setting)]])])),
    request: (/** @type {Values} */ values) => send(plugin, action, values),
});

/** @param {Plugin} plugin */
export const enablePlugin = plugin => ({ ...update(plugin, 'enable'), title: `Enable ${plugin.Name}`, verb: 'Enable' });

/** @param {Plugin} plugin */
export const changeSettings = plugin => ({
    ...update(plugin, 'set'),
    title: `Settings of ${plugin.Name}`,
    text: plugin.Enabled && 'Saving restarts the plugin.',
    verb: 'Save',
});

/**
 * @param {Plugin} plugin
 * @param {Setting} setting
 */
export const unsetSetting = (plugin, setting) => ({
    title: `Unset ${setting.Name}`,
    text: plugin.Enabled && 'This restarts the plugin.',
    permission: 'update plugin',
    command: () => ['plugin', 'set', plugin.Name, `--unset=${setting.Name}`],
    verb: 'Unset',
});

/** @param {Plugin} plugin */
export const disablePlugin = plugin => ({
    title: `Disable ${plugin.Name}`,
    text: [
        'The plugin stops on all nodes. Its settings are kept.',
        plugin.ExtensionPoints.includes('admission') && ' Changes are then accepted without its review.',
        plugin.ExtensionPoints.includes('secrets') && ' New tasks that need its secrets then wait.',
    ],
    permission: 'update plugin',
    command: () => ['plugin', 'disable', plugin.Name],
    verb: 'Disable',
});
