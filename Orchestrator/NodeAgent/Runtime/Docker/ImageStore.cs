using System.Collections.Concurrent;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Images;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Tracks the images that swarmnet added to the Docker engine. All others are host images, which it never
/// changes. An image is pulled, copied from a peer node after a failed pull, or pushed by a client without a registry.
/// A pushed image cannot be pulled again, so it is protected from <c>docker image prune</c> by a pin (a container that
/// never starts) or by an archive (a <c>docker save</c> file). A private image belongs to one namespace, and must not
/// reuse another namespace's layers. <see cref="IImageStore"/> documents the public members and callbacks.</summary>
/// <remarks>A pushed image's record has a reference (<c>Pushed</c>, app:1@sha256:…), a unique name in the engine
/// (<c>Name</c>, app:swarmnet-…), and the user's tag (<c>Tag</c>, app:1), which belongs to the latest push.</remarks>
public sealed class ImageStore(EngineClient client, string recordsPath, TimeProvider time, ILogger log) : IImageStore
{
    /// <summary>Finding shared layers takes one call for each image, so only the newest are examined.</summary>
    private const int MaxInspected = 500;

    private const string SystemContainerd = "/var/lib/containerd";

    private static readonly TimeSpan RejectionLifetime = TimeSpan.FromSeconds(10);

    private readonly EngineImages _engine = new(client, time);
    private readonly ImagePins _pins = new(client);
    private readonly SavedImages _archives = new(new(client, time), $"{recordsPath}.archives");
    private readonly ImageRecords _records = new(recordsPath, log);
    private readonly ConcurrentDictionary<string, (long Time, string Reason)> _rejections = new(StringComparer.Ordinal);

    /// <summary>By image name: callbacks that record an image later, because inspecting it has failed.</summary>
    private readonly ConcurrentDictionary<string, Action<ImageInspectResponse>> _pendingRecords =
        new(StringComparer.Ordinal);

    private readonly KeyedLock _tagLocks = new(); // one per repository

    private volatile bool _usesContainerd;

    public ImmutableArray<PushedImage> Pushed =>
    [
        .. _records.Entries.Where(IsPushed).OrderByDescending(record => record.ArrivedAt)
            .Select(record => new PushedImage(
                record.Pushed, record.TaggedAt, record.Size,
                new Core.Model.Platform { Os = record.Os, Architecture = record.Architecture })
            {
                Signature = record.TaggedAt > 0 ? record.Signature : "",
            }),
    ];

    public ImmutableArray<string> Directories { get; private set; } = [];

    public Action Changed
    {
        get => _records.Changed;
        set => Requests.Changed = _records.Changed = value;
    }

    public IEnumerable<PeerImage> Requested => Requests.Images;

    internal PeerRequests Requests { get; } = new();

    public async Task<int> CountPresentLayersAsync(string image, ImmutableArray<string> layers, CancellationToken ct)
    {
        if (PushedReference.TryParse(image, out var pushed) && await FindByDigestAsync(pushed, ct) is not null)
            return layers.Length;
        if (_usesContainerd)
            return (await FindBlobsAsync(image, layers, ct)).Count;
        var present = 0;
        var images = (await IgnoreErrorAsync(_engine.ListAsync(ct)) ?? [])
            .Where(listed => PrivateImages.MayReuseLayers(image,
                [.. listed.RepoTags ?? [], .. listed.RepoDigests ?? []]));
        foreach (var listed in images.OrderByDescending(candidate => candidate.Created).Take(MaxInspected))
        {
            // An engine reuses a layer only on top of the same lower layers.
            var others = (await IgnoreErrorAsync(_engine.FindAsync(listed.ID, ct)))?.RootFS?.Layers ?? [];
            present = Math.Max(present, layers.Zip(others).TakeWhile(pair => pair.First == pair.Second).Count());
            if (present == layers.Length)
                break;
        }
        return present;
    }

