using System.Threading.Channels;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Leader.Volumes;

internal sealed record TransferEnd(NodeId Node, string Hostname, VolumeTransferStreamRequest Request)
{
    /// <summary>Runs for the target before the transfer, and returns why the tasks must not move, or null.</summary>
    public Func<CancellationToken, Task<string?>> FindObstacleAsync { get; init; } =
        static _ => Task.FromResult<string?>(null);
}

/// <summary>
/// Relays one attempt to copy volumes between two nodes through the leader. The steps are: measure the volumes, start
/// the receiver, and copy the changes in rsync-like passes. The final pass runs after the tasks have stopped.
/// </summary>
internal sealed class TransferRelay : IAsyncDisposable
{
    private readonly CancellationTokenSource _lifetime = new();
    private readonly Channel<VolumeFrameKind> _commands = Channel.CreateBounded<VolumeFrameKind>(1);
    private readonly Lock _lock = new();
    private readonly TimeProvider _clock;
    private readonly Action _stepEnded;
    private readonly Task _work;
    private volatile TransferStatus _status;

    public TransferRelay(
        INodeStreams streams, TransferEnd source, TransferEnd target, TimeProvider clock, Action stepEnded)
    {
        (_clock, _stepEnded, _status) = (clock, stepEnded, new() { ActiveAt = clock.GetUtcNow() });
        _work = RunAsync(streams, source, target);
    }

    public TransferStatus Status => _status;

    /// <summary>Starts the next step. Call only after the previous one has ended.</summary>
    public void Send(TransferCommand command)
    {
        UpdateStatus(status => status.Starting(command, _clock.GetUtcNow()));
        _commands.Writer.TryWrite(command switch
        {
            TransferCommand.Start => VolumeFrameKind.Start,
            TransferCommand.FinalPass => VolumeFrameKind.FinalPass,
            _ => VolumeFrameKind.Pass,
        });
    }

    public ValueTask DisposeAsync() => _lifetime.CancelAndDisposeAsync(_work);

    private async Task RunAsync(INodeStreams streams, TransferEnd source, TransferEnd target)
    {
        await BlameErrorsOnAsync(source, async () =>
        {
            if (await target.FindObstacleAsync(_lifetime.Token) is { } obstacle)
            {
                await FailAsync(target, obstacle, isFatal: true);
                return;
            }
            await using var sender = await streams.OpenAsync(source.Node, source.Request, _lifetime.Token);
            await BlameErrorsOnAsync(target, async () =>
            {
                await using var receiver = await streams.OpenAsync(target.Node, target.Request, _lifetime.Token);
                await RunStepsAsync(new(source, sender), new(target, receiver));
            });
        });
        _stepEnded();
    }

    private async Task RunStepsAsync(Peer sender, Peer receiver)
    {
        var sizeFrame = await RelayStepAsync(sender, receiver); // the first step only measures the volumes
        var note = SanitizedText.ReplaceControls(sizeFrame.Note ?? "", ' ', maxLength: 1000);
        UpdateStatus(status => status with { TotalBytes = status.Bytes, Bytes = 0, Note = note });
        while (!_lifetime.IsCancellationRequested)
        {
            UpdateStatus(status => status with { IsBusy = false });
            _stepEnded();
            var command = await _commands.Reader.ReadAsync(_lifetime.Token);
            // The receiver starts by creating the volumes, and receives their size. The sender runs the passes.
            var peer = command == VolumeFrameKind.Start ? receiver : sender;
            await WriteAsync(peer, sizeFrame with { Kind = command });
            await RelayStepAsync(sender, receiver);
        }
    }

    private async Task<VolumeTransferFrame> RelayStepAsync(Peer sender, Peer receiver)
    {
        var last = new VolumeTransferFrame();
        await Task.WhenAll(
            BlameErrorsOnAsync(sender.End, () => ForwardFramesAsync(sender, receiver, frame =>
            {
                last = frame;
                UpdateStatus(status => status with { Bytes = frame.Bytes });
            })),
            BlameErrorsOnAsync(receiver.End, () => ForwardFramesAsync(receiver, sender, _ => { })));
        return last;
    }

    private async Task ForwardFramesAsync(Peer from, Peer to, Action<VolumeTransferFrame> onProgress)
    {
        for (var isDone = false; !isDone;)
        {
            var frame = await from.Frames.ReadAsync(_lifetime.Token);
            UpdateStatus(status => status with { ActiveAt = _clock.GetUtcNow() });
            isDone = frame.Kind is not (VolumeFrameKind.Data or VolumeFrameKind.Progress);
            if (frame.Kind == VolumeFrameKind.Data)
                await BlameErrorsOnAsync(
                    to.End, () => to.Stream.WriteAsync(from.Frames.TakeEncodedData(), _lifetime.Token).AsTask());
            else if (frame.Kind is VolumeFrameKind.Progress or VolumeFrameKind.Done)
                onProgress(frame);
            else
                await FailAsync(
                    from.End, $"node {from.End.Hostname}: {frame.Error}", frame.Kind == VolumeFrameKind.Failed);
        }
    }

    private Task WriteAsync(Peer to, VolumeTransferFrame frame) =>
        BlameErrorsOnAsync(to.End, () => FrameStream.WriteFrameAsync(to.Stream, frame, _lifetime.Token).AsTask());

    /// <summary>Fails the transfer if the work throws, and names that end's node as the cause.</summary>
    private async Task BlameErrorsOnAsync(TransferEnd end, Func<Task> run)
    {
        try
        {
            await run();
        }
        catch (NodeStreamException e)
        {
            await FailAsync(end, $"cannot connect to node {end.Hostname} ({e.Message})", isFatal: false);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or OperationCanceledException)
        {
            await FailAsync(end, $"the connection to node {end.Hostname} was lost", isFatal: false);
        }
    }

    private Task FailAsync(TransferEnd end, string error, bool isFatal)
    {
        UpdateStatus(status =>
            status.Error is null ? status with { Error = error, FailedNode = end.Node, IsFatal = isFatal } : status);
        return _lifetime.CancelAsync();
    }

    private void UpdateStatus(Func<TransferStatus, TransferStatus> change)
    {
        lock (_lock)
            _status = change(_status);
    }

    private sealed record Peer(TransferEnd End, NodeStream Stream)
    {
        public TransferFrameReader Frames { get; } = new(Stream);
    }
}
