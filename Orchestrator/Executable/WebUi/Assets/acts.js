/** The changes that the page offers, as commands. */
import { cluster } from './cluster.js';
import { servicesOf } from './stacks.js';
import { isAutoscaled, isJob, modeOf, nodeName } from './states.js';
import { imageOf } from './words.js';

/** Names begin with a letter or digit, so that none is taken for a flag; another one's id stands for it. */
const named = (name, id) => (/^[a-zA-Z0-9]/.test(name ?? '') ? name : id);

const serviceArgument = service => named(service.Spec.Name, service.ID);

/** Several hosts may have the same name. */
function nodeArgument(node) {
    const name = nodeName(node);
    const alike = [...cluster.nodes.values()].filter(other => nodeName(other) === name).length;
    return alike === 1 && name !== 'self' ? named(name, node.ID) : node.ID;
}

export const canScale = service => !modeOf(service).startsWith('global') && !isAutoscaled(service);

export const scale = service => ({
    title: `Scale ${service.Spec.Name}`,
    permission: 'update service',
    services: [service],
    fields: [
        {
            name: 'replicas',
            type: 'number',
            label: isJob(service) ? 'Tasks to complete' : 'Tasks',
            value: String(
                service.Spec.Mode?.ReplicatedJob?.TotalCompletions ?? service.Spec.Mode?.Replicated?.Replicas ?? 1,
            ),
        },
    ],
    command: ({ replicas }) =>
        /^\d{1,9}$/.test(replicas) ? ['service', 'scale', `${serviceArgument(service)}=${Number(replicas)}`] : null,
    needs: 'Enter a whole number from 0 to 999999999.',
    verb: 'Scale',
});

export const updateImage = service => ({
    title: `Update the image of ${service.Spec.Name}`,
    permission: 'update service',
    services: [service],
    text: 'Tasks are replaced in a rolling update, according to the update policy of the service.',
    fields: [{ name: 'image', label: 'Image', value: imageOf(service.Spec.TaskTemplate?.ContainerSpec?.Image) }],
    command: ({ image }) =>
        image.trim() ? ['service', 'update', `--image=${image.trim()}`, serviceArgument(service)] : null,
    needs: 'Enter an image.',
    verb: 'Update',
});

export const restart = service => ({
    title: `Restart ${service.Spec.Name}`,
    permission: 'update service',
    services: [service],
    text: 'All tasks are replaced with identical ones in a rolling update.',
    command: () => ['service', 'update', '--force', serviceArgument(service)],
    verb: 'Restart',
});

export const runJob = service => ({
    title: `Run ${service.Spec.Name} again`,
    permission: 'update service',
    services: [service],
    command: () => ['service', 'run', serviceArgument(service)],
    verb: 'Run',
});

/** @param revision null: the one before the last change */
export const rollBack = (service, revision = null) => ({
    title: revision ? `Roll ${service.Spec.Name} back to revision ${revision}` : `Roll ${service.Spec.Name} back`,
    permission: revision ? 'rollback service' : 'update service',
    services: [service],
    text: revision
        ? 'The service is restored to this revision. Its tasks are replaced in a rolling update.'
        : 'The last change to the service is reverted. Its tasks are replaced in a rolling update.',
    command: () => ['service', 'rollback', ...(revision ? [`--to=${revision}`] : []), serviceArgument(service)],
    verb: 'Roll back',
});

export const promote = service => ({
    title: `Continue the update of ${service.Spec.Name}`,
    permission: 'update service',
    services: [service],
    text: 'The remaining tasks are replaced.',
    command: () => ['service', 'promote', serviceArgument(service)],
    verb: 'Continue update',
});

export const abort = service => ({
    title: `Abort the update of ${service.Spec.Name}`,
    permission: 'update service',
    services: [service],
    text: 'All tasks are rolled back to the revision before the update.',
    command: () => ['service', 'abort', serviceArgument(service)],
    verb: 'Abort update',
});

export const removeService = service => ({
    title: `Remove ${service.Spec.Name}`,
    permission: 'delete service',
    services: [service],
    text: 'The tasks of the service are stopped, and its history is deleted. This cannot be undone.',
    danger: service.Spec.Name,
    command: () => ['service', 'rm', serviceArgument(service)],
    verb: 'Remove',
});

