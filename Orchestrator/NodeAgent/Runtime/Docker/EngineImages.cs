using System.IO.Pipelines;
using Docker.DotNet.Models;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Runtime.Docker;

internal sealed class EngineImages(EngineClient client, TimeProvider time)
{
    private const int SaveBufferBytes = 80 * 1024;

    /// <summary>Listing and removing images wait for the disk.</summary>
    private static readonly TimeSpan DiskTimeout = TimeSpan.FromMinutes(2);

    /// <summary>A transfer without progress for this long is abandoned.</summary>
    private static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(2);

    /// <summary>An engine may write a whole archive to its own disk before it sends the first byte.</summary>
    private static readonly TimeSpan SaveStartTimeout = TimeSpan.FromMinutes(10);

    private readonly KeyedLock _repositories = new();

    /// <summary>Callers hold this lock while they change the tags of the image's repository.</summary>
    public Task<KeyedLock.Handle> LockRepositoryAsync(string image, CancellationToken ct) =>
        _repositories.EnterAsync(PrivateImages.RepositoryOf(image), ct);

    public Task<ImageInspectResponse?> FindAsync(string name, CancellationToken ct) => client.FindImageAsync(name, ct);

    public Task<IList<ImagesListResponse>> ListAsync(CancellationToken ct) =>
        client.RequestAsync((docker, token) => docker.Images.ListImagesAsync(new(), token), DiskTimeout, ct);

    public Task<ImageInspectResponse?> TryFindAsync(string name, CancellationToken ct) =>
        NullOnErrorAsync(FindAsync(name, ct));

    public Task<IList<ImagesListResponse>?> TryListAsync(CancellationToken ct) => NullOnErrorAsync(ListAsync(ct));

    /// <summary>The image IDs of all containers, even stopped ones, except helper containers that never run.</summary>
    public async Task<HashSet<string>> ListUsedAsync(CancellationToken ct)
    {
        var containers = await client.RequestAsync(
            (docker, token) => docker.Containers.ListContainersAsync(new() { All = true }, token), DiskTimeout, ct);
        return
        [
            .. containers.Where(container => container.Labels?.ContainsKey(LabelNames.Placeholder) != true)
                .Select(container => container.ImageID),
        ];
    }

    public Task TagAsync(string id, string tag, CancellationToken ct)
    {
        var colon = tag.LastIndexOf(':');
        var target = new ImageTagParameters { RepositoryName = tag[..colon], Tag = tag[(colon + 1)..] };
        return client.RequestAsync((docker, token) => docker.Images.TagImageAsync(id, target, token), ct);
    }

    /// <summary>Untags the image, and deletes it if no tag is left. Keeps its parents as the build cache.</summary>
    public Task RemoveAsync(string name, CancellationToken ct) => client.RequestUnlessMissingAsync(
        (docker, token) => docker.Images.DeleteImageAsync(name, new() { NoPrune = true }, token), DiskTimeout, ct);

    /// <exception cref="IOException">the engine stalled</exception>
    public async Task SaveAsync(string name, Stream target, CancellationToken ct)
    {
        using var stall = new Deadline(SaveStartTimeout, time, ct);
        try
        {
            await client.RequestAsync(
                async (docker, token) =>
                {
                    await using var archive = await docker.Images.SaveImageAsync(name, token);
                    var buffer = new byte[SaveBufferBytes];
                    int count;
                    while ((count = await archive.ReadAsync(buffer, token)) > 0)
                    {
                        stall.Restart(StallTimeout);
                        await target.WriteAsync(buffer.AsMemory(0, count), token);
                    }
                },
                Timeout.InfiniteTimeSpan, stall.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw new IOException("the engine stalled while it exported the image");
        }
    }

    /// <param name="archive">written by <see cref="SaveAsync"/></param>
    public Task LoadAsync(Stream archive, CancellationToken ct) => client.RequestAsync(
        (docker, token) => docker.Images.LoadImageAsync(
            new() { Quiet = true }, archive, new SyncProgress<JSONMessage>(_ => { }), token),
        SaveStartTimeout, ct);

    /// <summary>Loads an image. The engine verifies each new layer against the image's config.</summary>
    /// <param name="blobs">see <see cref="ImageTransfer.WriteArchiveAsync"/></param>
    /// <returns>why the engine rejected the image; empty if it did not</returns>
    /// <exception cref="IOException">the input ended early or stalled, or does not fit on the disk</exception>
    public async Task<string> LoadAsync(
        ImageTransfer transfer, Stream input, string tag, List<LayerBlob>? blobs, Func<long, bool> hasSpace,
        CancellationToken ct)
    {
        var (pipe, error) = (new Pipe(), "");
        // The containerd image store reports a layer that it cannot unpack as ordinary output.
        var output = new SyncProgress<JSONMessage>(message => error = message.Error?.Message
            ?? (message.Stream?.StartsWith("Error", StringComparison.Ordinal) == true ? message.Stream : error));
        var writing = WriteArchiveAsync(transfer, input, pipe.Writer, tag, blobs, hasSpace, ct);
        try
        {
            await client.RequestAsync(
                (docker, token) =>
                    docker.Images.LoadImageAsync(new() { Quiet = true }, pipe.Reader.AsStream(), output, token),
                Timeout.InfiniteTimeSpan, ct);
            return error.Trim();
        }
        catch (RuntimeException e) when (e.Status() is not null)
        {
            return e.Message;
        }
        finally
        {
            // The rest of the input is discarded: cancelling a read would reset the stream and lose the reply.
            await pipe.Reader.CompleteAsync();
            await writing; // an input failure is the cause of the engine's error, so it takes precedence
        }
    }

    /// <summary>Converts the input to the archive that the engine reads from the pipe.</summary>
    private async Task WriteArchiveAsync(
        ImageTransfer transfer, Stream input, PipeWriter pipe, string tag, List<LayerBlob>? blobs,
        Func<long, bool> hasSpace, CancellationToken ct)
    {
        using var stall = new Deadline(StallTimeout, time, ct);
        try
        {
            await transfer.WriteArchiveAsync(
                input, pipe.AsStream(leaveOpen: true), tag, blobs, RequireSpace,
                () => stall.Restart(StallTimeout), stall.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw new IOException($"no progress for {StallTimeout.TotalMinutes:0} minutes");
        }
        finally
        {
            // After a failure the archive lacks its manifest, and the engine discards it.
            await pipe.CompleteAsync();
        }

        void RequireSpace(long bytes)
        {
            if (!hasSpace(bytes))
                throw new IOException("the node has too little free disk space for the image");
        }
    }

    /// <summary>One image with unreadable metadata must not prevent pulls and pushes of others.</summary>
    private static async Task<T?> NullOnErrorAsync<T>(Task<T> call)
    {
        try
        {
            return await call;
        }
        catch (RuntimeException)
        {
            return default;
        }
    }
}
