using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Streams;

namespace Orchestrator.NodeAgent.Volumes.Moves;

/// <summary>Sends or receives volumes that move between nodes, on dedicated threads. One receiver per move.</summary>
/// <param name="host">null if the runtime has no volumes</param>
internal sealed class VolumeTransferAgent(TransferHost? host)
{
    private const int MaxErrorLength = 600;

    private readonly Dictionary<string, ActiveReceiver> _receivers = new(StringComparer.Ordinal);

    public static VolumeTransferAgent Of(AgentContext agent) => new(agent.Runtime is IVolumeRuntime runtime
        ? new(runtime, agent.Clock, agent.Options.DataDirectory) { Reserve = agent.Options.MinFreeDisk.BytesOf }
        : null);

    public StreamHandler? For(VolumeTransferStreamRequest request)
    {
        if (host is null || request.Volumes.IsEmpty)
            return null;
        if (request.IsReceiver)
            return (stream, ct) => ReceiveAsync(request, stream, ct);
        return (stream, ct) =>
            RunAsync(stream, channel => new VolumeSender(host!, request.Volumes, channel, ct).Run(), ct);
    }

    /// <summary>Cancels and awaits the move's previous receiver first, so that it cannot write later.</summary>
    private async Task ReceiveAsync(VolumeTransferStreamRequest request, NodeStream stream, CancellationToken ct)
    {
        var current = new ActiveReceiver();
        ActiveReceiver? previous;
        lock (_receivers)
        {
            _receivers.TryGetValue(request.Move, out previous);
            _receivers[request.Move] = current;
        }
        using var cts = CancellationTokenSource.CreateLinkedTokenSource(ct);
        try
        {
            previous?.Superseded.TrySetResult();
            await (previous?.Ended.Task ?? Task.CompletedTask);
            var work = RunAsync(
                stream, channel => new VolumeReceiver(host!, request, channel, cts.Token).Run(), cts.Token);
            if (await Task.WhenAny(work, current.Superseded.Task) != work)
                await cts.CancelAsync();
            await work;
        }
        finally
        {
            lock (_receivers)
                if (_receivers.GetValueOrDefault(request.Move) == current)
                    _receivers.Remove(request.Move);
            current.Ended.SetResult();
        }
    }

    private async Task RunAsync(NodeStream stream, Action<TransferChannel> run, CancellationToken ct)
    {
        await using var channel = new TransferChannel(stream, host!.Clock, ct);
        try
        {
            await Task.Factory.StartNew(() => run(channel), ct, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        catch (Exception e) when (
            e is IOException or InvalidDataException or UnauthorizedAccessException or RuntimeException)
        {
            // If the connection was reset, this write fails too, or is never read.
            await channel.SendAsync(new VolumeTransferFrame
            {
                Kind = e is RuntimeException { Failure: not RuntimeFailure.Rejected }
                    ? VolumeFrameKind.Interrupted
                    : VolumeFrameKind.Failed,
                Error = e.Message[..Math.Min(e.Message.Length, MaxErrorLength)],
            });
        }
    }

    private sealed class ActiveReceiver
    {
        public TaskCompletionSource Superseded { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
