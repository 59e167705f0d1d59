using System.Diagnostics;
using Orchestrator.Allocation.Volumes;
using Orchestrator.Model;
using Orchestrator.Store;

namespace Orchestrator.Orchestration.Backups;

/// <summary>
/// The changes that take a run to its next phase. A hold changes in the same transaction as the phase. Pure; one
/// instance for each decision.
/// </summary>
internal sealed class RunTransitions(StateSnapshot state, BackupRun run, DateTimeOffset now)
{
    private readonly VolumeDraft _draft = new(state, now);
    private readonly string _name = EngineNames.Of(run.Namespace, run.Volume);

    private Volume[] Active => [.. Copies.Where(copy => copy.IsActive)];

    private IReadOnlyList<Volume> Copies => run.IsCluster ? [] : _draft.CopiesOf(_name);

    private string Lineage => Active is [var copy] ? copy.Lineage : "";

    private VolumeHold Hold => new()
    {
        Table = Table.BackupRuns, Operation = run.Id, Reason = run.IsRestore ? "being restored" : "being backed up",
    };

    public static bool IsHeldBy(Volume copy, BackupRun run) =>
        copy.Hold is { Table: Table.BackupRuns } hold && hold.Operation == run.Id;

    /// <returns>why the node cannot run restic; null if it can</returns>
    public static string? ProblemOf(Node? node, string hostname) => node switch
    {
        null => $"node {hostname} was removed",
        { IsDown: true } => $"node {hostname} is down",
        _ when !node.Description.Abilities.HasFlag(AgentAbilities.VolumeTransfers) =>
            $"node {hostname} runs an older version of swarmnet: upgrade it",
        _ => null,
    };

    public static string SeveralCopies(string volume) => $"volume {volume} has a separate copy on several nodes, and "
        + $"backups need one copy for each name: name it {volume}-{BackupPolicy.SlotTemplate}";

    public ImmutableArray<Change> Wait(string reason) =>
        reason == run.Waiting ? [] : [Change.Update(run with { Waiting = reason })];

    public ImmutableArray<Change> Admit()
    {
        if (ForeignHold() is { } reason)
            return Wait(reason);
        var (active, next) = (Active, run);
        if (active.Length > 1)
            return Fail(SeveralCopies(run.Volume));
        if (!run.IsCluster && (!run.IsRestore || !run.Settings.Command.IsEmpty))
        {
            if (active is not [{ IsCreated: true } copy])
                return Fail($"volume {run.Volume} does not exist");
            if (ProblemOf(state.Node(copy.NodeId), copy.Hostname) is { } problem)
                return Fail(problem);
            next = run with { NodeId = copy.NodeId };
        }
        VolumeHolds.Place(state, _draft, active, Hold, now);
        return Enter(BackupPhase.Preparing, next);
    }

    public ImmutableArray<Change> StopTasks()
    {
        var active = Active;
        if (!run.IsRestore && !(active is [var own] && IsHeldBy(own, run) && own.NodeId == run.NodeId))
            return Fail("the volume was replaced during the backup");
        if (!run.IsRestore && ProblemOf(state.Node(active[0].NodeId), active[0].Hostname) is { } problem)
            return Fail(problem);
        var target = Copies.FirstOrDefault(copy => copy.IsIncomplete && IsHeldBy(copy, run));
        if (run.IsRestore && (target is null || state.Node(target.NodeId) is not { IsDown: false }))
            return Fail("the node with the restored copy is unavailable");
        if (ForeignHold() is { } reason)
            return Wait(reason);
        if (active.Any(copy => copy.Hold is not { StopsTasks: true }))
        {
            if (VolumeHolds.JobUsing(state, active.Where(IsReachable)) is { } job)
                return Wait($"the job {state.NameOf(job)} is using the volume");
            var evictions = VolumeHolds.Place(state, _draft, active, Hold with { StopsTasks = true }, now);
            return [Change.Update(run with { StoppedAt = now, Waiting = "" }), .. _draft.Changes, .. evictions];
        }
        // A task on a lost node can only write to the copy that becomes stale.
        if (active.Any(copy => IsReachable(copy) && !VolumeHolds.AreUsersStopped(state, copy)))
            return [];
        if (target is null)
            return Enter(BackupPhase.Saving, run);
        VolumeSwitch.Complete(_draft, target, active);
        return Release(BackupPhase.Succeeded, run with { Lineage = Lineage });
    }

    /// <summary>After the step of the current phase has ended.</summary>
    public ImmutableArray<Change> After(ResticResult result)
    {
        if (result.Error.Length > 0)
            return run.Phase == BackupPhase.Saving
                ? Release(BackupPhase.Failed, run with { Error = result.Error, Snapshot = result.Snapshot })
                : Fail(result.Error);
        var next = Warned(run, result.Warning);
        var done = result.Bytes > 0 ? next with { BytesDone = result.Bytes, BytesTotal = result.Bytes } : next;
        return run.Phase switch
        {
            BackupPhase.Preparing => run.IsRestore ? BeginRestore(result.Snapshots) : BeginBackup(result),
            BackupPhase.Precopying =>
                Enter(BackupPhase.Stopping, next with { Parent = result.Snapshot, PrecopiedAt = result.StartedAt }),
            BackupPhase.Saving => Release(BackupPhase.Pruning, done with { Snapshot = result.Snapshot }),
            BackupPhase.Restoring => Enter(BackupPhase.Stopping, done),
            BackupPhase.Importing => Release(BackupPhase.Succeeded, done with { Lineage = Lineage }),
            BackupPhase.Pruning => Release(BackupPhase.Succeeded, done),
            _ => throw new UnreachableException(),
        };
    }