export const removeStack = stack => ({
    title: `Remove the stack ${stack}`,
    permission: 'delete service',
    services: servicesOf(stack),
    text: 'All its services, secrets, configs and networks are removed. Volumes are kept. This cannot be undone.',
    danger: stack,
    command: () => ['stack', 'rm', stack],
    verb: 'Remove',
});

const Availabilities = {
    active: ['Activate', 'The node accepts new tasks again.'],
    pause: ['Pause', 'The node keeps its tasks, but accepts no new ones.'],
    drain: ['Drain', 'The node accepts no new tasks, and its tasks leave it. Jobs that may not restart finish first.'],
};

const VolumesField = {
    name: 'volumes',
    label: 'Volumes',
    options: [
        ['', 'Stay on this node'],
        ['move', 'Move with their tasks'],
    ],
};

export const setAvailability = (node, availability) => ({
    title: `${Availabilities[availability][0]} ${nodeName(node)}`,
    permission: 'update node',
    text: Availabilities[availability][1],
    fields: availability === 'drain' ? [VolumesField] : [],
    command: ({ volumes }) =>
        availability === 'drain'
            ? ['node', 'drain', ...(volumes ? ['--move-volumes'] : []), nodeArgument(node)]
            : ['node', 'update', `--availability=${availability}`, nodeArgument(node)],
    verb: Availabilities[availability][0],
});

export const addLabel = node => ({
    title: `Label ${nodeName(node)}`,
    permission: 'update node',
    fields: [
        { name: 'label', label: 'Label', hint: 'key=value, such as disk=ssd. A label with the same key is replaced.' },
    ],
    command: ({ label }) =>
        /^[^\s=]+=.*$/.test(label.trim())
            ? ['node', 'update', `--label-add=${label.trim()}`, nodeArgument(node)]
            : null,
    needs: 'Enter a label as key=value. The key has no spaces.',
    verb: 'Add',
});

export const removeLabel = (node, key) => ({
    title: `Remove the label ${key} from ${nodeName(node)}`,
    permission: 'update node',
    text: 'Tasks whose constraints require the label are stopped on this node and rescheduled.',
    command: () => ['node', 'update', `--label-rm=${key}`, nodeArgument(node)],
    verb: 'Remove',
});

export const promoteNode = node => ({
    title: `Promote ${nodeName(node)} to manager`,
    permission: ['update node', 'update node-role'],
    text: 'Managers store the cluster state and need a quorum: three managers tolerate one failure, five tolerate two.',
    command: () => ['node', 'promote', nodeArgument(node)],
    verb: 'Promote',
});

export const demoteNode = node => ({
    title: `Demote ${nodeName(node)} to worker`,
    permission: ['update node', 'update node-role'],
    isPossible: [...cluster.nodes.values()].some(other => other.ID !== node.ID && other.Spec.Role === 'manager'),
    text: 'The node stops being a manager. Its tasks keep running.',
    danger: nodeName(node),
    command: () => ['node', 'demote', nodeArgument(node)],
    verb: 'Demote',
});

export const removeNode = node => ({
    title: `Remove ${nodeName(node)} from the cluster`,
    permission: 'delete node',
    text:
        node.Status.State === 'down'
            ? 'To return, the node must join the cluster again.'
            : 'The node is not down. Its tasks are replaced on other nodes. To return, the node must join again.',
    danger: nodeName(node),
    command: () => ['node', 'rm', ...(node.Status.State === 'down' ? [] : ['--force']), nodeArgument(node)],
    verb: 'Remove',
});

/** @param kind network, secret or config */
export const removeThing = (kind, name, id) => ({
    title: `Remove the ${kind} ${name}`,
    permission: `delete ${kind}`,
    text: 'This cannot be undone.',
    danger: name,
    command: () => [kind, 'rm', named(name, id)],
    verb: 'Remove',
});

/** A command that the managers propose. */
export const proposed = command => ({
    title: 'Apply the suggested fix',
    permission: 'update node',
    // Other commands, such as the replacement of a node, have no dry run, and are only shown.
    isPossible: command[0] === 'node' && command[1] === 'update',
    command: () => command,
});
