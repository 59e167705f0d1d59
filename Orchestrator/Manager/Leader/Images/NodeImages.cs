using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Leader.Images;

/// <summary>A manager's image requests to nodes. A failure is returned as <see cref="ImageReply.Error"/>.</summary>
internal sealed class NodeImages(INodeStreams streams, TimeProvider time)
{
    private const int RelayBufferBytes = 80 * 1024;

    /// <summary>A source runs one export at a time, and saves the whole image before it replies.</summary>
    private static readonly TimeSpan ExportTimeout = TimeSpan.FromMinutes(15);

    private static readonly TimeSpan SourceStallTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromHours(1);

    public Task<ImageReply> RequestAsync(NodeId node, ImageStreamRequest request, CancellationToken ct) =>
        CallAsync(node, request, RequestTimeout, ReadLastReplyAsync, ct);

    public Task<ImageReply> PruneAsync(
        NodeId node, ImageStreamRequest request, ImmutableArray<string> needed, CancellationToken ct) => CallAsync(
        node, request, RequestTimeout,
        async (stream, token) =>
        {
            await FrameStream.WriteFrameAsync(stream, new NeededImages { Images = needed }, token);
            return await ReadLastReplyAsync(stream, token);
        },
        ct);

    public Task<ImageReply> ImportAsync(NodeId node, ImageStreamRequest import, Stream data, CancellationToken ct) =>
        CallAsync(
            node, import, TransferTimeout,
            async (stream, token) =>
            {
                await data.CopyToAsync(stream, token);
                return await ReadLastReplyAsync(stream, token);
            },
            ct);

    /// <param name="read">consumes the transfer, which has all layers</param>
    public Task<ImageReply> ExportAsync(
        NodeId source, string image, Func<Stream, CancellationToken, Task<ImageReply>> read, CancellationToken ct) =>
        CallAsync(
            source, new() { Operation = ImageOperation.Export, Image = image }, TransferTimeout,
            async (stream, token) =>
            {
                var export = await WithTimeoutAsync(ExportTimeout, limit => ReadReplyAsync(stream, limit), token);
                if (export.Error.Length > 0)
                    return export;
                await FrameStream.WriteFrameAsync(stream, new ImageReply(), token);
                await stream.CompleteWritesAsync(token);
                return await read(stream, token);
            },
            ct);

    /// <summary>Relays the layers that the target lacks, because workers have no listener.</summary>
    /// <param name="image">the image's name on the source</param>
    public async Task<ImageReply> CopyAsync(
        NodeId source, string image, NodeId target, ImageStreamRequest import, CancellationToken ct)
    {
        var reply = await RelayAsync(omitsLayers: true);
        return reply.NeedsAllLayers ? await RelayAsync(omitsLayers: false) : reply;

        Task<ImageReply> RelayAsync(bool omitsLayers) => CallAsync(
            source, new() { Operation = ImageOperation.Export, Image = image, PeerTag = import.PeerTag },
            TransferTimeout,
            async (stream, token) =>
            {
                var export = await WithTimeoutAsync(ExportTimeout, limit => ReadReplyAsync(stream, limit), token);
                if (export.Error.Length > 0)
                    return export;
                var probe = omitsLayers
                    ? await RequestAsync(
                        target, import with { Operation = ImageOperation.Probe, Layers = export.Layers }, token)
                    : new ImageReply();
                if (probe.Error.Length > 0)
                    return probe;
                // The source waits for this reply, which tells it the layers to omit.
                await FrameStream.WriteFrameAsync(stream, probe, token);
                await stream.CompleteWritesAsync(token);
                return await CallAsync(
                    target, import, TransferTimeout, (receiver, limit) => ForwardAsync(stream, receiver, limit), token);
            },
            ct);
    }

    private async Task<ImageReply> ForwardAsync(NodeStream source, NodeStream target, CancellationToken ct)
    {
        var buffer = new byte[RelayBufferBytes];
        while (await WithTimeoutAsync(SourceStallTimeout, limit => source.ReadAsync(buffer, limit).AsTask(), ct)
            is > 0 and var count)
            await target.WriteAsync(buffer.AsMemory(0, count), ct);
        return await ReadLastReplyAsync(target, ct);
    }

    private async Task<T> WithTimeoutAsync<T>(
        TimeSpan limit, Func<CancellationToken, Task<T>> read, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            return await read(either.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw new IOException($"the source sent nothing for {limit.TotalMinutes:0} minutes");
        }
    }

    private async Task<ImageReply> CallAsync(
        NodeId node, ImageStreamRequest request, TimeSpan limit,
        Func<NodeStream, CancellationToken, Task<ImageReply>> exchange, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            await using var stream = await streams.OpenAsync(node, request, either.Token);
            return await exchange(stream, either.Token);
        }
        catch (NodeStreamException e)
        {
            return new ImageReply { Error = e.Message.Replace("its node", "the node", StringComparison.Ordinal) };
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            return new ImageReply { Error = $"the connection failed: {e.Message}" };
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return new ImageReply { Error = $"the node did not finish within {limit.TotalMinutes:0} minutes" };
        }
    }

    private static async Task<ImageReply> ReadReplyAsync(NodeStream stream, CancellationToken ct) =>
        await FrameStream.ReadFrameAsync<ImageReply>(stream, ImageReply.MaxBytes, ct)
        ?? throw new IOException("the node did not reply");

    private static async Task<ImageReply> ReadLastReplyAsync(NodeStream stream, CancellationToken ct)
    {
        await stream.CompleteWritesAsync(ct);
        var reply = await ReadReplyAsync(stream, ct);
        await stream.CopyToAsync(Stream.Null, ct); // a stream that has ended leaves its connection reusable
        return reply;
    }
}