    public async Task<bool> ImportAsync(
        ImageStreamRequest request, Stream transfer, Func<long, bool> hasSpace, CancellationToken ct)
    {
        if (IsPeerCopy(request))
            return await ImportFromPeerAsync(request, transfer, hasSpace, ct);
        var image = request.Image;
        var (pushed, name) = (Parse(image), PushedReference.EngineNameOf(image));
        var header = await ImageTransfer.BeginAsync(transfer, ct);
        if (header.Config.Digest != pushed.Digest)
            throw Rejected($"the data that was sent is not the image {image}");
        using var repositoryLock = await _tagLocks.EnterAsync(RepositoryOf(name), ct);
        var (isStored, blobs) = await TagOrLoadAsync(image, header, transfer, hasSpace, ct);
        if (!isStored)
            return false; // the sender omitted base layers, and must resend the image with them
        try
        {
            var stored = await _engine.FindAsync(name, ct) ?? throw Rejected("the engine did not store the image");
            var added = RecordOf(stored) with { TaggedAt = request.TaggedAt, Signature = request.Signature };
            await RecordPushAsync(added, ct);
        }
        catch (Exception e) when (e is RuntimeException or OperationCanceledException)
        {
            // Record it later, so that it can be pruned. The push has failed, so it does not take the user's tag.
            _pendingRecords[name] = stored => _records.Update(all =>
                all.Any(record => record.Name == name) ? all : all.Add(RecordOf(stored)));
            throw;
        }
        _rejections.TryRemove(name, out _);
        return true;

        ImageRecord RecordOf(ImageInspectResponse stored) =>
            new(name, stored.ID, time.GetUtcNow(), $"{PushedReference.TagOf(pushed)}@{pushed.Digest}")
            {
                Size = stored.Size, Os = header.Config.Platform.Os, Architecture = header.Config.Platform.Architecture,
                Blobs = blobs,
            };
    }

    public async Task<ImageExport> ExportAsync(
        ImageStreamRequest request, Stream scratch, Action<long> reserve, CancellationToken ct)
    {
        var name = PushedReference.EngineNameOf(request.Image);
        var stored = await FindOrRecoverAsync(name, ct) ?? await FindPeerCopyAsync(request.PeerTag, ct)
            ?? throw Rejected("the image was removed from the engine");
        reserve(stored.Size); // lets the caller check the disk space for the scratch file
        var isPushed = !IsPeerCopy(request);
        await _engine.SaveAsync(isPushed ? name : stored.ID, scratch, ct);
        bool IsRequested(ArchivedImage found) => isPushed
            ? found.Config.Digest == Parse(request.Image).Digest
            : found.Config.Layers.SequenceEqual(stored.RootFS?.Layers ?? []);
        var saved = ImageArchive.Read(scratch).FirstOrDefault(IsRequested)
            ?? throw Rejected($"the engine's tag {name} refers to another image");
        return new ImageExport(saved.Config.Layers, omitted => ImageTransfer.Encode(scratch, saved, omitted));
    }

    public void Reject(ImageStreamRequest request)
    {
        if (IsPeerCopy(request))
        {
            Requests.Complete(request.PeerTag, request.Reason);
            return;
        }
        foreach (var old in _rejections.Where(pair => time.GetElapsedTime(pair.Value.Time) > RejectionLifetime))
            _rejections.TryRemove(old);
        _rejections[PushedReference.EngineNameOf(request.Image)] = (time.GetTimestamp(), request.Reason);
    }

    public async Task UntagAsync(string tag, CancellationToken ct)
    {
        using var repositoryLock = await _tagLocks.EnterAsync(RepositoryOf(tag), ct);
        if (await _engine.FindAsync(tag, ct) is { } tagged && IsTagSetBySwarmnet(tag, tagged.ID))
            await _engine.RemoveAsync(tag, ct);
        _records.Update(all => all.Select(record => record.Tag == tag ? WithoutUserTag(record) : record));
    }

