using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Leader.Backups;

/// <summary>One attempt at the step of a run's phase.</summary>
internal sealed class BackupStep(
    BackupContext context, StateSnapshot state, BackupRun run, Action<ResticReport> progress)
{
    private readonly StepPlan _plan = new(state, run);

    public IReadOnlyList<VolumeSnapshots> Listings => _plan.Listings;

    /// <exception cref="BackupRunException">a retry will not help</exception>
    /// <exception cref="NodeStreamException">the node is unavailable</exception>
    /// <exception cref="IOException">the connection was lost</exception>
    public async Task<ResticResult> RunAsync(CancellationToken ct)
    {
        foreach (var call in _plan.Calls())
        {
            var access = RepositorySecrets.Resolve(state, run.Namespace, call.Repository);
            var result = await SendAsync(call.Request with { Access = access }, ct);
            call.Result = result with { Error = BackupWorker.Clean(result.Error) };
        }
        return _plan.Result;
    }

    private Task<ResticResult> SendAsync(ResticStreamRequest request, CancellationToken ct)
    {
        return request.Operation switch
        {
            ResticOperation.BackUpStream => Send(run.IsCluster ? WriteClusterAsync : Command().ExportAsync, null, ct),
            ResticOperation.RestoreStream => Command().ImportAsync((sink, token) => Send(null, sink, token), ct),
            _ => Send(null, null, ct),
        };

        Task<ResticResult> Send(
            Func<ResticExchange.Sink, CancellationToken, Task>? input, ResticExchange.Sink? output,
            CancellationToken token) =>
            new ResticExchange(context.Streams, context.Time) { Progress = progress, Input = input, Output = output }
                .RunAsync(run.NodeId ?? context.Self, request, token);
    }

    private DumpCommand Command() =>
        new(context.Streams, CommandTargets.Find(state, run, _plan.Copy), run.Settings.Command);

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
