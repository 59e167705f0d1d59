/** What people type to see less: words, each of which has to fit. */
import { cluster, kept, tasksOf, tasksOn } from './cluster.js';
import { isFailedManager, isOver, kindOf, nodeName, stateOfNode, stateOfTask } from './states.js';

const Subjects = ['service', 'node', 'label', 'state'];

/** Words, with the subject that was named before a colon: node:host1. */
function wordsOf(text) {
    return text
        .toLowerCase()
        .split(/\s+/)
        .filter(Boolean)
        .map(word => {
            const at = word.indexOf(':');
            const subject = word.slice(0, at);
            return Subjects.includes(subject) ? { subject, text: word.slice(at + 1) } : { subject: '', text: word };
        });
}

const has = (text, part) => (text ?? '').toLowerCase().includes(part);

/** tier=front fits any label with that beginning; without an equals sign a part is enough. */
const hasLabel = (labels, part) =>
    Object.entries(labels ?? {}).some(([key, value]) =>
        part.includes('=') ? `${key}=${value}`.toLowerCase().startsWith(part) : has(`${key}=${value}`, part),
    );

function fitsService(service, word) {
    return (
        service !== undefined
        && (((word.subject === '' || word.subject === 'service') && has(service.Spec.Name, word.text))
            || ((word.subject === '' || word.subject === 'label') && hasLabel(service.Spec.Labels, word.text)))
    );
}

function fitsNode(node, word) {
    return (
        node !== undefined
        && (((word.subject === '' || word.subject === 'node')
            && (has(nodeName(node), word.text) || node.ID.startsWith(word.text)))
            || ((word.subject === '' || word.subject === 'label') && hasLabel(node.Spec.Labels, word.text)))
    );
}

const hasState = (task, word) => stateOfTask(task) === word.text || kindOf(task) === word.text;

/** Whether one of the tasks has the state, or currently links its service or node to the other kind of object. */
function anyTaskFits(tasks, word) {
    const fits = {
        state: task => hasState(task, word),
        node: task => !isOver(task) && fitsNode(cluster.nodes.get(task.NodeID), word),
        service: task => !isOver(task) && fitsService(cluster.services.get(task.ServiceID), word),
    }[word.subject];
    return fits !== undefined && [...tasks].some(fits);
}

/** Thousands of tasks share few services and nodes: each of those is looked at once. */
export function taskFilter(text) {
    const words = wordsOf(text);
    if (words.length === 0) return () => true;
    const known = words.map(() => new Map());
    return task =>
        words.every((word, i) => {
            if (word.subject === 'state') return hasState(task, word);
            if (word.subject !== 'node' && word.subject !== 'label' && has(task.Name, word.text)) return true;
            const remembered = (all, id, fits) => {
                if (!id) return false;
                if (!known[i].has(id)) known[i].set(id, fits(all.get(id), word));
                return known[i].get(id);
            };
            return (
                remembered(cluster.services, task.ServiceID, fitsService)
                || remembered(cluster.nodes, task.NodeID, fitsNode)
            );
        });
}

export function serviceFilter(text) {
    const words = wordsOf(text);
    return service =>
        words.every(
            word =>
                fitsService(service, word)
                || anyTaskFits(tasksOf(service.ID), word)
                || (word.subject === '' && has(service.Spec.TaskTemplate?.ContainerSpec?.Image, word.text)),
        );
}

export function nodeFilter(text) {
    const words = wordsOf(text);
    const stateOf = node => (isFailedManager(node) ? 'unreachable' : stateOfNode(node));
    return node =>
        words.every(
            word =>
                fitsNode(node, word)
                || (word.subject === 'state' && stateOf(node) === word.text)
                || anyTaskFits(tasksOn(node.ID), word),
        );
}

/** Events outlive their objects, so names come from the attributes. Only labels need the object. */
export function eventFilter(text) {
    const words = wordsOf(text);
    const labels = {
        service: new Map([...cluster.services.values()].map(service => [service.Spec.Name, service.Spec.Labels])),
        node: new Map([...cluster.nodes.values()].map(node => [node.Description.Hostname, node.Spec.Labels])),
    };
    return ({ Type: type, Action: action, Actor: { Attributes: attributes }, all }) => {
        const nameOf = kind => (type === kind ? attributes.name : attributes[kind]);
        return words.every(({ subject, text: part }) => {
            if (subject === 'state') return [action, attributes['state.new']].includes(part);
            if (subject === 'label')
                return ['service', 'node'].some(kind => hasLabel(labels[kind].get(nameOf(kind)), part));
            return has(subject ? nameOf(subject) : all, part);
        });
    };
}

/** For things that have but a text. */
export function textFilter(text) {
    const words = text.toLowerCase().split(/\s+/).filter(Boolean);
    return other => words.every(word => has(other, word));
}

/** What the field offers while people type. */
export const suggestions = kept(() => {
    const labels = new Set();
    for (const one of [...cluster.services.values(), ...cluster.nodes.values()])
        for (const [key, value] of Object.entries(one.Spec.Labels ?? {}))
            if (!/\s/.test(key + value) && labels.size < 50) labels.add(`label:${key}=${value}`);
    return [
        ...[...cluster.services.values()].slice(0, 100).map(service => `service:${service.Spec.Name}`),
        ...[...cluster.nodes.values()].slice(0, 100).map(node => `node:${nodeName(node)}`),
        ...labels,
    ];
});