    public async Task<ImageReply> PruneAsync(
        IEnumerable<string> needed, TimeSpan minAge, Func<bool, bool> shouldRemove, CancellationToken ct)
    {
        var (removed, errors) = (new List<string>(), new List<string>());
        var listed = await ReconcileAsync(_engine.ListAsync, ct);
        var used = await _engine.ListUsedAsync(ct);
        foreach (var unused in UnusedImages.Find(_records.Entries, listed, [.. needed, .. used]))
        {
            var isTooRecent = unused.Records.Any(record => time.GetUtcNow() - record.ArrivedAt < minAge);
            if (isTooRecent || !shouldRemove(unused.Records.Any(IsPushed))) // the caller's policy depends on the origin
                continue;
            try
            {
                if (await TryRemoveAsync(unused, ct))
                    removed.AddRange(unused.Records.Select(NameOf));
            }
            catch (RuntimeException e) when (e.Status() is not null)
            {
                errors.Add($"{NameOf(unused.Records[0])}: {e.Message}"); // one image must not block the others
            }
        }
        return new ImageReply { Removed = [.. removed], Error = string.Join("; ", errors.Take(5)) };
    }

    public async Task RefreshAsync(CancellationToken ct)
    {
        await ReconcileAsync(_engine.ListAsync, ct);
        foreach (var archived in _records.Entries.Where(_archives.Has))
            await FindOrRecoverAsync(archived.Name, ct);
    }

    public Task ArchiveAsync(IEnumerable<string> images, Func<string, long, bool> hasSpace, CancellationToken ct)
    {
        var names = images.Select(PushedReference.EngineNameOf).ToHashSet(StringComparer.Ordinal);
        return _archives.ReconcileAsync(_records.Entries.Where(record => names.Contains(record.Name)), hasSpace, ct);
    }

    public Task ProtectAsync(IEnumerable<string> needed, CancellationToken ct)
    {
        var names = needed.Where(PushedReference.IsPushed).Select(PushedReference.EngineNameOf)
            .ToHashSet(StringComparer.Ordinal);
        return _pins.ReconcileAsync(
            () => _records.Entries.Where(record => names.Contains(record.Name)).Select(record => record.Id), ct);
    }

    internal void SetEngineInfo(SystemInfoResponse info)
    {
        _usesContainerd = (info.DriverStatus ?? []).Any(pair => pair.Contains("io.containerd.snapshotter.v1"));
        // An engine's embedded containerd keeps its data in DockerRootDir. APIs before 1.46 do not report the socket.
        var isSystem = info.Containerd?.Address
            is null or "/run/containerd/containerd.sock" or "/var/run/containerd/containerd.sock";
        string[] directories = [info.DockerRootDir ?? "", _usesContainerd && isSystem ? SystemContainerd : ""];
        Directories = [.. directories.Where(path => path.Length > 0)];
    }

    /// <summary>Lists the engine's images, and forgets those that were removed externally.</summary>
    internal async Task<IList<ImagesListResponse>> ReconcileAsync(
        Func<CancellationToken, Task<IList<ImagesListResponse>>> list, CancellationToken ct)
    {
        await RecordPendingAsync(ct);
        // Read the records first, so that an image that arrives during the listing does not count as removed.
        var before = _records.Entries.RemoveAll(_archives.Has); // leaves the slow reload of archives to RefreshAsync
        var listed = await list(ct);
        var present = listed.SelectMany(image => (image.RepoTags ?? []).Append(image.ID))
            .ToHashSet(StringComparer.Ordinal);
        _records.Remove(before.Where(record => !present.Contains(record.Id)));
        var untagged = before.Where(record => IsPushed(record) && !present.Contains(record.Name));
        foreach (var name in untagged.Select(record => record.Name).Distinct())
            await FindOrRecoverAsync(name, ct);
        return listed;
    }

