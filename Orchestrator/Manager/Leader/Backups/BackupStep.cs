using Orchestrator.Control.Backups;

namespace Orchestrator.Manager.Leader.Backups;

/// <summary>Sends the restic requests that <see cref="StepPlan"/> lists for one phase of a backup or restore.</summary>
/// <param name="storeMessages">stores a note or warning in the run, or throws</param>
internal sealed class BackupStep(
    BackupContext context, StateSnapshot state, BackupRun run, Action<ResticReport> progress,
    Func<ResticResult, CancellationToken, Task> storeMessages)
{
    private readonly StepPlan _plan = new(state, run) { Leader = context.Self };

    /// <summary>By the namespace of the secrets.</summary>
    private readonly Dictionary<string, RepositoryClient> _clients = new(StringComparer.Ordinal);

    /// <inheritdoc cref="RepositoryClient.Opened"/>
    public Func<KnownRepository, bool, CancellationToken, Task>? Opened { get; init; }

    public IReadOnlyList<VolumeSnapshots> Listings => _plan.Listings;

    /// <exception cref="StorageException">a retry will not help</exception>
    /// <exception cref="NodeStreamException">the node is unavailable</exception>
    /// <exception cref="IOException">the connection was lost</exception>
    public async Task<ResticResult> RunAsync(CancellationToken ct)
    {
        // A backup of the cluster state also covers the images that were pushed to nodes instead of a registry.
        var images = run.IsCluster ? new ImageBackups(context.Streams, context.Time, context.Self, state) : null;
        var warning = images is not null && run.Phase == BackupPhase.Saving ? await images.SaveAsync(ct) : "";
        foreach (var call in _plan.Calls()) // lazy: the plan reads each call's Result to choose the next call
        {
            if (call.MessagesToStore is { } messages)
                await storeMessages(messages, ct);
            var result = await ExecuteAsync(call, ct);
            call.Result = result with { Error = BackupWorker.Sanitize(result.Error) };
        }
        if (images is not null && run.Phase == BackupPhase.Pruning && _plan.Result.Error.Length == 0
            && _plan.Listings is [var listing])
        {
            var removed = _plan.Result.Snapshots; // the result of pruning lists the snapshots that it has removed
            warning = await images.PruneAsync(kept: listing.Result.Snapshots.Except(removed), ct);
        }
        return warning.Length == 0 ? _plan.Result : _plan.Result with { Warning = BackupWorker.Sanitize(warning) };
    }

    private async Task<ResticResult> ExecuteAsync(StepCall call, CancellationToken ct)
    {
        var ns = call.NamespaceIn(run);
        var client = _clients[ns] = _clients.GetValueOrDefault(ns) ?? CreateClient(ns);
        ForeignRepositories.RequireSecrets(state, run, call);
        try
        {
            return ForeignRepositories.Redact(run, call, await client.RunAsync(
                call.Repository, call.Request, (request, token) => SendAsync(call, request, token), ct));
        }
        catch (StorageException e) when (call.SafetyDumpSettings is not null)
        {
            return new ResticResult { Error = e.Message }; // the plan decides whether the restore continues
        }
    }

    private RepositoryClient CreateClient(string ns)
    {
        var node = run.NodeId ?? context.Self;
        var isPreparing = run.Phase == BackupPhase.Preparing;
        return new(state, ns, node, new ResticExchange(context.Streams, context.Time).Sender(node))
        {
            AddsKey = isPreparing && !run.IsRestore && RepositoryPasswords.MayAddKeys(state),
            Opened = isPreparing ? Opened : null,
        };
    }

    private async Task<ResticResult> SendAsync(StepCall call, ResticStreamRequest request, CancellationToken ct)
    {
        return await (request.Operation switch
        {
            ResticOperation.RestoreStream =>
                CommandOf(run.Settings).ImportAsync((sink, token) => Send(input: null, sink, token), ct),
            ResticOperation.BackUpStream when run.IsCluster => Send(WriteClusterAsync, output: null, ct),
            // A safety dump is taken before a restore, so that the restore can be undone. It has its own settings.
            ResticOperation.BackUpStream => BackUpDumpAsync(CommandOf(call.SafetyDumpSettings ?? run.Settings)),
            _ => Send(input: null, output: null, ct),
        });

        async Task<ResticResult> BackUpDumpAsync(DumpCommand dump) =>
            dump.WithErrorOutput(await Send(dump.ExportAsync, output: null, ct));

        Task<ResticResult> Send(
            Func<ResticExchange.Sink, CancellationToken, Task>? input, ResticExchange.Sink? output,
            CancellationToken token) =>
            new ResticExchange(context.Streams, context.Time) { Progress = progress, Input = input, Output = output }
                .RunAsync(run.NodeId ?? context.Self, request, token);
    }

    /// <summary>The database's dump or load command, in a task that mounts the node's copy of the volume.</summary>
    private DumpCommand CommandOf(BackupSettings settings) => new(
        context.Streams, state, CommandTargets.Find(state, run with { Settings = settings }, _plan.Copy),
        settings.Command)
    {
        IsPresetLoader = settings.Preset.Length > 0 && settings.Command.SequenceEqual(settings.RestoreCommand),
    };

    private async Task WriteClusterAsync(ResticExchange.Sink output, CancellationToken ct)
    {
        var policy = new BackupCatalog(state).PolicyOf(run.Namespace, run.Volume)
            ?? throw StorageException.Conflict("the policy was removed");
        using var file = new MemoryStream();
        await Task.Run(
            () => StateBackup.WriteAsync(file, SerializedBackup.Of(state, context.Time.GetUtcNow()), policy.Passphrase,
                context.Ids, ct),
            ct);
        var bytes = file.GetBuffer().AsMemory(0, (int)file.Length);
        for (var sent = 0; sent < bytes.Length; sent += ResticStreamRequest.MaxDataBytes)
            await output(bytes.Slice(sent, Math.Min(ResticStreamRequest.MaxDataBytes, bytes.Length - sent)), ct);
    }
}
