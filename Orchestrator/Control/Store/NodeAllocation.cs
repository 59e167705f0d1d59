using System.Numerics;

namespace Orchestrator.Control.Store;

/// <summary>The total reservations on one node. The store keeps it current, so no decision scans the tasks.</summary>
public sealed record NodeAllocation
{
    public static NodeAllocation None { get; } = new();

    /// <summary>Tasks that hold resources (assigned to running), and active standalone containers.</summary>
    public int Tasks { get; init; }

    public long NanoCpus { get; init; }

    public long MemoryBytes { get; init; }

    /// <summary>The reserved amount of each kind of generic resource, such as GPUs.</summary>
    public ImmutableSortedDictionary<string, long> Generic { get; init; } =
        ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

    /// <summary>The number of tasks that hold each device, keyed by <c>kind=ID</c>. It may exceed 1.</summary>
    public ImmutableSortedDictionary<string, int> Units { get; init; } =
        ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal);

    /// <summary>The number of users of each host port. Two tasks may hold one port while one of them stops.</summary>
    public ImmutableSortedDictionary<HostPort, int> Ports { get; init; } =
        ImmutableSortedDictionary<HostPort, int>.Empty;

    public bool HasUnit(GenericResource unit) => Units.ContainsKey(DeviceKey(unit));

    public bool IsFree(HostPort port)
    {
        foreach (var used in Ports.Keys)
            if (used.ClashesWith(port))
                return false;
        return true;
    }

    /// <param name="sign">+1 adds the task, -1 removes it</param>
    public NodeAllocation WithTask(ServiceSpec spec, ServiceTask task, int sign)
    {
        var next = With(spec, task.Allocation, sign);
        foreach (var port in HostPort.DynamicOf(task, spec))
            next = next with { Ports = Add(next.Ports, port, sign) };
        return next;
    }

    /// <summary>Counts a task that has not started, and so has reported no dynamic ports.</summary>
    /// <param name="allocation">the devices and host ports that the scheduler chose for the task</param>
    public NodeAllocation With(ServiceSpec spec, TaskAllocation? allocation, int sign)
    {
        var reserved = spec.Template.TotalReservations();
        var next = this with
        {
            Tasks = Tasks + sign,
            NanoCpus = NanoCpus + (sign * (reserved?.NanoCpus ?? 0)),
            MemoryBytes = MemoryBytes + (sign * (reserved?.MemoryBytes ?? 0)),
        };
        foreach (var resource in reserved?.Generic ?? [])
            next = next with { Generic = Add(next.Generic, resource.Kind, sign * resource.Count) };
        if (spec.Endpoint is not null)
            foreach (var port in HostPort.Of(spec))
                next = next with { Ports = Add(next.Ports, port, sign) };
        if (allocation is not null)
            next = next.WithDevicesAndPorts(allocation, sign);
        Invariant.Require(next.Tasks >= 0, "a node's task count is never negative");
        return next;
    }

    public NodeAllocation With(StandaloneContainer container, int sign) => !container.IsActive ? this : this with
    {
        Tasks = Tasks + sign,
        NanoCpus = NanoCpus + (sign * container.Reservations.NanoCpus),
        MemoryBytes = MemoryBytes + (sign * container.Reservations.MemoryBytes),
        Ports = container.Ports.Concat(container.BoundPorts)
            .Aggregate(Ports, (ports, port) => Add(ports, HostPort.Of(port), sign)),
    };

    private NodeAllocation WithDevicesAndPorts(TaskAllocation allocation, int sign)
    {
        var next = this;
        foreach (var device in allocation.Generic.Where(resource => resource.Unit.Length > 0))
            next = next with { Units = Add(next.Units, DeviceKey(device), sign) };
        foreach (var port in allocation.Ports)
            next = next with { Ports = Add(next.Ports, HostPort.Of(port), sign) };
        return next;
    }

    private static string DeviceKey(GenericResource unit) => $"{unit.Kind}={unit.Unit}";

    private static ImmutableSortedDictionary<TKey, T> Add<TKey, T>(
        ImmutableSortedDictionary<TKey, T> sums, TKey key, T amount) where TKey : notnull where T : struct, INumber<T>
    {
        var sum = sums.GetValueOrDefault(key) + amount;
        return T.IsZero(sum) ? sums.Remove(key) : sums.SetItem(key, sum);
    }
}
