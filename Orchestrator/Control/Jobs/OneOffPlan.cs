using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Templating;

namespace Orchestrator.Control.Jobs;

/// <summary>The temporary job that runs the command of <c>exec --new</c>, like <c>docker compose run</c>. It has a
/// service's main container, secrets, configs and networks, but none of its DNS names, ports, routes and probes. Its
/// data is the volumes and the host paths that it mounts read-write, except for system paths. Pure.</summary>
/// <param name="Warning">about the data that the command shares with the service; null if it shares none</param>
public sealed record OneOffPlan(ServiceSpec Spec, string? Warning)
{
    /// <summary>How long the exit code of a detached command can be read.</summary>
    private const string DetachedLifetime = "168h";

    private static readonly ServiceOption[] KeptOptions =
    [
        ServiceOptions.NetworkFrom, ServiceOptions.VolumesFrom, ServiceOptions.Pull, ServiceOptions.DockerSocket,
        ServiceOptions.Privileged, ServiceOptions.Devices, ServiceOptions.HostPid, ServiceOptions.AppArmorProfile,
        ServiceOptions.ServiceAccount, ContainerOptions.FsGroup, ContainerOptions.RunAsNonRoot,
        ContainerOptions.ExpandsVariables, IsolationOptions.Runtime, IsolationOptions.CloudMetadata,
        ResourceOptions.MemoryAndSwap, ResourceOptions.CpuShares,
    ];

    private static readonly string[] PerTaskFields = [".Node.", ".Task.ID", ".Task.Name", ".Task.IP"];

    /// <param name="sourceTask">the task whose slot and node are used; null if the service has none</param>
    public static OneOffPlan For(
        StateSnapshot state, Service source, ServiceTask? sourceTask, string name, NodeId manager)
    {
        var (original, template) = (source.Spec, source.Spec.Template);
        var spec = new ServiceSpec
        {
            Name = name, Namespace = original.Namespace, Restrictions = original.Restrictions,
            Mode = new() { Kind = ModeKind.ReplicatedJob },
            Labels = LabelsOf(original).Add(OneOffLabels.Source, source.Key).Add(OneOffLabels.Manager, manager.Value),
            Template = new TaskTemplate
            {
                Container = ContainerOf(source, sourceTask), LogDriver = template.LogDriver,
                Restart = new() { Condition = RestartCondition.None },
                // The node may lack the capacity for a second reservation.
                Resources = new() { Limits = template.Resources?.Limits },
                Networks = [.. template.Networks.Select(network => network with { Aliases = [] })],
                Placement = PlacementOf(state, source, sourceTask),
            },
        };
        return WithSharedData(state, spec, source);
    }

    /// <summary>Makes the job's task run the command itself, so that it needs neither a client nor a manager.</summary>
    public OneOffPlan Detach(ServiceSpec source, OneOffCommand command)
    {
        var labels = Spec.Labels.Remove(OneOffLabels.Manager).Add(OneOffLabels.Detached, "true")
            .Add(ServiceOptions.TimeToLive.Label, DetachedLifetime)
            .Add(ServiceOptions.Reschedule.Label, "never"); // the command may continue on an unreachable node
        if (!ServiceOptions.ArchivesLogs.Of(source))
            labels = labels.Add(ServiceOptions.ArchivesLogs.Label, "false");
        var template = Spec.Template with { Container = command.ApplyTo(Spec.Template.Container, source) };
        return this with { Spec = Spec with { Labels = labels, Template = template } };
    }

    /// <summary>The mounts that no other task may write to when the command begins.</summary>
    private ImmutableArray<Mount> OwnMounts { get; init; } = [];

    /// <summary>The tasks that must end before the command begins.</summary>
    public IEnumerable<ServiceTask> OtherWriters(StateSnapshot state) => OwnMounts
        .SelectMany(mount => WriterGate.WritersOf(state, Spec.Namespace, mount))
        .Where(task => state.SpecOf(task).Name != Spec.Name);

    /// <summary>If no task writes to the job's data, the job locks it. Data that a task writes to is mounted read-only
    /// if either side claims it or that task is exclusive, and otherwise only causes a warning.</summary>
    private static OneOffPlan WithSharedData(StateSnapshot state, ServiceSpec spec, Service source)
    {
        var data = state.DataOf(source).DataOf(spec.Template).ToList();
        if (data.Count == 0)
            return new(spec, null);
        var shared = (
            from mount in data
            from task in WriterGate.WritersOf(state, spec.Namespace, mount)
            select (Mount: mount, Writer: task)).ToList();
        var claims = WriterClaims.Of(state, source);
        if (shared.Count == 0)
            return AsSoleWriter(spec, source.Spec, !claims.IsEmpty, TargetsOf(data)) with { OwnMounts = [.. data] };
        var claimed = claims.SelectMany(claim => SingleWriter.MountsOf(spec.Template, claim)).Intersect(data).ToList();
        var unsafeToShare = shared.FindAll(use => claimed.Contains(use.Mount)
            || WriterGate.Claims(state, use.Writer, spec.Namespace, use.Mount)
            || ServiceOptions.Exclusive.Of(state.SpecOf(use.Writer)));
        var writers = string.Join(", ", shared.Select(use => state.SpecOf(use.Writer).Name).Distinct());
        var plan = unsafeToShare.Count > 0
            ? AsReadOnly(
                spec, unsafeToShare.ConvertAll(use => use.Mount), unsafeToShare.Select(use => state.SpecOf(use.Writer)))
            : new(spec, $"this command can write to {TargetsOf(shared.Select(use => use.Mount))} at the same time "
                + $"as service {writers}");
        return plan with { OwnMounts = [.. claimed.Except(shared.Select(use => use.Mount))] };
    }

