using System.Globalization;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Pods;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.StoredData;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Tasks;

/// <summary>Maps the tasks of one response. Tasks of the same revision share a template DTO.</summary>
internal sealed class TaskMapper(StateSnapshot state)
{
    private readonly Dictionary<(ServiceId, ulong), TaskSpecDto> _templates = [];
    private readonly Dictionary<NetworkId, StoredNetworkDto> _networks = [];
    private readonly Dictionary<ServiceId, ILookup<TaskId, ServiceTask>> _replacements = [];
    private readonly Dictionary<ServiceId, WriterGate> _writers = []; // finds earlier tasks that write the same mount
    private readonly Dictionary<ServiceId, TaskId?> _primaries = [];
    private readonly BlockedStops _blocked = new(state);

    /// <summary>Decides whether the specs have the values of their variables.</summary>
    public Caller Caller { get; init; } = Caller.Anonymous;

    public TaskDto ToDto(ServiceTask task) => new()
    {
        Id = task.Id.Value,
        Version = new() { Index = task.Meta.Version },
        CreatedAt = task.Meta.CreatedAt,
        UpdatedAt = task.Meta.UpdatedAt,
        Labels = Labels(task),
        Spec = Template(task),
        ServiceId = task.ServiceId.Value,
        Slot = IsNumberedJob(task) ? task.Slot - 1 : task.Slot,
        NodeId = (task.NodeId ?? task.PinnedNode)?.Value,
        JobIteration = task.Run == 0 ? null : new ObjectVersionDto { Index = task.Run },
        Status = Status(task, DrainedJobs.ReasonToWait(state, task) ?? _blocked.ReasonOf(task)),
        DesiredState = Restarts.DesiredOf(state, task).Name(),
        NetworksAttachments = Wire.OrNull([.. Networks(task)]),
        GenericResources = Wire.ListOrNull(task.Allocation?.Generic ?? [], ResourceMapper.Generic),
    };

    public static TaskDrainDto ToDto(DrainWait? wait) => new()
    {
        State = wait switch
        {
            null => TaskDrainDto.Done,
            { BlockedBy: null } => TaskDrainDto.Leaving,
            _ => TaskDrainDto.Blocked,
        },
        Message = wait?.Reason,
        BlockedBy = wait?.BlockedBy,
    };

    /// <summary>The name that filters match: <c>service.slot.taskid</c>, with the node ID in place of slot 0.</summary>
    public static string NameOf(ServiceSpec spec, ServiceTask task) => task.Slot == 0
        ? $"{spec.Name}.{task.NodeId ?? task.PinnedNode}.{task.Id}"
        : $"{spec.Name}.{task.Slot}.{task.Id}";

