using System.Collections.Concurrent;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Images;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>The entry point for the images that swarmnet added to the Docker engine; it changes no others. Each has an
/// <see cref="ImageRecord"/>, and was pulled from a registry, pushed by a client without a registry, or copied from
/// another node (a peer) after a failed pull.</summary>
/// <remarks>A transfer is an image's byte stream. Failures throw <see cref="RuntimeException"/>.</remarks>
public sealed class ImageStore
{
    private const string SystemContainerd = "/var/lib/containerd";

    private static readonly TimeSpan RejectionLifetime = TimeSpan.FromSeconds(10);

    private readonly TimeProvider _time;
    private readonly EngineImages _engine;
    private readonly ImageRecords _records;
    private readonly ImagePins _pins;
    private readonly SavedImages _archives;
    private readonly ImageTracker _tracker;
    private readonly ImageLoader _loader;
    private readonly ImageImporter _importer;
    private readonly ImageRecovery _recovery;
    private readonly ImagePruner _pruner;

    /// <summary>By name in the engine: when and why <see cref="Reject"/> was called for a pushed image.</summary>
    private readonly ConcurrentDictionary<string, (long Time, string Reason)> _rejections = new(StringComparer.Ordinal);

    public ImageStore(EngineClient client, string recordsPath, TimeProvider time, ILogger log)
    {
        _time = time;
        _engine = new EngineImages(client, time);
        _records = new ImageRecords(recordsPath, log);
        _pins = new ImagePins(client);
        _archives = new SavedImages(_engine, $"{recordsPath}.archives");
        _tracker = new ImageTracker(_engine, _records, time);
        _loader = new ImageLoader(_engine, _records);
        _importer = new ImageImporter(_engine, _records, _loader, _tracker, time);
        _recovery = new ImageRecovery(_engine, _records, _pins, _archives);
        _pruner = new ImagePruner(_engine, _records, _pins, time);
    }

    /// <summary>Newest first.</summary>
    public ImmutableArray<PushedImage> Pushed =>
    [
        .. _records.Entries.Where(record => record.IsPushed).OrderByDescending(record => record.ArrivedAt)
            .Select(record => new PushedImage(
                record.Pushed, record.TaggedAt, record.Size,
                new Core.Model.Platform { Os = record.Os, Architecture = record.Architecture })
            {
                Signature = record.TaggedAt > 0 ? record.Signature : "",
            }),
    ];

    /// <summary>Where the engine stores images and containers; empty until it has responded.</summary>
    public ImmutableArray<string> Directories { get; private set; } = [];

    public Action Changed
    {
        get => _records.Changed;
        set => Requests.Changed = _records.Changed = value;
    }

    /// <summary>The images that this node cannot pull, and has therefore requested from other nodes.</summary>
    public IEnumerable<PeerImage> Requested => Requests.Images;

    internal PeerRequests Requests { get; } = new();

    /// <summary>Counts the image's base layers that this node already has, so that a transfer may omit them.</summary>
    public Task<int> CountPresentLayersAsync(string image, ImmutableArray<string> layers, CancellationToken ct) =>
        _loader.CountPresentLayersAsync(image, layers, ct);

    /// <summary>Asks the engine, because the node's last report may precede a <c>docker image prune</c>.</summary>
    public async Task<bool> HasPushedAsync(string image, CancellationToken ct) => PushedReference.IsPushed(image)
        && await _engine.TryFindAsync(PushedReference.EngineNameOf(image), ct) is not null;

    /// <summary>Whether an empty transfer is enough to import the image.</summary>
    public async Task<bool> HasContentAsync(string image, bool usesAny, CancellationToken ct) =>
        PushedReference.TryParse(image, out var pushed)
        && await _loader.FindContentAsync(pushed, usesAny, ct) is not null;

    /// <summary>Stores the whole image or nothing.</summary>
    /// <param name="hasSpace">called for each layer, with the bytes that the engine is still going to write</param>
    /// <returns>false if layers were omitted and the engine rejected the transfer</returns>
    public Task<bool> ImportAsync(
        ImageStreamRequest request, Stream transfer, Func<long, bool> hasSpace, CancellationToken ct)
    {
        return IsPeerCopy(request)
            ? _importer.ImportPeerCopyAsync(request, transfer, hasSpace, WakeWaitingTasks, ct)
            : _importer.ImportPushAsync(request, transfer, hasSpace, ForgetRejection, ct);

        void WakeWaitingTasks() => Requests.Complete(request.PeerTag, error: "");

        void ForgetRejection() => _rejections.TryRemove(PushedReference.EngineNameOf(request.Image), out _);
    }

    /// <param name="scratch">an empty, seekable file, which must stay open while the result is in use</param>
    /// <param name="reserve">called with the size of the image before it is written</param>
    public async Task<ImageExport> ExportAsync(
        ImageStreamRequest request, Stream scratch, Action<long> reserve, CancellationToken ct)
    {
        var name = PushedReference.EngineNameOf(request.Image);
        var stored = await _recovery.FindOrRecoverAsync(name, ct) ?? await FindPeerCopyAsync(request.PeerTag, ct)
            ?? throw RuntimeException.Rejected("the image was removed from the engine");
        reserve(stored.Size); // lets the caller check the disk space for the scratch file
        var isPushed = !IsPeerCopy(request);
        await _engine.SaveAsync(isPushed ? name : stored.ID, scratch, ct);
        bool IsRequested(ArchivedImage found) => isPushed
            ? found.Config.Digest == ImageImporter.ParsePushed(request.Image).Digest
            : found.Config.Layers.SequenceEqual(stored.RootFS?.Layers ?? []);
        var saved = ImageArchive.Read(scratch).FirstOrDefault(IsRequested)
            ?? throw RuntimeException.Rejected($"the engine's tag {name} refers to another image");
        return new ImageExport(saved.Config.Layers, omitted => ImageTransfer.Encode(scratch, saved, omitted));
    }