    private static OneOffPlan AsReadOnly(ServiceSpec spec, List<Mount> readOnly, IEnumerable<ServiceSpec> users)
    {
        var template = spec.Template.MapContainers(container => container with
        {
            Mounts = [.. container.Mounts.Select(use => readOnly.Contains(use) ? use with { ReadOnly = true } : use)],
        });
        var writers = users.DistinctBy(writer => (writer.Namespace, writer.Name))
            .OrderBy(writer => writer.Name, StringComparer.Ordinal).ToList();
        var scales = writers.Where(writer => !writer.Mode.IsJob).Select(writer => $"{writer.Name}=0").ToList();
        var fix = scales.Count == 0
            ? "wait for it to end"
            : $"first run: swarmnet service scale {string.Join(' ', scales)}{Namespaces.Flag(writers[0].Namespace)}";
        var names = string.Join(", ", writers.Select(writer => writer.Name));
        var subject = writers.Count == 1 ? $"service {names} is" : $"services {names} are";
        var warning = $"{TargetsOf(readOnly)} is read-only, because {subject} running on it. To write there, {fix}";
        return new(spec with { Template = template }, warning);
    }

    private static OneOffPlan AsSoleWriter(ServiceSpec spec, ServiceSpec source, bool hasClaims, string targets)
    {
        var mustWait = hasClaims || (!source.Mode.IsJob && source.Update?.Order != UpdateOrder.StartFirst);
        return new(spec with { Labels = spec.Labels.Add(OneOffLabels.Exclusive, "true") }, mustWait
            ? $"service {source.Name} starts no task until this command ends, because both write to {targets}"
            : $"this command can write to {targets}, and so can a task of {source.Name} that starts meanwhile");
    }

    private static string TargetsOf(IEnumerable<Mount> mounts) =>
        string.Join(", ", mounts.Select(mount => mount.Target).Distinct());

    private static ImmutableSortedDictionary<string, string> LabelsOf(ServiceSpec source)
    {
        var labels = StringMap.Empty;
        foreach (var option in KeptOptions)
            if (option.TextIn(source) is { } text)
                labels = labels.Add(option.Label, text);
        return source.Labels.TryGetValue(WorkloadLabels.PullSecrets, out var secrets)
            ? labels.Add(WorkloadLabels.PullSecrets, secrets)
            : labels;
    }

    /// <summary>Drops the host name and the labels, so that neither DNS nor Traefik sends traffic to the job.</summary>
    private static ContainerSpec ContainerOf(Service source, ServiceTask? sourceTask)
    {
        var context = new TemplateContext
        {
            ServiceId = source.Id, ServiceName = source.Spec.Name, ServiceLabels = source.Spec.Labels,
            Namespace = source.Namespace, Slot = sourceTask?.Slot ?? 1,
        };
        var container = source.Spec.Template.Container with
        {
            Hostname = "", Labels = StringMap.Empty, Health = new() { Test = ["NONE"] }, Command = [], Args = [],
            Init = null, Tty = false, OpenStdin = false, StopSignal = "SIGTERM",
            StopGracePeriod = TimeSpan.FromSeconds(2),
        };
        return ContainerTemplates.Map(container, text => Expand(text, context));
    }

    /// <summary>Expands Go templates now, because the job's own name and slot would select other volumes.</summary>
    private static string Expand(string text, TemplateContext context)
    {
        if (Array.Exists(PerTaskFields, field => text.Contains(field, StringComparison.Ordinal)))
            return text;
        var expanded = TemplateExpander.Expand(text, context);
        return ContainerTemplates.HasAction(expanded) ? text : expanded; // a "{{" in the result would be expanded again
    }

    /// <summary>Constrains the job to the node that has the service's data, if any.</summary>
    private static Placement PlacementOf(StateSnapshot state, Service service, ServiceTask? sourceTask)
    {
        var source = service.Spec;
        var placement = (source.Template.Placement ?? new()) with { MaxReplicasPerNode = 0 };
        // The scheduler already follows a volume that exists on one node only ("bound"), also when the volume moves.
        if (VolumeMounts.Of(source, service.Id, sourceTask?.Slot ?? 1)
            .Any(mount => CurrentCopies.Of(state, mount.Name) is [{ IsBound: true }]))
            return placement;
        // An active task's node is followed for any mount, and a stopped task's node only for bind mounts.
        var isTaskActive = sourceTask is { Desired: <= TaskState.Complete };
        var mayHaveDataOnTaskNode = isTaskActive ? source.Template.HasMounts() : HostMount.AllOf(source).Any();
        var pinnedNode = PathCopies.Of(state, source, sourceTask?.Slot ?? 1).FirstOrDefault()?.NodeId;
        var node = pinnedNode ?? (mayHaveDataOnTaskNode ? sourceTask?.NodeId : null);
        return node is null ? placement : placement with { Constraints = [$"node.id=={node}"] };
    }
}
