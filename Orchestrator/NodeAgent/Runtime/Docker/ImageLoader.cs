using Docker.DotNet.Models;
using Orchestrator.Core.Images;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <param name="Blobs">see <see cref="ImageRecord.Blobs"/></param>
internal sealed record LoadedImage(List<LayerBlob>? Blobs);

/// <summary>Loads a transfer, the byte stream of an image, into the Docker engine. The sender may omit the lowest
/// layers if the engine has them, so this class also finds those. A private image belongs to one namespace, and must
/// not reuse another namespace's layers.</summary>
internal sealed class ImageLoader(EngineImages engine, ImageRecords records)
{
    /// <summary>Finding shared layers takes one call for each image, so only the newest are examined.</summary>
    private const int MaxInspected = 500;

    /// <summary>The engine uses the containerd image store, which needs the blob (digest and size) of each omitted
    /// layer. Only the records have those, so only the layers of recorded images can be reused.</summary>
    public bool UsesContainerd { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <inheritdoc cref="ImageStore.CountPresentLayersAsync"/>
    public async Task<int> CountPresentLayersAsync(string image, ImmutableArray<string> layers, CancellationToken ct)
    {
        if (layers.IsEmpty
            || (PushedReference.TryParse(image, out var pushed) && await FindByDigestAsync(pushed, ct) is not null))
            return layers.Length;
        if (UsesContainerd)
            return (await FindBlobsAsync(image, layers, ct)).Count;
        var present = 0;
        var reusable = (await engine.TryListAsync(ct) ?? []).Where(listed =>
            PrivateImages.MayReuseLayers(image, [.. listed.RepoTags ?? [], .. listed.RepoDigests ?? []]));
        foreach (var listed in reusable.OrderByDescending(candidate => candidate.Created).Take(MaxInspected))
        {
            // An engine reuses a layer only on top of the same lower layers.
            var others = (await engine.TryFindAsync(listed.ID, ct))?.RootFS?.Layers ?? [];
            present = Math.Max(present, layers.Zip(others).TakeWhile(pair => pair.First == pair.Second).Count());
            if (present == layers.Length)
                break;
        }
        return present;
    }

    /// <summary>Finds an image that needs no transfer, such as one that this engine has built. In the classic image
    /// store, the ID proves the content. The sender of a private image must prove that it has the data.</summary>
    /// <param name="usesAny">see <see cref="ImageStreamRequest.MayUseAnyContent"/></param>
    public async Task<ImageInspectResponse?> FindContentAsync(ImageName pushed, bool usesAny, CancellationToken ct)
    {
        if (UsesContainerd || (!usesAny && PrivateImages.OwnerOf(pushed.Text) is not null))
            return null;
        var prefix = PushedReference.IdPrefixOf(pushed);
        var found = await engine.TryFindAsync(prefix, ct); // the engine may also take the prefix for a tag
        return found?.ID.StartsWith(prefix, StringComparison.Ordinal) == true ? found : null;
    }

    /// <summary>Only tags the image if the engine already has it under another name.</summary>
    /// <param name="header">null for an empty transfer</param>
    /// <returns>null if the sender must resend the image with the layers that it omitted</returns>
    public async Task<LoadedImage?> LoadPushedAsync(
        ImageName pushed, bool usesAny, ImageTransfer? header, Stream transfer, Func<long, bool> hasSpace,
        CancellationToken ct)
    {
        var name = PushedReference.EngineNameOf(pushed.Text);
        var isPrivate = PrivateImages.OwnerOf(pushed.Text) is not null;
        var same = header is null ? await FindContentAsync(pushed, usesAny, ct) : await FindByDigestAsync(pushed, ct);
        if (same is null)
            return header is null
                ? null
                : await LoadAsync(name, header with { VerifiesLayers = isPrivate }, transfer, hasSpace, ct);
        var blobs = records.Entries.Find(record => record.Id == same.ID && record.Blobs is not null)?.Blobs?.ToList();
        await engine.TagAsync(same.ID, name, ct);
        return new LoadedImage(blobs);
    }

    /// <returns>null if the sender must resend the image with the layers that it omitted</returns>
    public async Task<LoadedImage?> LoadAsync(
        string name, ImageTransfer header, Stream transfer, Func<long, bool> hasSpace, CancellationToken ct)
    {
        var omitted = header.Config.Layers[..header.OmittedLayers];
        // A private image may omit only the layers that its namespace may use. The engine would accept any.
        if (header.VerifiesLayers && await CountPresentLayersAsync(name, omitted, ct) < omitted.Length)
        {
            await transfer.CopyToAsync(Stream.Null, ct); // the sender reads the reply only after its last write
            return null;
        }
        // containerd needs the omitted layers' blobs. If one is unknown, the load fails, and the sender sends them all.
        // Null selects Docker's archive format, which has no blobs. Otherwise the load adds the new layers to the list.
        var knownBlobs = await FindBlobsAsync(name, omitted, ct);
        var blobs = UsesContainerd && knownBlobs.Count == omitted.Length ? knownBlobs : null;
        var error = await engine.LoadAsync(header, transfer, name, blobs, hasSpace, ct);
        if (error.Length == 0)
            return new LoadedImage(blobs);
        await engine.RemoveAsync(name, ct);
        if (omitted.IsEmpty)
            throw RuntimeException.Rejected($"the engine refused the image: {error}");
        return null;
    }

    private async Task<ImageInspectResponse?> FindByDigestAsync(ImageName pushed, CancellationToken ct)
    {
        foreach (var record in records.Entries)
            if (record.Pushed.EndsWith(pushed.Digest, StringComparison.Ordinal)
                && PrivateImages.MayReuseLayers(pushed.Text, record.Name)
                && await engine.FindAsync(record.Name, ct) is { } found && found.ID == record.Id)
                return found;
        return null;
    }

    /// <summary>Finds the stored image with the most base layers in common, and returns those layers' blobs.</summary>
    private async Task<List<LayerBlob>> FindBlobsAsync(string image, IEnumerable<string> layers, CancellationToken ct)
    {
        var candidates = records.Entries.Where(record => PrivateImages.MayReuseLayers(image, record.Name))
            .Select(record => (Record: record, Blobs: record.SharedBlobs(layers)))
            .Where(found => found.Blobs.Count > 0).OrderByDescending(found => found.Blobs.Count);
        foreach (var (record, blobs) in candidates)
            if ((await engine.TryFindAsync(record.Name, ct))?.ID == record.Id)
                return blobs;
        return [];
    }
}