    private static ImmutableSortedDictionary<string, string> Labels(ServiceTask task)
    {
        var labels = StringMap.Empty;
        if (IsNumberedJob(task))
            labels = labels.Add(LabelNames.Slot, task.Slot.ToString(CultureInfo.InvariantCulture));
        var failures = (task.Restart?.Failures ?? 0) + task.Status.Restarts;
        if (task.Restart is not null || failures > 0)
            labels = labels.Add(LabelNames.RestartFailures, failures.ToString(CultureInfo.InvariantCulture));
        if (task.Restart is not { } restart)
            return labels;
        var start = restart.NotBefore.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);
        return labels.Add(LabelNames.RestartReplaces, restart.Replaces.Value).Add(LabelNames.RestartNotBefore, start);
    }

    /// <summary>Docker numbers job slots from 0, and its clients would wait forever for slot 0.</summary>
    private static bool IsNumberedJob(ServiceTask task) => task is { Run: > 0, Slot: > 0 };

    private TaskStatusDto Status(ServiceTask task, string? stopBlocker) => new()
    {
        Timestamp = task.Status.Timestamp,
        State = task.Status.CurrentState.Name(),
        Message = Wire.OrNull(task.Status.Message),
        Err = Wire.OrNull(Problem(task)),
        Restarting = task.Status.Details.Kind == TaskErrorKind.Restarting ? true : null,
        Notice = Wire.OrNull(Notice(task, stopBlocker)),
        UploadsNotApplied = stopBlocker is null
            && (task.Status.HasUnappliedUploads || StoredMessages.HasUnappliedUploads(task.Status)) ? true : null,
        StopBlockedBy = stopBlocker,
        Primary = IsPrimary(task),
        ContainerStatus = task.Status.Container is { } container
            ? new() { ContainerId = container.ContainerId, Pid = container.Pid, ExitCode = container.ExitCode ?? 0 }
            : null,
        Containers = PodMapper.Statuses(state.SpecOf(task).Template.Pod, task.Status.Containers),
        PortStatus = new() { Ports = Wire.ListOrNull(task.Status.Ports, ServiceSpecMapper.Port) },
    };

    /// <summary>Why the task is waiting, has failed, or is about to be stopped; empty if there is no problem.</summary>
    public string Problem(ServiceTask task) => ProblemExceptCrashLoop(task) ?? CrashLoop(task);

    public bool IsInCrashLoop(ServiceTask task) => CrashLoop(task).Length > 0 && ProblemExceptCrashLoop(task) is null;

    private string? ProblemExceptCrashLoop(ServiceTask task)
    {
        if (PodIdentity.ReasonToWait(state, task) is { } reason) // an old pod with the same ordinal may still run
            return reason;
        if (SharedDatabases.AwaitsNode(state, task))
            return WaitForNodeOf(task);
        if (task.Status.Error.Length > 0)
            return task.Status.Error;
        var suspended = Suspensions.HasResumed(task) ? null : task.Suspension?.Reason; // for a volume operation
        return StartOrderReason(task) ?? task.Eviction?.Reason ?? suspended
            ?? RotatedSecretsOrConfigs(task) ?? NodeDownReason(task) ?? WaitForOtherWriter(task);
    }

    /// <summary>Why the task waits for a dependency (Compose's depends_on) or for a replica before it.</summary>
    private string? StartOrderReason(ServiceTask task) =>
        task is { Desired: TaskState.Ready, Eviction: null } && !task.Status.State.IsTerminal()
        && state.Service(task.ServiceId) is { } service
            ? StartGate.ReasonToWait(state, service) ?? OrderedStart.ReasonToWait(state, service, task)
            : null;

    /// <returns>null without a role probe, the check that finds the primary among a database's replicas</returns>
    public bool? IsPrimary(ServiceTask task)
    {
        if (!task.Status.IsPrimary)
            return ServiceOptions.Primary.Read(state.SpecOf(task).Labels) is null ? null : false;
        return _primaries.GetOrAdd(task.ServiceId, id => Primaries.Of(state, id)?.Id) == task.Id;
    }

    private string Notice(ServiceTask task, string? stopBlocker)
    {
        var notice = stopBlocker is null ? task.Status.Notice : $"not stopped yet, because {stopBlocker}";
        if (stopBlocker is null && Primaries.PassesProbe(state, task) && IsPrimary(task) == false)
            notice = "also passes the role probe, but only one task is the primary";
        return notice;
    }

    private string? NodeDownReason(ServiceTask task) =>
        task is { NodeId: { } id } && task.Status.State.HoldsResources() && state.Node(id) is { IsDown: true } node
            ? $"node {node.Description.Hostname} is down: this is the task's last known state"
            : null;

    /// <summary>Why the task waits for another task that writes to the same mount. Null if the other task is in the
    /// same slot, because the task list already shows that.</summary>
    private string? WaitForOtherWriter(ServiceTask task)
    {
        if (task is not { Desired: TaskState.Ready, Status.State: TaskState.Ready }
            || !WriterClaims.MustWriteAlone(state, task, state.Service(task.ServiceId)?.Spec.Update?.Order))
            return null;
        var writers = _writers.GetOrAdd(task.ServiceId, id => new(state, [.. state.TasksOf(id).Values]));
        if (writers.PredecessorOf(task) is not { } old)
            return null;
        if (SharedDatabases.AwaitsNode(state, old))
            return WaitForNodeOf(old);
        if (old.ServiceId == task.ServiceId && old.SlotKey == task.SlotKey)
            return null;
        var name = state.SpecOf(old).Namespace == state.SpecOf(task).Namespace
            ? $"task {state.NameOf(old)}.{old.Id}"
            : "a task of another namespace";
        var isSecondServer = old.IsDesiredToRun() && !old.IsOfJob() && !task.IsOfJob()
            && task.Status.Claim is not null && WriterClaims.Of(state, task).Any(claim => !claim.IsDeclared);
        var reason = $"waiting for {name} to stop, because it writes to the same mount";
        if (!isSecondServer)
            return reason;
        var remedy = old.ServiceId == task.ServiceId
            ? "scale the service down, and run each further server as a service with its own volume"
            : "give this service its own volume, or remove it";
        return $"{reason}. Two database servers would corrupt it: {remedy}"
            + (task.Status.Claim?.Server == DatabaseKind.None ? ". If it is no server, set --single-writer none" : "");
    }

    private string WaitForNodeOf(ServiceTask old) =>
        $"{SharedDatabases.Reason(state, old)}: {SharedDatabases.Remedy(state, old)}";

    /// <summary>The new secret and config versions that caused the task's replacement; otherwise null.</summary>
    private string? RotatedSecretsOrConfigs(ServiceTask task)
    {
        if (task.IsDesiredToRun() || SpecReferences.FilesOf(state.SpecOf(task)).IsEmpty)
            return null;
        var replacements = _replacements.GetOrAdd(task.ServiceId, id => state.TasksOf(id).Values
            .Where(other => other.Restart is not null).ToLookup(other => other.Restart!.Replaces));
        return replacements[task.Id].FirstOrDefault() is { } next && next.Revision != task.Revision
            ? Wire.OrNull(FileDifferences.Versions(state, state.SpecOf(task), state.SpecOf(next)))
            : null;
    }

    /// <summary>Why a replacement is not started yet, when its slot keeps failing.</summary>
    private string CrashLoop(ServiceTask task)
    {
        if (task is not { Desired: TaskState.Ready, Restart: { Failures: >= Defaults.CrashLoopFailures } restart }
            || task.Status.State.IsTerminal())
            return "";
        var next = restart.NotBefore.UtcDateTime.ToString("HH:mm:ss", CultureInfo.InvariantCulture);
        var last = state.Task(restart.Replaces)?.Status.Error is { Length: > 0 } error ? $"; last: {error}" : "";
        return $"crash loop: {restart.Failures} failures in a row, next start at {next} UTC{last}";
    }

    private IEnumerable<TaskNetworkDto> Networks(ServiceTask task)
    {
        foreach (var address in task.Addresses)
            if (state.Network(address.Network) is { } network)
                yield return new TaskNetworkDto
                {
                    Network = Network(network), Addresses = [.. NetworkMapper.Addresses(network, address)],
                };
    }

    private StoredNetworkDto Network(SwarmNetwork network) =>
        _networks.GetOrAdd(network.Id, _ => NetworkMapper.WriteStored(network));

    private TaskSpecDto Template(ServiceTask task) => _templates.GetOrAdd(
        (task.ServiceId, task.Revision),
        _ => TaskTemplateMapper.ToDto(VariableValues.ShownTo(Caller, state.SpecOf(task)).Template));
}
