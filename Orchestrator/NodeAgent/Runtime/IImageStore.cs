using Orchestrator.Core.Images;

namespace Orchestrator.NodeAgent.Runtime;

public interface IImageRuntime
{
    /// <summary>Null if the runtime does not manage its images.</summary>
    IImageStore? Images { get; }
}

/// <summary>
/// The images that swarmnet pulled, or that were pushed straight to this node without a registry. Other images are
/// never changed or removed. A transfer is an image's byte stream. Failures throw <see cref="RuntimeException"/>.
/// </summary>
public interface IImageStore
{
    /// <summary>Newest first.</summary>
    ImmutableArray<PushedImage> Pushed { get; }

    /// <summary>The images that this node cannot pull, and has therefore requested from other nodes.</summary>
    IEnumerable<PeerImage> Requested { get; }

    /// <summary>Where the engine stores images and containers; empty until it has responded.</summary>
    ImmutableArray<string> Directories { get; }

    Action Changed { get; set; }

    /// <summary>Counts the image's base layers that this node already has, so that a transfer may omit them.</summary>
    Task<int> CountPresentLayersAsync(string image, ImmutableArray<string> layers, CancellationToken ct);

    /// <summary>Stores the whole image or nothing.</summary>
    /// <returns>false if layers were omitted and the engine rejected the transfer</returns>
    /// <param name="hasSpace">called before each layer, with the bytes that the engine is still going to write</param>
    Task<bool> ImportAsync(
        ImageStreamRequest request, Stream transfer, Func<long, bool> hasSpace, CancellationToken ct);

    /// <param name="scratch">an empty, seekable file, which must stay open while the result is in use</param>
    /// <param name="reserve">called with the size of the image before it is written</param>
    Task<ImageExport> ExportAsync(
        ImageStreamRequest request, Stream scratch, Action<long> reserve, CancellationToken ct);

    /// <summary>Reports that the image cannot be supplied, so that its tasks stop waiting for it.</summary>
    void Reject(ImageStreamRequest request);

    Task UntagAsync(string tag, CancellationToken ct);

    /// <summary>Restores externally removed images from their archives, and forgets those without one.</summary>
    Task RefreshAsync(CancellationToken ct);

    /// <summary>Protects the needed pushed images from <c>docker image prune</c>, and releases all others.</summary>
    Task ProtectAsync(IEnumerable<string> needed, CancellationToken ct);

    /// <summary>Archives these pushed images outside the engine, and deletes the archives of all others.</summary>
    /// <param name="hasSpace">whether a directory has this many free bytes</param>
    Task ArchiveAsync(IEnumerable<string> images, Func<string, long, bool> hasSpace, CancellationToken ct);

    /// <summary>Removes unneeded images, oldest first.</summary>
    /// <param name="shouldRemove">called before each removal, with whether the image was pushed</param>
    Task<ImageReply> PruneAsync(
        IEnumerable<string> needed, TimeSpan minAge, Func<bool, bool> shouldRemove, CancellationToken ct);
}

/// <param name="Encode">returns the transfer that omits the given number of lowest layers</param>
public sealed record ImageExport(ImmutableArray<string> Layers, Func<int, IEnumerable<ReadOnlyMemory<byte>>> Encode);
