using Orchestrator.Control.Backups;
using Orchestrator.Control.Backups.RestoreTests;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Leader.Backups;

/// <summary>Loads a dump into the empty server of a restore test, with the commands of a real restore.</summary>
/// <remarks>A failed load counts against the dump only if the server works in isolation. The preset's dump command
/// shows that, because it is known to work on the live server.</remarks>
internal sealed class TestLoad(BackupContext context, StateSnapshot state, TestedDump dump, TestServerLink server)
{
    /// <summary>Two dumps of the same data may differ by this much, as in a timestamp.</summary>
    private const int NoiseBytes = 64;

    /// <summary>A dump that exceeds that of an empty server by this much has data of its own.</summary>
    private const int MinDataBytes = 4096;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(15);

    /// <summary>A load waits forever if the server does, as for a synchronous standby.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(15);

    /// <summary>Limits one probe, and all probes of a server that listens. Some servers respond only after the restore
    /// command has set them up, such as a new replica set.</summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The time in which the node reports an end of the server that has made a command fail.</summary>
    private static readonly TimeSpan ReportDelay = TestServerStreamRequest.PollInterval * 4;

    private readonly DumpPreset _preset = DumpPreset.Find(dump.Policy.Settings.PresetName()!)!;
    private DumpSize? _emptySize;
    private string _probeError = "";

    private bool HasResponded => _emptySize is not null;

    /// <summary>The source's task, with the ID and the node of the server.</summary>
    public required ServiceTask Target { get; init; }

    public required NodeId ResticNode { get; init; }