    /// <exception cref="RuntimeException">Pending: the image awaits a copy; Rejected: the copy failed</exception>
    internal async Task RequirePushedAsync(string image, CancellationToken ct)
    {
        var name = PushedReference.EngineNameOf(image);
        if (await FindOrRecoverAsync(name, ct) is not null)
            return;
        if (_rejections.TryGetValue(name, out var last) && time.GetElapsedTime(last.Time) <= RejectionLifetime)
            throw Rejected($"No such image: {image}: it is not on this node, and {last.Reason}");
        throw new RuntimeException(RuntimeFailure.Pending, "waiting for a copy of the pushed image from another node");
    }

    /// <summary>Runs a pull, and records the image for pruning unless the host already had its name or ID.</summary>
    /// <param name="pull">returns why it failed, or an empty string</param>
    internal async Task<string> TrackPullAsync(string image, Func<Task<string>> pull, CancellationToken ct)
    {
        var name = PushedReference.EngineNameOf(image);
        var previous = (await _engine.FindAsync(name, ct))?.ID;
        var belongsToHost =
            previous is not null && !_records.Entries.Any(record => record.Id == previous && record.Name == name);
        if (belongsToHost || await IgnoreErrorAsync(_engine.ListAsync(ct)) is not { } images)
            return await pull();
        var before = images.Select(listed => listed.ID).ToHashSet(StringComparer.Ordinal);
        var error = await pull();
        try
        {
            if (error.Length == 0 && await _engine.FindAsync(name, ct) is { } pulled)
                Record(pulled);
        }
        catch (Exception e) when (e is RuntimeException or OperationCanceledException)
        {
            _pendingRecords[name] = Record;
            throw;
        }
        return error;

        void Record(ImageInspectResponse pulled) => _records.Update(all =>
        {
            var isHostImage = before.Contains(pulled.ID) && !all.Any(record => IsPulled(record, pulled.ID));
            if (pulled.ID == previous || isHostImage)
                return all;
            return all.RemoveAll(record => IsPulled(record, pulled.ID) && record.Name == name)
                .Add(new ImageRecord(name, pulled.ID, time.GetUtcNow()));
        });
    }

    /// <summary>Finds an image copied from a peer. Also checks its ID, because a push can take over its tag.</summary>
    internal async Task<ImageInspectResponse?> FindPeerCopyAsync(string tag, CancellationToken ct) =>
        _records.Entries.FindLast(record => record.Name == tag && record.CopyOf is not null) is { } copy
        && await _engine.FindAsync(tag, ct) is { } found && found.ID == copy.Id
            ? found
            : null;

    private async Task<bool> ImportFromPeerAsync(
        ImageStreamRequest request, Stream transfer, Func<long, bool> hasSpace, CancellationToken ct)
    {
        var tag = request.PeerTag;
        var header = await ImageTransfer.BeginAsync(transfer, ct);
        using var repositoryLock = await _tagLocks.EnterAsync(RepositoryOf(tag), ct);
        var (isLoaded, blobs) = await LoadAsync(header, transfer, tag, hasSpace, ct);
        if (!isLoaded)
            return false;
        var stored = await _engine.FindAsync(tag, ct) ?? throw Rejected("the engine did not store the image");
        var added = new ImageRecord(
            tag, stored.ID, time.GetUtcNow(), Blobs: blobs, CopyOf: PushedReference.EngineNameOf(request.Image));
        _records.Update(all => all.RemoveAll(record => record.Name == tag && record.Id == stored.ID).Add(added));
        Requests.Complete(tag, ""); // tells the waiting tasks that the copy arrived without an error
        return true;
    }

    private async Task<(bool IsLoaded, List<LayerBlob>? Blobs)> TagOrLoadAsync(
        string image, ImageTransfer header, Stream transfer, Func<long, bool> hasSpace, CancellationToken ct)
    {
        var (name, isPrivate) = (PushedReference.EngineNameOf(image), PrivateImages.OwnerOf(image) is not null);
        if (await FindByDigestAsync(Parse(image), ct) is not { } same)
            return await LoadAsync(header with { VerifiesLayers = isPrivate }, transfer, name, hasSpace, ct);
        var blobs = _records.Entries.Find(record => record.Id == same.ID && record.Blobs is not null)?.Blobs?.ToList();
        await _engine.TagAsync(same.ID, name, ct); // the engine already has the image under another name
        return (true, blobs);
    }