    /// <summary>A backup whose snapshot is saved has succeeded, even if the pruning fails.</summary>
    public ImmutableArray<Change> Fail(string error) => run.Phase == BackupPhase.Pruning
        ? Release(BackupPhase.Succeeded, Warned(run with { Error = "" }, $"old snapshots were not removed: {error}"))
        : Release(BackupPhase.Failed, run with { Error = error });

    private static BackupRun Warned(BackupRun next, string warning) => warning.Length == 0 ? next
        : next with { Warning = next.Warning.Length > 0 ? $"{next.Warning}; {warning}" : warning };

    private ImmutableArray<Change> BeginBackup(ResticResult result)
    {
        var kind = SnapshotNames.KindOf(run);
        var next = run with
        {
            Parent = result.Snapshots.LastOrDefault(
                one => SnapshotNames.KindOf(one) == kind && OtherClusterOf(one) is null)?.Id ?? "",
            Lineage = Lineage,
            Warning = result.IsNewRepository && new BackupCatalog(state).BackupsOf(run.Namespace, run.Volume).Any(
                earlier => earlier.Phase == BackupPhase.Succeeded
                    && earlier.Settings.Repository.Location == run.Settings.Repository.Location)
                ? $"the repository with the earlier backups was not found at {run.Settings.Repository.Location}, so a "
                    + "new one was created"
                : "",
        };
        var accepted = new BackupCatalog(state).Runs[run.Subject].Where(one => one.Phase == BackupPhase.Succeeded)
            .OrderBy(one => one.PhaseStartedAt).LastOrDefault()?.Lineage ?? "";
        // Snapshots of an empty volume must not displace the good ones.
        if (!run.IsManual && accepted.Length > 0 && accepted != next.Lineage)
            next = Warned(
                next with { Lineage = accepted, Settings = run.Settings with { Retention = new() } },
                "the volume was replaced, so all snapshots are kept: restore an earlier one with --snapshot, or accept "
                + $"the current data with swarmnet volume backup {BackupCatalog.Arguments(run.Namespace, run.Volume)}");
        return Enter(kind == SnapshotNames.Stop ? BackupPhase.Precopying : BackupPhase.Saving, next);
    }

    private ImmutableArray<Change> BeginRestore(ImmutableArray<ResticSnapshot> snapshots)
    {
        var incomplete = new BackupCatalog(state).BackupsOf(run.Namespace, run.Source)
            .Where(one => one is { Phase: BackupPhase.Failed, Snapshot.Length: > 0 } && run.Snapshot.Length == 0)
            .Select(one => one.Snapshot).ToArray();
        var matches = snapshots.Where(one => one.Id.StartsWith(run.Snapshot, StringComparison.Ordinal)
                && !incomplete.Any(id => one.Id.StartsWith(id, StringComparison.Ordinal)))
            .OrderBy(one => OtherClusterOf(one) is null).ToArray();
        if (matches.Length == 0)
            return Fail($"the repository has no snapshot {run.Snapshot}".TrimEnd() + $" of volume {run.Source}");
        if (matches.Length > 1 && run.Snapshot.Length > 0)
            return Fail($"several snapshots begin with {run.Snapshot}: give more of the ID");
        var next = run with { Snapshot = matches[^1].Id };
        if (OtherClusterOf(matches[^1]) is { } other)
            next = Warned(next, $"snapshot {next.Snapshot[..8]} was taken by another cluster, {other}");
        var isDump = SnapshotNames.KindOf(matches[^1]) == SnapshotNames.Dump;
        if (isDump == run.Settings.Command.IsEmpty)
            return Fail($"snapshot {next.Snapshot[..8]} " + (isDump
                ? "is a dump: give the command that reads it with --command"
                : "holds files, not a dump: restore it without --command"));
        if (isDump)
            return Enter(BackupPhase.Importing, next);
        if (state.Node(run.NodeId!.Value) is not { } node)
            return Fail("the node was removed");
        VolumeSwitch.Begin(_draft, _name, node, Hold);
        return Enter(BackupPhase.Restoring, next);
    }

    private string? OtherClusterOf(ResticSnapshot one) => SnapshotNames.OtherClusterOf(one, state.Cluster!.Id);

    private bool IsReachable(Volume copy) => state.Node(copy.NodeId) is { IsDown: false };

    private string? ForeignHold() =>
        Copies.Where(copy => !IsHeldBy(copy, run)).Select(VolumeHolds.TextOf).FirstOrDefault(text => text is not null);

    private ImmutableArray<Change> Release(BackupPhase phase, BackupRun next)
    {
        foreach (var copy in Copies.Where(copy => IsHeldBy(copy, run)).ToArray())
            VolumeHolds.Release(_draft, copy);
        return Enter(phase, run is { StoppedAt: { } stopped, Phase: not BackupPhase.Pruning }
            ? next with { Downtime = now - stopped }
            : next);
    }

    private ImmutableArray<Change> Enter(BackupPhase phase, BackupRun next)
    {
        if (phase == BackupPhase.Saving)
            next = next with { BytesDone = 0, BytesTotal = 0 };
        next = next with { Phase = phase, PhaseStartedAt = now, Attempts = 0, Waiting = "" };
        return [Change.Update(next with { Meta = run.Meta.Touched(now) }), .. _draft.Changes];
    }
}
