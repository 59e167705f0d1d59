/** What a service is to be, in full. */
import { facts } from './controls.js';
import { portsOf } from './services.js';
import { h } from './view.js';
import { bytes, cpus, fullMoment, nanoseconds } from './words.js';

const listed = texts =>
    texts?.length > 0
    && h(
        'ul',
        { class: 'plain' },
        texts.map((text, i) => h('li', { key: i }, text)),
    );
const pairs = labels => listed(Object.entries(labels ?? {}).map(([key, value]) => `${key}=${value}`));
const amount = one =>
    one
    && [
        one.NanoCPUs && `${cpus(one.NanoCPUs)} CPU`,
        one.MemoryBytes && bytes(one.MemoryBytes),
        one.Pids && `${one.Pids} processes`,
    ]
        .filter(Boolean)
        .join(', ');

/** The last runs of a job, the newest first. */
const runs = job =>
    listed(
        (job?.Runs ?? [])
            .toReversed()
            .map(run => `${run.Outcome === 'open' ? 'running' : run.Outcome}, started ${fullMoment(run.StartedAt)}`),
    );

/** @param networks all of the cluster, whose names stand for their ids; undefined: not known yet */
export function settings(service, networks) {
    const spec = service.Spec;
    const template = spec.TaskTemplate ?? {};
    const container = template.ContainerSpec ?? {};
    const update = spec.UpdateConfig;
    return facts([
        ['Image', h('span', { class: 'mono' }, container.Image)],
        ['Entrypoint', container.Command && h('code', null, container.Command.join(' '))],
        ['Command', container.Args && h('code', null, container.Args.join(' '))],
        ['Environment', listed(container.Env)],
        ['Published ports', portsOf(service)],
        [
            'Networks',
            listed(
                (template.Networks ?? []).map(
                    one => networks?.find(network => network.Id === one.Target)?.Name ?? one.Target,
                ),
            ),
        ],
        ['Reserved', amount(template.Resources?.Reservations)],
        ['Limits', amount(template.Resources?.Limits)],
        ['Constraints', listed(template.Placement?.Constraints)],
        [
            'Mounts',
            listed(
                (container.Mounts ?? []).map(
                    one => `${one.Source ?? ''} → ${one.Target}${one.ReadOnly ? ' (read-only)' : ''}`,
                ),
            ),
        ],
        ['Secrets', listed((container.Secrets ?? []).map(one => one.SecretName))],
        ['Configs', listed((container.Configs ?? []).map(one => one.ConfigName))],
        ['Health check', container.Healthcheck?.Test && h('code', null, container.Healthcheck.Test.join(' '))],
        [
            'Updates',
            update
                && [
                    `${update.Parallelism || 'all'} at once`,
                    update.Delay && `${nanoseconds(update.Delay)} apart`,
                    update.Order,
                    update.FailureAction && `on failure: ${update.FailureAction}`,
                ]
                    .filter(Boolean)
                    .join(', '),
        ],
        ['Next run', service.JobStatus?.NextExecution && fullMoment(service.JobStatus.NextExecution)],
        ['Last runs', runs(service.JobStatus)],
        ['Labels', pairs(spec.Labels)],
        ['Created', fullMoment(service.CreatedAt)],
        ['ID', h('span', { class: 'mono' }, service.ID)],
    ]);
}