    /// <summary>No other node can supply the image, so the tasks that wait for it fail with the reason.</summary>
    public void Reject(ImageStreamRequest request)
    {
        if (IsPeerCopy(request))
        {
            Requests.Complete(request.PeerTag, request.Reason);
            return;
        }
        foreach (var old in _rejections.Where(pair => _time.GetElapsedTime(pair.Value.Time) > RejectionLifetime))
            _rejections.TryRemove(old);
        _rejections[PushedReference.EngineNameOf(request.Image)] = (_time.GetTimestamp(), request.Reason);
    }

    public Task UntagAsync(string tag, CancellationToken ct) => _importer.UntagAsync(tag, ct);

    /// <summary>Removes unneeded images, oldest first.</summary>
    /// <param name="shouldRemove">called before each removal, with whether the image was pushed</param>
    public async Task<ImageReply> PruneAsync(
        IEnumerable<string> needed, TimeSpan minAge, Func<bool, bool> shouldRemove, CancellationToken ct) =>
        await _pruner.PruneAsync(await ReconcileAsync(_engine.ListAsync, ct), needed, minAge, shouldRemove, ct);

    /// <summary>Restores externally removed images from their archives, and forgets those without one.</summary>
    public async Task RefreshAsync(CancellationToken ct)
    {
        await ReconcileAsync(_engine.ListAsync, ct);
        foreach (var archived in _records.Entries.Where(_archives.Has))
            await _recovery.FindOrRecoverAsync(archived.Name, ct);
    }

    /// <summary>Archives these pushed images outside the engine, and deletes the archives of all others.</summary>
    /// <param name="hasSpace">whether a directory has this many free bytes</param>
    public Task ArchiveAsync(IEnumerable<string> images, Func<string, long, bool> hasSpace, CancellationToken ct)
    {
        var names = images.Select(PushedReference.EngineNameOf).ToHashSet(StringComparer.Ordinal);
        return _archives.ReconcileAsync(_records.Entries.Where(record => names.Contains(record.Name)), hasSpace, ct);
    }

    /// <summary>Protects the needed pushed images from <c>docker image prune</c>, and releases all others.</summary>
    public Task ProtectAsync(IEnumerable<string> needed, CancellationToken ct)
    {
        var names = needed.Where(PushedReference.IsPushed).Select(PushedReference.EngineNameOf)
            .ToHashSet(StringComparer.Ordinal);
        return _pins.ReconcileAsync(
            () => _records.Entries.Where(record => names.Contains(record.Name)).Select(record => record.Id), ct);
    }

    internal void SetEngineInfo(SystemInfoResponse info)
    {
        var usesContainerd = (info.DriverStatus ?? []).Any(pair => pair.Contains("io.containerd.snapshotter.v1"));
        _loader.UsesContainerd = usesContainerd;
        // An engine's embedded containerd keeps its data in DockerRootDir. APIs before 1.46 do not report the socket.
        var isSystem = info.Containerd?.Address
            is null or "/run/containerd/containerd.sock" or "/var/run/containerd/containerd.sock";
        string[] directories = [info.DockerRootDir ?? "", usesContainerd && isSystem ? SystemContainerd : ""];
        Directories = [.. directories.Where(path => path.Length > 0)];
    }

    /// <summary>Lists the engine's images, and forgets those that were removed externally.</summary>
    internal async Task<IList<ImagesListResponse>> ReconcileAsync(
        Func<CancellationToken, Task<IList<ImagesListResponse>>> list, CancellationToken ct)
    {
        await _tracker.RecordPendingAsync(ct);
        return await _recovery.ReconcileAsync(list, ct);
    }

    /// <exception cref="RuntimeException">Pending: the image awaits a copy; Rejected: the copy failed</exception>
    internal async Task RequirePushedAsync(string image, CancellationToken ct)
    {
        var name = PushedReference.EngineNameOf(image);
        if (await _recovery.FindOrRecoverAsync(name, ct) is not null)
            return;
        if (_rejections.TryGetValue(name, out var last) && _time.GetElapsedTime(last.Time) <= RejectionLifetime)
            throw RuntimeException.Rejected($"No such image: {image}: it is not on this node, and {last.Reason}");
        throw RuntimeException.Pending("waiting for a copy of the pushed image from another node");
    }

    /// <inheritdoc cref="ImageTracker.TrackPullAsync"/>
    internal Task<string> TrackPullAsync(string image, Func<Task<string>> pull, CancellationToken ct) =>
        _tracker.TrackPullAsync(image, pull, ct);

    /// <summary>Finds an image copied from a peer. Also checks its ID, because a push can take over its tag.</summary>
    internal async Task<ImageInspectResponse?> FindPeerCopyAsync(string tag, CancellationToken ct)
    {
        if (_records.Entries.FindLast(record => record.Name == tag && record.CopyOf is not null) is not { } copy)
            return null;
        var found = await _engine.FindAsync(tag, ct);
        return found?.ID == copy.Id ? found : null;
    }

    private static bool IsPeerCopy(ImageStreamRequest request) => request.PeerTag.Length > 0;
}

/// <param name="Encode">returns the transfer that omits the given number of lowest layers</param>
public sealed record ImageExport(ImmutableArray<string> Layers, Func<int, IEnumerable<ReadOnlyMemory<byte>>> Encode);