    /// <returns>IsLoaded is false if the engine lacks the base layers that the sender omitted</returns>
    private async Task<(bool IsLoaded, List<LayerBlob>? Blobs)> LoadAsync(
        ImageTransfer header, Stream transfer, string name, Func<long, bool> hasSpace, CancellationToken ct)
    {
        var omitted = header.Config.Layers[..header.OmittedLayers];
        if (header.VerifiesLayers && await CountPresentLayersAsync(name, omitted, ct) < omitted.Length)
        {
            await transfer.CopyToAsync(Stream.Null, ct); // the sender reads the reply only after its last write
            return (false, null);
        }
        var stored = await FindBlobsAsync(name, omitted, ct);
        // containerd needs the omitted layers' blobs. If one is unknown, the load fails, and the sender sends them all.
        var blobs = _usesContainerd && stored.Count == omitted.Length ? stored : null;
        var error = await _engine.LoadAsync(header, transfer, name, blobs, hasSpace, ct);
        if (error.Length == 0)
            return (true, blobs);
        await _engine.RemoveAsync(name, ct);
        return omitted.IsEmpty ? throw Rejected($"the engine refused the image: {error}") : (false, null);
    }

    private async Task<ImageInspectResponse?> FindByDigestAsync(ImageName pushed, CancellationToken ct)
    {
        foreach (var record in _records.Entries)
            if (record.Pushed.EndsWith(pushed.Digest, StringComparison.Ordinal)
                && PrivateImages.MayReuseLayers(pushed.Text, record.Name)
                && await _engine.FindAsync(record.Name, ct) is { } found && found.ID == record.Id)
                return found;
        return null;
    }

    /// <summary>Finds the stored image with the most base layers in common, and returns those layers' blobs.</summary>
    private async Task<List<LayerBlob>> FindBlobsAsync(string image, IEnumerable<string> layers, CancellationToken ct)
    {
        var candidates = _records.Entries.Where(record => PrivateImages.MayReuseLayers(image, record.Name))
            .Select(record => (Record: record, Blobs: record.SharedBlobs(layers)))
            .Where(found => found.Blobs.Count > 0).OrderByDescending(found => found.Blobs.Count);
        foreach (var (record, blobs) in candidates)
            if ((await IgnoreErrorAsync(_engine.FindAsync(record.Name, ct)))?.ID == record.Id)
                return blobs;
        return [];
    }

    /// <summary>The latest push takes the user's tag from all other versions. Any other push changes no tag.</summary>
    private async Task RecordPushAsync(ImageRecord added, CancellationToken ct)
    {
        var userTag = added.Tag;
        var known = _records.Entries.Find(record => record.Pushed == added.Pushed);
        var isLatestPush = added.TaggedAt > 0
            && !_records.Entries.Any(record => record.Tag == userTag && record.TaggedAt > added.TaggedAt);
        added = isLatestPush
            ? added with { OwnsTag = await TrySetUserTagAsync(added, ct) }
            : added with
            {
                TaggedAt = known?.TaggedAt ?? 0, Signature = known?.Signature ?? "", OwnsTag = known?.OwnsTag ?? false,
            };
        _records.Update(all => all.Where(record => record.Pushed != added.Pushed)
            .Select(old => isLatestPush && old.Tag == userTag ? WithoutUserTag(old) : old).Append(added));
    }

    /// <summary>TaggedAt is when a push took the user's tag. OwnsTag means swarmnet set it in the engine too.</summary>
    private static ImageRecord WithoutUserTag(ImageRecord record) => record with { TaggedAt = 0, OwnsTag = false };

