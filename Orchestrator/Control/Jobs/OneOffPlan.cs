using System.Collections.Immutable;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Templating;

namespace Orchestrator.Control.Jobs;

/// <summary>
/// The temporary job in whose task <c>exec --new</c> runs its command. It has the main container of a service, with its
/// files and networks, but none of its names, ports, routes and probes. Pure.
/// </summary>
/// <param name="Warning">about the data that the command shares with the service; null if it shares none</param>
internal sealed record OneOffPlan(ServiceSpec Spec, string? Warning)
{
    /// <summary>A restarted task that has run for less time may still be in a crash loop.</summary>
    private static readonly TimeSpan Stable = TimeSpan.FromSeconds(10);

    private static readonly ServiceOption[] KeptOptions =
    [
        ServiceOptions.NetworkFrom, ServiceOptions.VolumesFrom, ServiceOptions.Pull, ServiceOptions.DockerSocket,
        ServiceOptions.Privileged, ServiceOptions.Devices, ServiceOptions.HostPid, ServiceOptions.AppArmorProfile,
        ServiceOptions.ServiceAccount, ContainerOptions.FsGroup, ContainerOptions.RunAsNonRoot,
        ContainerOptions.ExpandsVariables,
    ];

    /// <summary>The fields of templates that differ for each task.</summary>
    private static readonly string[] OwnFields = [".Node.", ".Task.ID", ".Task.Name", ".Task.IP"];

    /// <summary>The service's tasks wait while this job has a task.</summary>
    public bool IsExclusive => Spec.Labels.ContainsKey(OneOffLabels.Exclusive);

    /// <param name="model">the task whose slot and node count; null if the service has none</param>
    public static OneOffPlan For(
        StateSnapshot state, Service source, ServiceTask? model, string name, NodeId manager, DateTimeOffset now)
    {
        var (original, template) = (source.Spec, source.Spec.Template);
        var spec = new ServiceSpec
        {
            Name = name, Namespace = original.Namespace, Restrictions = original.Restrictions,
            Mode = new() { Kind = ModeKind.ReplicatedJob },
            Labels = LabelsOf(original).Add(OneOffLabels.Source, source.Key).Add(OneOffLabels.Manager, manager.Value),
            Template = new TaskTemplate
            {
                Container = ContainerOf(source, model), LogDriver = template.LogDriver,
                Restart = new() { Condition = RestartCondition.None },
                // The node may have no room for a second reservation.
                Resources = new() { Limits = template.Resources?.Limits },
                Networks = [.. template.Networks.Select(network => network with { Aliases = [] })],
                Placement = PlacementOf(state, original, model),
            },
        };
        var isUp = state.TasksOf(source.Id).Values.Any(task => IsUp(task, now));
        return WithSharedData(spec, source, isUp ? source : OtherWriter(state, spec));
    }

    /// <returns>the job of another <c>exec --new</c> that writes to the same data, or null</returns>
    public static Service? OtherWriter(StateSnapshot state, ServiceSpec job)
    {
        var own = WritableMounts.Of(job.Template).Where(HoldsData).Select(mount => mount.Source).ToHashSet();
        return FeatureIndex.OneOffs(state).FirstOrDefault(other => other.Namespace == job.Namespace
            && other.Spec.Name != job.Name
            && WritableMounts.Of(other.Spec.Template).Any(mount => own.Contains(mount.Source)));
    }

    /// <param name="writer">the service that uses the data now; null if none does</param>
    private static OneOffPlan WithSharedData(ServiceSpec spec, Service source, Service? writer)
    {
        var (container, name) = (spec.Template.Container, (writer ?? source).Spec.Name);
        var shared = WritableMounts.Of(container).Where(HoldsData).ToList();
        if (shared.Count == 0)
            return new(spec, null);
        var targets = string.Join(", ", shared.Select(mount => mount.Target));
        var isHeld = !source.Spec.Mode.IsJob
            && WritableMounts.NeedSingleWriter(source.Spec.Template, source.Spec.Update?.Order);
        if (writer is null && isHeld)
            return new(
                spec with { Labels = spec.Labels.Add(OneOffLabels.Exclusive, "true") },
                $"service {name} starts no task until this command ends, because both write to {targets}");
        if (writer is null || !(DatabaseImages.IsDatabase(container) || ServiceOptions.Exclusive.Of(source.Spec)))
            return new(spec, $"this command can write to {targets} at the same time as service {name}");
        container = container with
        {
            Mounts =
                [.. container.Mounts.Select(mount => shared.Contains(mount) ? mount with { ReadOnly = true } : mount)],
        };
        var fix = writer.Id == source.Id
            ? $"first run: swarmnet service scale {name}=0{Namespaces.Flag(source.Namespace)}"
            : "wait for that command to end";
        return new(
            spec with { Template = spec.Template with { Container = container } },
            $"{targets} is read-only, because service {name} is running on it. To write there, {fix}");
    }

    private static bool HoldsData(Mount mount) =>
        MountSources.MayHoldData(mount.Source) && !MountSources.IsSystemPath(mount.Source);

    private static bool IsUp(ServiceTask task, DateTimeOffset now) =>
        WriterGate.MayRun(task) && (task.Restart is not { Failures: > 0 } || now - task.RunningSince >= Stable);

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

    /// <summary>A host name is also a DNS name, and a proxy such as Traefik routes by labels.</summary>
    private static ContainerSpec ContainerOf(Service source, ServiceTask? model)
    {
        var context = new TemplateContext
        {
            ServiceId = source.Id, ServiceName = source.Spec.Name, ServiceLabels = source.Spec.Labels,
            Namespace = source.Namespace, Slot = model?.Slot ?? 1,
        };
        var container = source.Spec.Template.Container with
        {
            Hostname = "", Labels = StringMap.Empty, Health = new() { Test = ["NONE"] }, Command = [], Args = [],
            Init = null, Tty = false, OpenStdin = false, StopSignal = "SIGTERM",
            StopGracePeriod = TimeSpan.FromSeconds(2),
        };
        return ContainerTemplates.Map(container, text => Expand(text, context));
    }

    /// <summary>The job has another name and slot, which would select other volumes.</summary>
    private static string Expand(string text, TemplateContext context)
    {
        if (Array.Exists(OwnFields, field => text.Contains(field, StringComparison.Ordinal)))
            return text;
        var expanded = TemplateExpander.Expand(text, context);
        return ContainerTemplates.HasAction(expanded) ? text : expanded;
    }

    private static Placement PlacementOf(StateSnapshot state, ServiceSpec source, ServiceTask? model)
    {
        var placement = (source.Template.Placement ?? new()) with { MaxReplicasPerNode = 0 };
        // The scheduler finds a volume that is bound to a node, but neither host paths nor the copies of single slots.
        var usesModel = model is { Desired: <= TaskState.Complete }
            ? source.Template.HasMounts()
            : PathHomes.HostPathsOf(source).Any();
        var node = PathHomes.Of(state, source)?.NodeId ?? (usesModel ? model?.NodeId : null);
        return node is null ? placement : placement with { Constraints = [$"node.id=={node}"] };
    }
}
