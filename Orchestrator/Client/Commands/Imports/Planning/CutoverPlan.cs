using Orchestrator.Client.Commands.Tasks;

namespace Orchestrator.Client.Commands.Imports.Planning;

/// <param name="Record">the cutover state to store in the Swarm service</param>
/// <param name="DataHosts">empty for a service without data on a host</param>
internal sealed record ServiceMove(
    OldService Old, ServiceSpecDto Spec, CutoverRecord Record, IReadOnlyList<string> DataHosts);

/// <summary>Plans the cutover (migration) from Docker Swarm ("old") to swarmnet ("new") for units that move together. A
/// unit is a stack, or a service outside a stack. After an interruption, a new plan has the remaining steps.</summary>
internal sealed class CutoverPlan
{
    private readonly ImportState _state;

    private CutoverPlan(ImportState state, List<string> units, ImmutableArray<UnitLink> links)
    {
        (_state, Units) = (state, units);
        var all = state.ServicesOf(units);
        var services = all.Where(service => !state.Old.IsJob(service)).ToList();
        var data = new DataPlanner(state, services);
        Bindings = data.Bindings;
        Findings.AddRange(state.OtherClusterBlockers(services));
        foreach (var job in all.Except(services))
            AddJobFinding(job);
        foreach (var service in services)
            AddService(service, data);
        Findings.AddRange(data.Findings);
        var onUnreachableNodes = LingeringTasks(state.Old, state.New.Engines).Where(task => task.IsStuck);
        Findings.AddRange(onUnreachableNodes.Select(task => ImportFinding.Blocker(Title, task.Text)));
        AddLinkFindings(links);
        AddAttachedContainerFindings(services);
        Findings = [.. Findings.Distinct()];
    }

    public IReadOnlyList<string> Units { get; }

    public string Title => string.Join(", ", Units);

    public List<ServiceMove> Services { get; } = [];

    public IReadOnlyList<VolumeBinding> Bindings { get; } // the node that has each local volume's data

    public List<ImportFinding> Findings { get; } = [];

    /// <summary>The user has accepted the warnings: each unit has begun, and is not rolling back.</summary>
    public bool IsInProgress => Services.Count > 0 && Services.GroupBy(move => move.Old.CutoverUnit)
        .All(unit => unit.Any(move => move.Old.Record is { IsRollingBack: false }));

    /// <summary>Plans the units still in Swarm. Those that share networks, names or data get one plan.</summary>
    public static IReadOnlyList<CutoverPlan> For(ImportState state, IEnumerable<string> units)
    {
        var links = UnitLinks.Of(state);
        var groups = UnitLinks.Groups(units.Where(unit => !state.IsMoved(unit)), links); // IsMoved: cutover complete
        return [.. groups.Select(group => new CutoverPlan(state, group, links))];
    }

    public static IEnumerable<ImportFinding> GlobalFindings(ImportState state)
    {
        var port = state.New.Swarm.DataPathPort; // swarmnet also uses port + 1
        if (state.SharesHosts && (state.Old.DataPort == port || state.Old.DataPort == port + 1))
            yield return ImportFinding.Blocker("overlay traffic", $"both systems use UDP port {state.Old.DataPort}: "
                + "create the swarmnet cluster with another one, such as swarmnet init --data-path-port 4799");
        foreach (var name in state.Old.PluginServices)
            yield return new($"service {name}", "plugin services are not supported, so it stays in Swarm");
        foreach (var name in state.Old.SecretReaders) // temporary services that an import creates to read secrets
            yield return new($"service {name}", "an interrupted import left it behind; the next change removes it");
        if (state.Old.Services.Count > 0)
            yield return new("registry credentials", "Swarm does not return them: for private images, run swarmnet "
                + "login and cut over with --with-registry-auth");
    }

