using Orchestrator.Client.Commands.Stacks;

namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>Plans the rollback of an import: services return from swarmnet (<c>New</c>) to Docker Swarm (<c>Old</c>).
/// The plan lists the swarmnet services to remove, and the node that now has the data of each replica (slot).</summary>
/// <remarks>A unit is a stack, or a service outside any stack. A cutover passes through Stopping (in Swarm), Switching
/// and Moved. A rollback enters Returning when Swarm restarts the service. It can start from any phase.</remarks>
internal sealed class SwarmRollbackPlan
{
    private readonly ImportState _state;

    public SwarmRollbackPlan(ImportState state, IReadOnlyList<string> units)
    {
        _state = state;
        var cutOver = state.ServicesOf(units).Where(service => service.Record is not null).ToList();
        Units = [.. cutOver.Select(service => service.CutoverUnit).Distinct()];
        ServicesToRemove =
            [.. state.New.Services.Where(service => WasImported(service, cutOver) || IsInPlannedStack(service))];
        Findings.AddRange(state.OtherClusterBlockers(cutOver));
        foreach (var service in cutOver)
            AddStep(service);
        AddServiceFindings(cutOver, notCutOver: state.ServicesOf(units).Except(cutOver));
        Findings.AddRange(RemainingSwarmnetTasks(state.New).Where(remaining => remaining.IsStuck)
            .Select(remaining => ImportFinding.Blocker(string.Join(", ", Units), remaining.Text)));
        AddLinkFindings();
        Findings = [.. Findings.Distinct()];
    }

    /// <summary>The requested units that are at least partly cut over.</summary>
    public IReadOnlyList<string> Units { get; }

    public List<RollbackStep> Services { get; } = [];

    public IReadOnlyList<ServiceDto> ServicesToRemove { get; }

    public List<ImportFinding> Findings { get; } = [];

    /// <summary>Finds a swarmnet service that the plan would not remove, so that both systems would run it.</summary>
    public ServiceDto? FindUnplannedService(IEnumerable<ServiceDto> services) => services.FirstOrDefault(service =>
        Services.Exists(step => step.Service.Name == service.Spec.Name)
        && ServicesToRemove.All(item => item.Id != service.Id));

    /// <summary>The swarmnet tasks and containers that may still write data, in a refreshed cluster state.</summary>
    public IEnumerable<RemainingTask> RemainingSwarmnetTasks(NewCluster cluster)
    {
        var removedServiceIds = Services.SelectMany(step => step.Record.Removed).ToHashSet();
        var names = Services.Select(step => step.Service.Name).ToHashSet();
        var swarmNodesWithData = Services.Where(step => step.Record.HasLeftSwarm).SelectMany(step => step.Nodes);
        return new RemainingTasks(cluster, cluster.Engines, _state.New.HostnameOf, _state.AssumedDown.Contains).Of(
            cluster.Tasks.Where(task => removedServiceIds.Contains(task.ServiceId ?? "")),
            item => item.IsSwarmnet && (removedServiceIds.Contains(item.ServiceId) || names.Contains(item.ServiceName)),
            swarmNodesWithData.Select(_state.HostOf).OfType<string>()).Distinct();
    }

    /// <summary>The tasks that an interrupted cutover is still stopping. A rollback now would duplicate them.</summary>
    /// <remarks>Unreachable nodes do not delay the rollback here, because swarmnet never ran the service.</remarks>
    public IEnumerable<RemainingTask> RemainingSwarmTasks(OldSwarm swarm, HostContainers engines)
    {
        var stopping = Services.Select(step => step.Service)
            .Where(service => service.Record!.Phase == CutoverPhase.Stopping).ToList();
        return new RemainingTasks(swarm, engines, _state.HostOf, isAssumedDown: _ => true).Of(
            stopping.SelectMany(swarm.TasksOf),
            container => stopping.Exists(service => service.Id == container.ServiceId), dataHosts: []);
    }

    private bool WasImported(ServiceDto service, List<OldService> cutOver) =>
        cutOver.Exists(original => _state.New.Service(original.Name) == service);

    private bool IsInPlannedStack(ServiceDto service) => StackNames.Of(service) is { } stack && Units.Contains(stack);

    private void AddServiceFindings(List<OldService> cutOver, IEnumerable<OldService> notCutOver)
    {
        foreach (var added in ServicesToRemove.Where(service => !WasImported(service, cutOver)))
            Findings.Warn(ImportRisks.Changed, $"service {added.Spec.Name}",
                "it was added in swarmnet, and is removed with its stack");
        foreach (var service in notCutOver.Where(service => !_state.Old.IsJob(service)))
            if (_state.New.Service(service.Name) is { } imported && !ServicesToRemove.Contains(imported))
                Findings.Add(ImportFinding.InBothSystems(service));
    }

    /// <summary>Reports stacks left in swarmnet that share a network, name or data with a rolled-back one.</summary>
    private void AddLinkFindings()
    {
        foreach (var link in UnitLinks.Of(_state))
            if (link.OtherEnd(Units) is { } other && _state.ServicesOf([other]).Any(item => item.HasLeftSwarm))
                Findings.Warn(link.Risk, other, $"it would stay in swarmnet, but {link.Text}: roll them back together");
    }

    private void AddStep(OldService service)
    {
        var imported = _state.New.Service(service.Name);
        var removedServiceIds = service.Record!.Removed.Union(ServicesToRemove.Select(item => item.Id));
        var record = service.Record with { Removed = [.. removedServiceIds] };
        if (record.HasLeftSwarm || imported is not null) // otherwise swarmnet has not touched the data
            record = record with
            {
                // The service is about to leave swarmnet, so it is no longer Moved. If the rollback is interrupted,
                // the phase Switching lets a cutover create it there again.
                Phase = record.IsRollingBack ? record.Phase : CutoverPhase.Switching,
                SlotNodes = new RollbackData(_state, service, ServicesToRemove, Findings).LocateSlots(),
            };
        if (imported is not null && ImageAndMounts(imported.Spec) != ImageAndMounts(service.Spec))
            Findings.Warn(ImportRisks.Changed, service.Subject, "its image or mounts "
                + "were changed in swarmnet, and Swarm starts the earlier ones, which may not suit the present data");
        var hasDataPerSlot = TaskStorage.Of(service, _state.New).Any(storage => storage.IsOnHost && storage.IsPerSlot);
        Services.Add(new RollbackStep(service, record, hasDataPerSlot));
    }

    private static string ImageAndMounts(ServiceSpecDto spec) => spec.TaskTemplate?.ContainerSpec?.Image?.Split('@')[0]
        + ImportState.Join(spec.Mounts().Select(mount => $" {mount.Source}:{mount.Target}"));
}
