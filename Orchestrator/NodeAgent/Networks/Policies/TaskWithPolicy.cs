using System.Net;

namespace Orchestrator.NodeAgent.Networks.Policies;

/// <summary>A task of this node whose service has a network policy, like a Kubernetes NetworkPolicy.</summary>
/// <param name="Addresses">its IPv4 and IPv6 addresses on all its networks</param>
internal sealed record TaskWithPolicy(
    TaskId Id, ServiceId Service, ImmutableArray<IPAddress> Addresses, NetworkPolicy Policy)
{
    private static readonly ServiceId UnknownService = new("unlisted");

    private static readonly NetworkPolicy DenyAll = new() { RestrictsCallers = true }; // an empty ingress allow-list

    /// <summary>Finds the local tasks with a policy in the network state that the managers last sent. Pure.</summary>
    /// <param name="previous">the last result, from which the tasks of a removed service keep their policy</param>
    internal static ImmutableArray<TaskWithPolicy> AllOf(
        DesiredNetworkState desired, ImmutableArray<TaskWithPolicy> previous)
    {
        var snapshot = desired.View;
        if (previous.IsEmpty && snapshot.Services.Values.All(service => service.Policy is null))
            return [];
        var previousById = previous.ToDictionary(task => task.Id);
        var tasks = new List<TaskWithPolicy>();
        foreach (var task in snapshot.Tasks.Values.Where(task => task.Node == snapshot.Self && !task.IsStandalone))
        {
            var policy = snapshot.Services.TryGetValue(task.Service.Value, out var service)
                ? service.Policy
                : previousById.GetValueOrDefault(task.Id)?.Policy;
            if (policy is not null)
                tasks.Add(new TaskWithPolicy(task.Id, task.Service, [.. task.Addresses.Ips()], policy));
        }

        // A task that this node has set up, but that the managers' state does not list, keeps its last policy.
        var unlisted = desired.PreparedTasks.Values
            .Where(task => !task.IsStandalone && !snapshot.Tasks.ContainsKey(task.Task.Value))
            .Select(task => previousById.GetValueOrDefault(task.Task) ?? DenyIfUnknown(task, snapshot))
            .OfType<TaskWithPolicy>().OrderBy(task => task.Id.Value, StringComparer.Ordinal).ToArray();
        if (unlisted.Length == 0)
            return [.. tasks];

        // Skip an unlisted task if its address is in use: the managers may have reassigned it to another task.
        var usedAddresses = snapshot.Tasks.Values.SelectMany(task => task.Addresses).Ips().ToHashSet();
        foreach (var task in unlisted)
            if (task.Addresses.All(usedAddresses.Add)) // also claims them against later unlisted tasks
                tasks.Add(task);
        return [.. tasks];
    }

    /// <summary>After a reboot without managers, the saved network state may predate a task, so its service is unknown.
    /// To fail closed, the task denies all ingress if any service on its networks has an allow-list.</summary>
    private static TaskWithPolicy? DenyIfUnknown(TaskNetworks task, NetworkView snapshot)
    {
        var sharesNetworkWithAllowList = snapshot.Services.Values
            .Where(service => service.Policy is { RestrictsCallers: true }).SelectMany(service => service.Endpoints)
            .Any(endpoint => task.Networks.Any(joined => joined.Network.Id == endpoint.Network));
        return sharesNetworkWithAllowList ? new(task.Task, UnknownService, [.. task.Addresses.Ips()], DenyAll) : null;
    }
}
