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
        ExportAsync(source, new() { Operation = ImageOperation.Export, Image = image }, chooseOmitted: null, read, ct);

    /// <summary>Relays the layers that the target lacks, because workers have no listener.</summary>
    /// <param name="image">the image's name on the source</param>
    public async Task<ImageReply> CopyAsync(
        NodeId source, string image, NodeId target, ImageStreamRequest import, CancellationToken ct)
    {
        var export = new ImageStreamRequest
        {
            Operation = ImageOperation.Export, Image = image, PeerTag = import.PeerTag,
        };
        var reply = await ExportAsync(source, export, ProbeTargetAsync, RelayAsync, ct);
        return reply.NeedsAllLayers ? await ExportAsync(source, export, chooseOmitted: null, RelayAsync, ct) : reply;

        Task<ImageReply> ProbeTargetAsync(ImageReply offer, CancellationToken token) =>
            RequestAsync(target, import with { Operation = ImageOperation.Probe, Layers = offer.Layers }, token);

        Task<ImageReply> RelayAsync(Stream transfer, CancellationToken token) =>
            CallAsync(target, import, TransferTimeout, (stream, call) => ForwardAsync(transfer, stream, call), token);
    }

    /// <summary>The source offers its layers, waits to be told which to omit, and then sends the image.</summary>
    private Task<ImageReply> ExportAsync(
        NodeId source, ImageStreamRequest export, Func<ImageReply, CancellationToken, Task<ImageReply>>? chooseOmitted,
        Func<Stream, CancellationToken, Task<ImageReply>> read, CancellationToken ct) => CallAsync(
        source, export, TransferTimeout,
        async (stream, token) =>
        {
            var offer = await WithTimeoutAsync(ExportTimeout, wait => ReadReplyAsync(stream, wait), token);
            if (offer.Error.Length > 0)
                return offer;
            var omitted = chooseOmitted is null ? new ImageReply() : await chooseOmitted(offer, token);
            if (omitted.Error.Length > 0)
                return omitted;
            await FrameStream.WriteFrameAsync(stream, omitted, token);
            await stream.CompleteWritesAsync(token);
            return await read(stream, token);
        },
        ct);

    private async Task<ImageReply> ForwardAsync(Stream source, NodeStream target, CancellationToken ct)
    {
        var buffer = new byte[RelayBufferBytes];
        while (await WithTimeoutAsync(SourceStallTimeout, wait => source.ReadAsync(buffer, wait).AsTask(), ct)
            is > 0 and var count)
            await target.WriteAsync(buffer.AsMemory(0, count), ct);
        return await ReadLastReplyAsync(target, ct);
    }

    private async Task<T> WithTimeoutAsync<T>(
        TimeSpan limit, Func<CancellationToken, Task<T>> read, CancellationToken ct)
    {
        using var deadline = new Deadline(limit, time, ct);
        try
        {
            return await read(deadline.Token);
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
        using var deadline = new Deadline(limit, time, ct);
        try
        {
            await using var stream = await streams.OpenAsync(node, request, deadline.Token);
            return await exchange(stream, deadline.Token);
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
