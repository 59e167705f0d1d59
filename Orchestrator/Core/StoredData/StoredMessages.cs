using Orchestrator.Core.Model;
using Orchestrator.Core.Names;

namespace Orchestrator.Core.StoredData;

/// <summary>Derives structured fields from status messages, for records of version 0.4 and earlier, which have only the
/// text. No other code parses messages. Stored records contain these texts, so they must not change.</summary>
public static class StoredMessages
{
    public const string MemoryEvictionPrefix = "evicted under memory pressure";
    public const string NodeLeft = "left";
    public const string NodeWithoutDaemon = "its daemon has stopped";
    public const string NodeFenced = "; it has stopped its exclusive tasks";
    public const string HostShutdown = "ended by a shutdown of the host";
    public const string EngineShutdown = "ended by a shutdown of the engine";
    public const string EngineOutage = "the container ended while the engine was unavailable";
    public const string NodeMinReadyWait = "checking that the task keeps running before it receives requests";
    public const string RollbackRequested = "manually requested rollback";
    public const string CanaryAnalysis = "canary analysis: ";
    public const string CanaryPromoted = "canary promoted: ";
    public const string VolumeReplaced = "the volume was replaced";

    private const string LeaderMinReadyWait = "the leader checks that the task listens and keeps running";
    private const string NotReady = "not ready: ";

    public static StopCause CauseOf(Eviction eviction) => eviction switch
    {
        { IsDrain: true } => StopCause.Drain,
        { IsGraceful: true } => StopCause.Rebalancing,
        { Preemptor: not null } => StopCause.Preemption,
        _ when eviction.Reason.StartsWith(MemoryEvictionPrefix, StringComparison.Ordinal) => StopCause.MemoryPressure,
        _ when eviction.Reason.Split(' ') is ["volume", _, "is", ..] => StopCause.VolumeCopy,
        _ => StopCause.Unknown,
    };

    public static NodeConditions ConditionsOf(NodeStatus status) =>
        (Starts(status.Message, NodeLeft) ? NodeConditions.Left : 0)
        | (Ends(status.Message, NodeFenced) ? NodeConditions.Fenced : 0)
        | (Ends(status.Message, NodeWithoutDaemon) ? NodeConditions.NoDaemon : 0);

    public static TaskError DetailsOf(TaskStatus status)
    {
        var container = ContainerOf(status);
        return new TaskError
        {
            Kind = status.State.IsTerminal()
                ? KindOfTerminal(status.Error, container)
                : KindOf(status.Error, container),
            Container = container,
            IsOutOfMemory = Has(status.Error, ": out of memory") || Has(status.Error, "killed for lack of memory"),
        };
    }

    public static bool CannotMount(TaskStatus status, string path) => Has(status.Error, path);

    public static bool HasUnappliedUploads(TaskStatus status) => Starts(status.Notice, UploadNames.NotApplied);

    public static MinReadyKind MinReadyOf(TaskStatus status) => status.Message switch
    {
        NodeMinReadyWait => MinReadyKind.Node,
        LeaderMinReadyWait => MinReadyKind.Leader,
        _ => MinReadyKind.None,
    };

    public static UpdateReason ReasonOf(UpdateStatus status) => status.Message switch
    {
        RollbackRequested => UpdateReason.Requested,
        var text when Starts(text, CanaryAnalysis) => UpdateReason.CanaryAnalysis,
        var text when Starts(text, CanaryPromoted) || Starts(text, $"update completed: {CanaryPromoted}") =>
            UpdateReason.CanaryPromoted,
        var text when Starts(text, "update completed, but was not verified") => UpdateReason.Unverified,
        _ => UpdateReason.None,
    };

    /// <inheritdoc cref="UpdateStatus.StoredWait"/>
    public static string WaitOf(UpdateStatus status) =>
        Starts(status.Message, CanaryAnalysis) ? status.Message[CanaryAnalysis.Length..].Split(" (")[0] : "";

    /// <summary>Needed for the snapshots of version 0.3, which are not tagged with a lineage ID.</summary>
    public static bool FoundReplacedVolume(BackupRun run) => Has(run.Warning, VolumeReplaced);

    private static string ContainerOf(TaskStatus status)
    {
        var error = Starts(status.Error, NotReady) ? status.Error[NotReady.Length..] : status.Error;
        var name = error.Split([' ', ':'], 4) switch
        {
            ["sidecar", var sidecar, ..] => sidecar,
            ["init", "container", var init, ..] => init,
            _ => "",
        };
        return status.Containers.Any(container => container.Name == name) ? name : "";
    }

    /// <summary>Agents also set an error during a normal start or stop.</summary>
    private static TaskErrorKind KindOf(string error, string container)
    {
        if (Starts(error, "restarting: "))
            return TaskErrorKind.Restarting;
        if (Starts(error, $"{NotReady}waiting ") || Starts(error, $"{NotReady}starting again")
            || error == $"{NotReady}sidecar {container} is starting")
            return TaskErrorKind.Other;
        return Starts(error, NotReady) || Starts(error, "sidecar ") ? TaskErrorKind.NotReady : TaskErrorKind.Other;
    }

    private static TaskErrorKind KindOfTerminal(string error, string container)
    {
        var init = $"init container {container} ";
        if (Starts(error, init))
            error = error[init.Length..];
        if (Starts(error, EngineShutdown) || error == EngineOutage)
            return TaskErrorKind.EngineEvent;
        return Starts(error, HostShutdown) || Ends(error, "the exit code was lost: the host was rebooted")
            || Ends(error, "lost because the host restarted after it was prepared")
                ? TaskErrorKind.HostEvent
                : TaskErrorKind.Other;
    }

    private static bool Starts(string text, string start) => text.StartsWith(start, StringComparison.Ordinal);

    private static bool Ends(string text, string end) => text.EndsWith(end, StringComparison.Ordinal);

    private static bool Has(string text, string part) => text.Contains(part, StringComparison.Ordinal);
}
