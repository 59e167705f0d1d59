using System.Globalization;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Api.Common;

/// <summary>Resolves a user's reference to an object: by exact id, then exact name, then unique id prefix.</summary>
internal static class Lookups
{
    private const int MaxListed = 5;

    public static T Find<T>(StateSnapshot state, StoredKind<T> kind, string text) where T : class, IStoreObject =>
        state.All(kind).GetValueOrDefault(text) ?? state.Named(kind, text)
        ?? ByPrefix(kind.Name, text, state.All(kind));

    public static Service Service(StateSnapshot state, string text) => Find(state, StoredKinds.Services, text);

    /// <summary>Finds a cluster network, not a node-local one.</summary>
    public static SwarmNetwork Network(StateSnapshot state, string text) => Find(state, StoredKinds.Networks, text);

    public static bool HasNetwork(StateSnapshot state, string text) =>
        state.Networks.ContainsKey(text) || state.NetworkNamed(text) is not null;

    public static Secret Secret(StateSnapshot state, string text) => Find(state, StoredKinds.Secrets, text);

    public static Config Config(StateSnapshot state, string text) => Find(state, StoredKinds.Configs, text);

    public static EventWebhook EventWebhook(StateSnapshot state, string text) =>
        Find(state, StoredKinds.EventWebhooks, text);

    public static Node Node(StateSnapshot state, string text)
    {
        if (state.Nodes.TryGetValue(text, out var node))
            return node;
        var named = state.Nodes.Values.Where(candidate => IsNamed(candidate, text)).ToArray();
        return named.Length switch
        {
            0 => ByPrefix("node", text, state.Nodes),
            1 => named[0],
            _ => throw Ambiguous("node", text, named),
        };
    }

    /// <summary>A name such as <c>web.1</c> selects the slot's desired task, or else its newest one.</summary>
    public static ServiceTask Task(StateSnapshot state, string text) =>
        state.Tasks.GetValueOrDefault(text) ?? InSlot(state, text) ?? ByPrefix("task", text, state.Tasks);

    private static ServiceTask? InSlot(StateSnapshot state, string text)
    {
        var dot = text.LastIndexOf('.');
        return dot > 0 && state.ServiceNamed(text[..dot]) is { } service
            && int.TryParse(text.AsSpan(dot + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var slot)
            ? state.TasksOf(service.Id).Values.Where(task => task.Slot == slot)
                .MaxBy(task => (task.IsDesiredToRun(), task.Meta.CreatedAt, task.Key))
            : null;
    }

    private static bool IsNamed(Node node, string text) =>
        text.Equals(node.Description.Hostname, StringComparison.OrdinalIgnoreCase)
        || (node.Spec.Name.Length > 0 && text.Equals(node.Spec.Name, StringComparison.OrdinalIgnoreCase));

    private static T ByPrefix<T>(string kind, string text, SortedMap<T> table) where T : IStoreObject
    {
        var found = text.Length == 0
            ? []
            : table.Where(row => row.Key.StartsWith(text, StringComparison.Ordinal)).Select(row => row.Value).ToArray();
        return found.Length switch
        {
            0 => throw ApiException.Missing($"{kind} {text} not found"),
            1 => found[0],
            _ => throw Ambiguous(kind, text, found),
        };
    }

    private static ApiException Ambiguous<T>(string kind, string text, T[] found) where T : IStoreObject
    {
        var list = string.Join(", ", found.Take(MaxListed).Select(match => Describe(match)));
        var more = found.Length > MaxListed ? ", …" : "";
        return ApiException.Bad($"{kind} {text} is ambiguous ({found.Length} matches found): {list}{more}. Specify one "
            + $"by its ID{StaleNodeHint(found)}");
    }

    private static string Describe(IStoreObject match) => match switch
    {
        Node node => $"{node.Id} ({node.Description.Hostname}, {node.Status.State.Name()})",
        { UniqueName: { } name } => $"{match.Key} ({name})",
        _ => match.Key,
    };

    /// <summary>A host that rejoined is a new node, and its old node remains until a user removes it.</summary>
    private static string StaleNodeHint<T>(T[] found)
    {
        var nodes = found.OfType<Node>().ToLookup(node => node.IsDown);
        return nodes[true].FirstOrDefault() is { } lost
            && nodes[false].Any(node => node.Description.Hostname == lost.Description.Hostname)
            ? $"; if {lost.Id} is left over from before this host joined again: swarmnet node rm {lost.Id}"
            : "";
    }
}