    /// <summary>Finds Swarm tasks that may still run. The caller passes freshly read Swarm and engine state.</summary>
    public IEnumerable<RemainingTask> LingeringTasks(OldSwarm old, HostContainers engines)
    {
        var ids = Services.Select(move => move.Old.Id).ToHashSet();
        var stillInSwarm = Services.FindAll(move => !move.Old.HasLeftSwarm);
        return new RemainingTasks(old, engines, _state.HostOf, _state.AssumedDown.Contains).Of(
            tasks: stillInSwarm.SelectMany(move => old.TasksOf(move.Old)),
            matches: container => ids.Contains(container.ServiceId),
            dataHosts: stillInSwarm.SelectMany(move => move.DataHosts)).Distinct();
    }

    private void AddJobFinding(OldService job) => Findings.Add(_state.Old.TasksOf(job).Any(IsUnfinished)
        ? ImportFinding.Blocker(job.Subject, "the job is running: wait until it has finished")
        : ImportFinding.Warning(ImportRisks.Job, job.Subject, "the job has finished and is not "
            + "imported, because creating it would run it again; stack deploy creates it"));

    private static bool IsUnfinished(TaskDto task) => task is { DesiredState: "complete" or "running" or "ready" }
        && !TaskStateNames.IsTerminal(task.Status.State);

    /// <summary>A service has left Swarm once its Swarm containers have ended, even before it exists in swarmnet.
    /// <c>Current</c> is the service as Swarm reports it now, and <c>Original</c> is its pre-cutover spec.</summary>
    private void AddService(OldService service, DataPlanner data)
    {
        if (!service.HasLeftSwarm && _state.New.Service(service.Name) is not null)
            Findings.Add(ImportFinding.InBothSystems(service));
        if (service is { Record: null, Current.UpdateStatus.State: { } updateState }
            && !updateState.EndsWith("completed", StringComparison.Ordinal))
            Findings.Warn(ImportRisks.Update, service.Subject,
                $"its last update has not completed ({updateState}), and all new tasks get the current spec");
        var running = _state.Old.RunningOf(service).Count;
        var record = service.Record
            ?? (CutoverRecord.Begin(service.Original, _state.New.Swarm.Id) with { Running = running });
        if (!service.HasLeftSwarm) // start over at the first phase
            record = record with { Phase = CutoverPhase.Stopping, SlotNodes = data.SlotNodesOf(service), Removed = [] };
        var spec = new SpecTranslation(_state, service, Findings).Translate(data);
        Services.Add(new ServiceMove(service, spec, record, data.HostsOf(service)));
    }

    /// <summary>Explains why the units move together, and reports their links to units that stay in Swarm.</summary>
    private void AddLinkFindings(ImmutableArray<UnitLink> links)
    {
        foreach (var reason in links.Where(link => Units.Contains(link.First) && Units.Contains(link.Second))
            .GroupBy(link => link.Text))
            Findings.Note(ImportState.Join(reason.SelectMany(link => new[] { link.First, link.Second })),
                $"cut over together, because {reason.Key}");
        var unitsLeftInSwarm =
            from link in links
            let other = link.OtherEnd(Units)
            where other is not null && !_state.IsMoved(other)
            group other by (link.Risk, link.Text);
        foreach (var others in unitsLeftInSwarm)
            Findings.Warn(others.Key.Risk, Title,
                $"{ImportState.Join(others)} would stay in Swarm, but {others.Key.Text}: cut them over together");
    }

    private void AddAttachedContainerFindings(List<OldService> services)
    {
        var networks = services.SelectMany(item => item.Networks).Select(item => _state.Old.Network(item.Target)?.Id);
        Findings.AddRange(
            from task in _state.Old.Attachments
            where task.DesiredState == "running"
            from attachment in task.NetworksAttachments ?? []
            where networks.Contains(attachment.Network.Id)
            let id = task.Spec.NetworkAttachmentSpec is { } spec && spec.TryGetProperty("ContainerID", out var value)
                ? value.ToString() : task.Id
            let name = _state.New.Engines.Containers.FirstOrDefault(item => item.Id == id)?.Name
            select ImportFinding.Warning(ImportRisks.AttachedContainer, $"network {attachment.Network.Spec.Name}",
                $"container {name ?? TextFormat.Id(id, inFull: false)} on {_state.Old.NodeName(task.NodeId ?? "")} "
                + "stays on Swarm's network, and can no longer reach the services"));
    }
}
