using Orchestrator.Control.Jobs;
using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Quotas;

/// <summary>The resources that services are charged for. Pure.</summary>
/// <remarks>Decimal, because the product of two valid numbers can exceed 64 bits.</remarks>
public readonly record struct QuotaUsage(decimal NanoCpus, decimal MemoryBytes, decimal Tasks, decimal Ports)
{
    public static QuotaUsage operator +(QuotaUsage a, QuotaUsage b) =>
        new(a.NanoCpus + b.NanoCpus, a.MemoryBytes + b.MemoryBytes, a.Tasks + b.Tasks, a.Ports + b.Ports);

    public static QuotaUsage operator -(QuotaUsage a, QuotaUsage b) =>
        new(a.NanoCpus - b.NanoCpus, a.MemoryBytes - b.MemoryBytes, a.Tasks - b.Tasks, a.Ports - b.Ports);

    public static QuotaUsage Of(StateSnapshot state, string ns)
    {
        var services = ns == Namespaces.Default
            ? state.Services.Values.Where(service => service.Namespace.Length == 0)
            : state.IndexEntries.StartingWith($"{IndexKey.OnNamespace(ns)}{(int)Table.Services}/")
                .Select(entry => state.Services[entry.Value]);
        return services.Aggregate(default(QuotaUsage), (sum, service) => sum + Of(state, service));
    }

    public static QuotaUsage Of(StateSnapshot state, Service service)
    {
        if (DetachedJobs.HasFinished(service))
            return default;
        var specs = SpecsInUse(state, service);
        return service.Spec.Mode.IsGlobal
            ? Of(specs, specs.Max(spec => EligibleNodes(state, spec)))
            : Of(specs, state.ScaledSpecOf(service).Mode.Concurrency);
    }

    public static QuotaUsage Of(StateSnapshot state, Service service, decimal tasks) =>
        Of(SpecsInUse(state, service), tasks);

    /// <summary>The main container's limit.</summary>
    public static long CpuLimit(ServiceSpec spec) => spec.Template.Resources?.Limits?.NanoCpus ?? 0;

    public static long MemoryLimit(ServiceSpec spec) => spec.Template.Resources?.Limits?.MemoryBytes ?? 0;

    /// <summary>Charges the reservation if it exceeds the limit, because no other task can use that capacity.</summary>
    private static long Cpu(ServiceSpec spec) => spec.Template.Peak(
        resources => Math.Max(resources?.Limits?.NanoCpus ?? 0, resources?.Reservations?.NanoCpus ?? 0));

    private static long Memory(ServiceSpec spec) => spec.Template.Peak(
        resources => Math.Max(resources?.Limits?.MemoryBytes ?? 0, resources?.Reservations?.MemoryBytes ?? 0));

    /// <summary>Charges every task the highest limits in use, because a paused update keeps old tasks.</summary>
    /// <remarks>Ingress ports are counted only for the current spec, which is the first.</remarks>
    private static QuotaUsage Of(ServiceSpec[] specs, decimal tasks) => new(
        tasks * specs.Max(Cpu), tasks * specs.Max(Memory), tasks,
        PortCount(specs[0], PublishMode.Ingress) + specs.Max(spec => PortCount(spec, PublishMode.Host)));

    /// <returns>the current spec first</returns>
    private static ServiceSpec[] SpecsInUse(StateSnapshot state, Service service)
    {
        var inUse = state.ActiveTasksOf(service.Id)
            .Where(task => !task.Status.State.IsTerminal())
            .Select(task => (ulong?)task.Revision)
            .Append(service.UpdateStatus is { State: UpdateState.Updating } update ? update.From : null);
        return
        [
            service.Spec,
            .. inUse.OfType<ulong>().Distinct().Select(number => state.Revision(service.Id, number)?.Spec)
                .OfType<ServiceSpec>(),
        ];
    }

    /// <summary>Includes down and drained nodes, because no quota is checked when they get their task back.</summary>
    private static int EligibleNodes(StateSnapshot state, ServiceSpec spec) => state.Nodes.Values.Count(
        node => NodeEligibility.Allows(node, spec) && !SecurityFilters.Excludes(spec.Restrictions, node));

    private static long PortCount(ServiceSpec spec, PublishMode mode) =>
        spec.Endpoint?.Ports.Count(port => port.Mode == mode) ?? 0;
}
