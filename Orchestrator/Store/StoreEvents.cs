using System.Globalization;
using Orchestrator.Model;

namespace Orchestrator.Store;

/// <summary>What a transaction did to the objects that people know, as events. Pure.</summary>
internal static class StoreEvents
{
    /// <summary>Characters of a task's error that an event keeps.</summary>
    private const int MostOfError = 300;

    /// <param name="before">the state that the transaction was applied to</param>
    /// <param name="after">the state that came of it</param>
    public static EventLog After(StateSnapshot before, Transaction transaction, StateSnapshot after)
    {
        var at = MomentOf(before.Events, transaction);
        // Managers of older versions have told none until now: from here on all of them have the same.
        if (before.Level < Formats.Events && after.Level >= Formats.Events && before.Cluster is not null)
            return EventLog.Behind(after.Index, at);
        List<ClusterEvent>? news = null;
        void Tell(string type, string action, string subject, ImmutableSortedDictionary<string, string> attributes) =>
            (news ??= []).Add(new ClusterEvent
            {
                Place = new EventPlace { Index = after.Index, Number = news.Count },
                At = at,
                Type = type,
                Action = action,
                Subject = subject,
                Attributes = attributes,
            });
        foreach (var change in transaction.Changes)
            if (change.Kind == ChangeKind.Require)
                continue;
            else if (change.Table == Table.Tasks)
            {
                if (change.Value is ServiceTask task && IsTold(before.Task(task.Id), task.Status.State))
                    Tell("task", task.Status.State.Word(), task.Key, OfTask(task, after));
            }
            else if (change.Table == Table.Volumes)
            {
                var (old, next) = (before.Volumes.GetValueOrDefault(change.Key), (Volume?)change.Value);
                var volume = (next ?? old)!;
                var attributes = StringMap.Empty.Add("name", volume.Name).Add("node", volume.Hostname);
                if (old is null || next is null)
                    Tell("volume", old is null ? "create" : "remove", volume.Name, attributes);
                else if (old.IsStale != next.IsStale)
                    Tell("volume", "update", volume.Name, attributes.Add("stale", next.IsStale ? "true" : "false"));
                if (next is { Warning.Length: > 0 } && next.Warning != old?.Warning)
                    Tell("volume", "warning", volume.Name, attributes.Add("message", next.Warning));
            }
            else if (TypeOf(change.Table) is { } type)
            {
                before.TryFind(change.Table, change.Key, out var old);
                after.TryFind(change.Table, change.Key, out var next);
                var action = old is null ? "create" : next is null ? "remove" : "update";
                Tell(type, action, change.Key, Attributes(old, next));
            }
        if (transaction.Leader.Length > 0 && after.Nodes.GetValueOrDefault(transaction.Leader) is { } leader)
            Tell("node", "update", leader.Key, Named(leader).AddChange("leader", "false", "true"));
        return news is null ? before.Events : before.Events.With(news);
    }

    /// <summary>When it was proposed, or about that, when an older version did it; never back in time.</summary>
    private static DateTimeOffset MomentOf(EventLog events, Transaction transaction)
    {
        var at = transaction.At;
        if (at == default)
            foreach (var change in transaction.Changes)
                if (change.Value is { Meta.UpdatedAt: var updated } && updated > at)
                    at = updated;
        return at > events.NewestAt ? at : events.NewestAt;
    }

    /// <summary>It runs, or has come to its end; all between is on the way there.</summary>
    private static bool IsTold(ServiceTask? old, TaskState state) =>
        state >= TaskState.Running && state != old?.Status.State;

    /// <summary>Null for what people are told nothing of.</summary>
    private static string? TypeOf(Table table) => table switch
    {
        Table.Services => "service",
        Table.Nodes => "node",
        Table.Networks => "network",
        Table.Secrets => "secret",
        Table.Configs => "config",
        Table.Clusters or Table.Revisions or Table.Tasks or Table.Containers or Table.PageTokens or Table.Hooks
            or Table.ServiceHooks or Table.Volumes => null,
    };

    private static ImmutableSortedDictionary<string, string> OfTask(ServiceTask task, StateSnapshot state)
    {
        var attributes = StringMap.Empty
            .Add("name", state.NameOf(task))
            .Add("service", state.SpecOf(task).Name);
        if (task.NodeId is { } id)
            attributes = attributes.Add("node", state.Node(id)?.Description.Hostname ?? id.Value);
        if (task.Status.Container?.ExitCode is { } code)
            attributes = attributes.Add("exitcode", code.ToString(CultureInfo.InvariantCulture));
        return task.Status.Error is { Length: > 0 } error
            ? attributes.Add("error", error.Length > MostOfError ? error[..MostOfError] + "…" : error)
            : attributes;
    }

    private static ImmutableSortedDictionary<string, string> Attributes(IStoreObject? old, IStoreObject? next) =>
        (old, next) switch
        {
            (Service before, Service after) => OfService(before, after),
            (Node before, Node after) => OfNode(before, after),
            _ => Named((next ?? old)!),
        };

    private static ImmutableSortedDictionary<string, string> OfService(Service old, Service next) => Named(next)
        .AddChange("image", old.Spec.Template.Container.Image, next.Spec.Template.Container.Image)
        .AddChange("replicas", Text(old.Spec.Mode.Replicas), Text(next.Spec.Mode.Replicas))
        .AddChange("updatestate", old.UpdateStatus?.State.Word() ?? "", next.UpdateStatus?.State.Word() ?? "");

    private static ImmutableSortedDictionary<string, string> OfNode(Node old, Node next) => Named(next)
        .AddChange("availability", old.Spec.Availability.Word(), next.Spec.Availability.Word())
        .AddChange("role", old.Spec.Role.Word(), next.Spec.Role.Word())
        .AddChange("state", old.Status.State.Word(), next.Status.State.Word());

    private static ImmutableSortedDictionary<string, string> AddChange(
        this ImmutableSortedDictionary<string, string> attributes, string name, string old, string next)
    {
        if (old == next)
            return attributes;
        if (old.Length > 0)
            attributes = attributes.Add($"{name}.old", old);
        return next.Length > 0 ? attributes.Add($"{name}.new", next) : attributes;
    }

    private static ImmutableSortedDictionary<string, string> Named(IStoreObject value) => StringMap.Empty.Add(
        "name", value switch
        {
            Service service => service.Spec.Name,
            Node node => node.Description.Hostname,
            SwarmNetwork network => network.Spec.Name,
            TaskFile file => file.Name,
            _ => "",
        });

    private static string Text(ulong number) => number.ToString(CultureInfo.InvariantCulture);
}
