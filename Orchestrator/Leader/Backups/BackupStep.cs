using System.Diagnostics;
using Orchestrator.Model;
using Orchestrator.Orchestration.Backups;
using Orchestrator.Store;

namespace Orchestrator.Leader.Backups;

/// <summary>One attempt at the step of a run's phase.</summary>
internal sealed class BackupStep(
    BackupContext context, StateSnapshot state, BackupRun run, Action<ResticReport> progress)
{
    private static readonly TimeSpan StallLimit = TimeSpan.FromMinutes(15);
    private static readonly TimeSpan StallLimitWhileStopped = TimeSpan.FromMinutes(2);

    private NodeId Node => run.NodeId ?? context.Self;

    /// <summary>The copy that the step reads or fills.</summary>
    private Volume Copy => state.Volumes.StartingWith($"{EngineNames.Of(run.Namespace, run.Volume)}/{Node.Value}/")
        .Select(row => row.Value).FirstOrDefault(copy => RunTransitions.IsHeldBy(copy, run)
            && (run.Phase == BackupPhase.Restoring ? copy.IsIncomplete : copy.IsActive))
        ?? throw BackupRunException.Conflict("the volume was replaced meanwhile");

    /// <exception cref="BackupRunException">a retry will not help</exception>
    /// <exception cref="NodeStreamException">the node is unavailable</exception>
    /// <exception cref="IOException">the connection was lost</exception>
    public Task<ResticResult> RunAsync(CancellationToken ct)
    {
        var request = new ResticStreamRequest
        {
            RunId = run.Id,
            Access = RepositorySecrets.Resolve(state, run.Namespace, run.Settings.Repository),
            Host = SnapshotNames.HostOf(run.Namespace, run.IsRestore ? run.Source : run.Volume),
            Tags = SnapshotNames.TagsOf(run, state.Cluster!.Id),
            Snapshot = run.IsRestore ? run.Snapshot : run.Parent,
            FileName = SnapshotNames.FileOf(run),
            StallLimit = StallLimit,
        };
        return (run.Phase, SnapshotNames.KindOf(run)) switch
        {
            (BackupPhase.Preparing, _) => Call(
                run.IsRestore ? ResticOperation.List : ResticOperation.Prepare,
                request with { StallLimit = ResticExchange.ListStallLimit }),
            (BackupPhase.Precopying, _) => OnCopy(ResticOperation.Precopy, request),
            (BackupPhase.Saving, SnapshotNames.Stop) => OnCopy(
                ResticOperation.BackUpStopped,
                request with { RereadSince = run.PrecopiedAt, StallLimit = StallLimitWhileStopped }),
            (BackupPhase.Saving, SnapshotNames.Live) => OnCopy(ResticOperation.BackUpLive, request),
            (BackupPhase.Saving, SnapshotNames.Dump) => Save(Command().ExportAsync),
            (BackupPhase.Saving, _) => Save(WriteClusterAsync),
            (BackupPhase.Pruning, _) when !BackupPlanner.MayPrune(state, run) =>
                throw BackupRunException.Conflict("a restore is reading the repository"),
            (BackupPhase.Pruning, _) => Call(
                ResticOperation.Prune,
                request with { Tags = SnapshotNames.OwnerTags(state.Cluster.Id), Retention = run.Settings.Retention }),
            (BackupPhase.Restoring, _) => OnCopy(ResticOperation.RestoreFiles, request),
            (BackupPhase.Importing, _) => Command().ImportAsync(
                (sink, token) =>
                    new ResticExchange(context.Streams, context.Time) { Progress = progress, Output = sink }
                        .RunAsync(Node, request with { Operation = ResticOperation.RestoreStream }, token),
                ct),
            _ => throw new UnreachableException(),
        };

        Task<ResticResult> Call(ResticOperation operation, ResticStreamRequest details) =>
            new ResticExchange(context.Streams, context.Time) { Progress = progress }
                .RunAsync(Node, details with { Operation = operation }, ct);

        Task<ResticResult> OnCopy(ResticOperation operation, ResticStreamRequest details) =>
            Call(operation, details with { Volume = VolumeReference.To(Copy) });

        Task<ResticResult> Save(Func<ResticExchange.Sink, CancellationToken, Task> input) =>
            new ResticExchange(context.Streams, context.Time) { Progress = progress, Input = input }
                .RunAsync(Node, request with { Operation = ResticOperation.BackUpStream }, ct);
    }

    private DumpCommand Command() => new(context.Streams, CommandTargets.Find(state, run, Copy), run.Settings.Command);

    private async Task WriteClusterAsync(ResticExchange.Sink output, CancellationToken ct)
    {
        var policy = new BackupCatalog(state).PolicyOf(run.Namespace, run.Volume)
            ?? throw BackupRunException.Conflict("the policy was removed");
        using var file = new MemoryStream();
        await Task.Run(
            () => StateBackup.WriteAsync(file, BackupImage.Of(state, context.Time.GetUtcNow()), policy.Passphrase,
                context.Ids, ct),
            ct);
        var bytes = file.GetBuffer().AsMemory(0, (int)file.Length);
        for (var sent = 0; sent < bytes.Length; sent += ResticStreamRequest.MaxDataBytes)
            await output(bytes.Slice(sent, Math.Min(ResticStreamRequest.MaxDataBytes, bytes.Length - sent)), ct);
    }
}