    /// <exception cref="NodeStreamException">a node is unavailable</exception>
    /// <exception cref="IOException">a connection was lost</exception>
    public async Task<TestResult> RunAsync(CancellationToken ct)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct, server.Ended);
        using var deadline = new Deadline(BackupPlanner.PhaseTimeout, context.Time, lifetime.Token);
        var error = "";
        try
        {
            if (!await AwaitServerAsync(deadline.Token))
                return NotStarted(server.Report.Message.Length > 0 ? server.Report.Message : _probeError);
            var command =
                new DumpCommand(context.Streams, state, Target, _preset.RestoreCommand) { IsPresetLoader = true };
            try
            {
                return await LoadUnlessStuckAsync(command, deadline.Token);
            }
            catch (StorageException e)
            {
                error = e.Message;
            }
            await Task.Delay(ReportDelay, context.Time, deadline.Token);
            if (LoaderErrors.NeedsNetwork(command.ExitCode, error))
                return new(TestOutcome.NotProven, $"the load needs a network: {error}");
            if (IsolatedTemplates.LacksPreparedFiles(dump.Spec.Template))
                return new(TestOutcome.NotProven, $"the load may need files of an init container: {error}");
            return HasResponded || await ProbeAsync(enoughBytes: 0, deadline.Token) is not null
                ? Failed(error)
                : NotStarted(error);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            var end = server.Report;
            return end.State switch
            {
                TestServerState.Interrupted => new(TestOutcome.Postponed, end.Message),
                TestServerState.Exited when HasResponded => Failed($"{end.Message}; {error}".TrimEnd(';', ' ')),
                TestServerState.Exited => NotStarted(end.Message),
                _ => new(TestOutcome.NotProven, $"the load took over {BackupPlanner.PhaseTimeout.TotalHours:0} h"),
            };
        }
    }

    private static TestResult NotStarted(string cause) =>
        new(TestOutcome.NotProven, $"the server does not start in isolation: {cause}".TrimEnd(':', ' '));

    private TestResult Failed(string error) =>
        new(TestOutcome.Failed, $"snapshot {dump.Backup.Snapshot[..8]}: {error}");

    /// <returns>whether a load is worth trying</returns>
    private async Task<bool> AwaitServerAsync(CancellationToken ct)
    {
        var start = context.Time.GetTimestamp();
        while (server.Report.State is not (TestServerState.Listening or TestServerState.Idle))
        {
            if (context.Time.GetElapsedTime(start) > StartTimeout)
                return false;
            await Task.Delay(TestServerStreamRequest.PollInterval / 4, context.Time, ct);
        }
        start = context.Time.GetTimestamp();
        while ((_emptySize = await ProbeAsync(long.MaxValue, ct)) is null
            && server.Report.State != TestServerState.Idle && context.Time.GetElapsedTime(start) < ProbeTimeout)
            await Task.Delay(TestServerStreamRequest.PollInterval, context.Time, ct);
        return HasResponded || server.Report.State != TestServerState.Idle;
    }

    /// <summary>Runs the dump command until it ends or has written enough.</summary>
    /// <returns>the size of its output; null if it failed, or wrote nothing in time</returns>
    private async Task<DumpSize?> ProbeAsync(long enoughBytes, CancellationToken ct)
    {
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(ct);
        using var deadline = new Deadline(ProbeTimeout, context.Time, enough.Token);
        var bytes = 0L;
        _probeError = "";
        try
        {
            await new DumpCommand(context.Streams, state, Target, _preset.Command).ExportAsync(
                (data, _) => (bytes += data.Length) > enoughBytes ? enough.CancelAsync() : Task.CompletedTask,
                deadline.Token);
            return new(bytes, IsComplete: true);
        }
        catch (StorageException e)
        {
            _probeError = e.Message;
            return null;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return bytes > 0 ? new(bytes, IsComplete: false) : null;
        }
    }

    /// <summary>A loader may exit with 0 although it has skipped the data. Less data than in the dump is no fault,
    /// because the server may delete expired rows at once.</summary>
    private async Task<TestResult> CheckLoadedAsync(CancellationToken ct)
    {
        var emptyBytes = _emptySize?.Bytes ?? 0;
        var loaded = await ProbeAsync(emptyBytes + NoiseBytes, ct);
        if (_probeError.Length > 0) // the dump may have an earlier password
            return new(TestOutcome.NotProven, $"the dump was loaded, but the server could not be read: {_probeError}");
        var isStillEmpty = loaded is { IsComplete: true } && loaded.Value.Bytes <= emptyBytes + NoiseBytes;
        return isStillEmpty && dump.Backup.BytesDone > emptyBytes + MinDataBytes
            ? Failed("the command exited with 0, but the database is still empty")
            : new(TestOutcome.Proven);
    }

    /// <inheritdoc cref="LoadAsync"/>
    private async Task<TestResult> LoadUnlessStuckAsync(DumpCommand command, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var load = LoadAsync(command, stop.Token);
        while (await Task.WhenAny(load, Task.Delay(ReportDelay, context.Time, CancellationToken.None)) != load)
            if (server.Report.IdleTime >= IdleTimeout)
            {
                await stop.CancelAndWaitAsync(load);
                return new(TestOutcome.NotProven, "the load does not advance in isolation");
            }
        return await load;
    }

    /// <exception cref="StorageException">the restore command has failed</exception>
    private async Task<TestResult> LoadAsync(DumpCommand command, CancellationToken ct)
    {
        var loaded = await command.ImportAsync(
            (sink, token) => ReadAsync(ResticOperation.RestoreStream, sink, token), ct);
        if (loaded.Error.Length == 0)
            return await CheckLoadedAsync(ct);
        // Only a snapshot that the repository lists, and that is unreadable again, is damaged.
        var listed = await ReadAsync(ResticOperation.List, output: null, ct);
        if (listed is { Error: "", Snapshots.IsEmpty: true } && !MayBePruned(context.Store.Current))
            return Failed("the repository no longer has it");
        return !listed.Snapshots.IsEmpty
            && await ReadAsync(ResticOperation.RestoreStream, output: null, ct) is { Error.Length: > 0 } again
                ? Failed(again.Error)
                : new(TestOutcome.Postponed, $"cannot read the dump: {loaded.Error}");
    }

    /// <summary>The retention removes the dump only in a later backup of the same volume.</summary>
    private bool MayBePruned(StateSnapshot current) =>
        new BackupCatalog(current).BackupsOf(dump.Backup.Namespace, dump.Backup.Volume)
            .Any(run => run.Meta.CreatedAt > dump.Backup.Meta.CreatedAt && run.Phase != BackupPhase.Failed);

    private async Task<ResticResult> ReadAsync(
        ResticOperation operation, ResticExchange.Sink? output, CancellationToken ct)
    {
        var (policy, backup) = (dump.Policy, dump.Backup);
        try
        {
            var request = new ResticStreamRequest
            {
                Operation = operation, Snapshot = backup.Snapshot, FileName = SnapshotNames.FileOf(backup),
                Host = SnapshotNames.HostOf(backup.Namespace, backup.Volume), StallLimit = StepPlan.StallTimeout,
            };
            var send = new ResticExchange(context.Streams, context.Time).Sender(ResticNode);
            var transfer = new ResticExchange(context.Streams, context.Time) { Output = output }.Sender(ResticNode);
            return await new RepositoryClient(context.Store.Current, policy.Namespace, ResticNode, send)
                .RunAsync(policy.Settings.Repository, request, transfer, ct);
        }
        catch (StorageException e) // a secret of the repository, not the restore command
        {
            return new() { Error = e.Message };
        }
    }

    private readonly record struct DumpSize(long Bytes, bool IsComplete);
}