    /// <returns>false if a host image has that tag in the engine</returns>
    private async Task<bool> TrySetUserTagAsync(ImageRecord pushed, CancellationToken ct)
    {
        if (await _engine.FindAsync(pushed.Tag, ct) is { } tagged && !IsTagSetBySwarmnet(pushed.Tag, tagged.ID))
            return false;
        await _engine.TagAsync(pushed.Id, pushed.Tag, ct);
        return true;
    }

    private async Task RecordPendingAsync(CancellationToken ct)
    {
        foreach (var pending in _pendingRecords)
            try
            {
                if (await _engine.FindAsync(pending.Key, ct) is { } found)
                    pending.Value(found);
                _pendingRecords.TryRemove(pending);
            }
            catch (RuntimeException)
            {
                // The next listing retries.
            }
    }

    private async Task<bool> TryRemoveAsync(UnusedImage unused, CancellationToken ct)
    {
        var image = unused.Records[0];
        using var repositoryLock = await _tagLocks.EnterAsync(RepositoryOf(image.Name), ct);
        var current = _records.Entries.Where(record => record.Name == image.Name && record.Id == image.Id);
        if (!current.SequenceEqual(unused.Records))
            return false; // pushed again in the meantime
        if (IsPushed(image))
            await _pins.WithoutPinAsync(image.Id, RemoveAsync, ct);
        else
            await RemoveAsync();
        return true;

        async Task RemoveAsync()
        {
            foreach (var name in unused.Names)
                await _engine.RemoveAsync(name, ct);
            _records.Remove(unused.Records);
        }
    }

    /// <summary>Finds or recovers an image. Otherwise deletes its record, so that managers learn of the loss.</summary>
    private async Task<ImageInspectResponse?> FindOrRecoverAsync(string name, CancellationToken ct)
    {
        var before = _records.Entries;
        if (await _engine.FindAsync(name, ct) is { } found)
            return found;
        if (await RecoverPrunedAsync(name, ct) is { } restored)
            return restored;
        _records.Remove(before.Where(record => record.Name == name));
        return null;
    }

    /// <summary>Recovers an image after a Docker prune has untagged it, or removed it along with its pin.</summary>
    private async Task<ImageInspectResponse?> RecoverPrunedAsync(string name, CancellationToken ct)
    {
        using var repositoryLock = await _tagLocks.EnterAsync(RepositoryOf(name), ct);
        if (_records.Entries.FindLast(record => record.Name == name && IsPushed(record)) is not { } known)
            return null;
        // A system prune deletes the pin first. Of an image in use, it then removes all tags but one.
        var isRestorable = await _pins.IsPinnedAsync(known.Id, ct)
            || (await _engine.ListUsedAsync(ct)).Contains(known.Id) || await _archives.TryLoadAsync(known, ct);
        if (!isRestorable || await _engine.FindAsync(known.Id, ct) is null)
            return null;
        await _engine.TagAsync(known.Id, name, ct);
        return await _engine.FindAsync(name, ct);
    }

    /// <summary>One image with unreadable metadata must not prevent pulls and pushes of others.</summary>
    private static async Task<T?> IgnoreErrorAsync<T>(Task<T> call)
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

    private bool IsTagSetBySwarmnet(string tag, string id) =>
        _records.Entries.Any(record => record.OwnsTag && record.Tag == tag && record.Id == id);

    private static bool IsPeerCopy(ImageStreamRequest request) => request.PeerTag.Length > 0;

    private static bool IsPushed(ImageRecord record) => record.Pushed.Length > 0;

    private static bool IsPulled(ImageRecord record, string id) => !IsPushed(record) && record.Id == id;

    private static string NameOf(ImageRecord record) => IsPushed(record) ? record.Pushed : record.Name;

    private static string RepositoryOf(string name) => ImageName.NamesOf(name)[0];

    private static ImageName Parse(string image) => PushedReference.TryParse(image, out var name)
        ? name
        : throw Rejected($"{image} is not the reference of a pushed image");

    private static RuntimeException Rejected(string message) => new(RuntimeFailure.Rejected, message);
}
