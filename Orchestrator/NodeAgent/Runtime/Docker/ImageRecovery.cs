using Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Recovers pushed images after <c>docker image prune</c> or <c>docker system prune</c>. They came from a
/// client without a registry, so they cannot be pulled again. They survive through a pin (a container that never
/// starts), a container that uses them, or an archive (a <c>docker save</c> file).</summary>
internal sealed class ImageRecovery(EngineImages engine, ImageRecords records, ImagePins pins, SavedImages archives)
{
    /// <summary>Lists the engine's images. Forgets those that were removed externally, and restores lost names. Skips
    /// archived images, because loading an archive is slow.</summary>
    public async Task<IList<ImagesListResponse>> ReconcileAsync(
        Func<CancellationToken, Task<IList<ImagesListResponse>>> list, CancellationToken ct)
    {
        // Read the records first, so that an image that arrives during the listing does not count as removed.
        var recorded = records.Entries.RemoveAll(archives.Has);
        var listed = await list(ct);
        var presentIdsAndTags = listed.SelectMany(image => (image.RepoTags ?? []).Append(image.ID))
            .ToHashSet(StringComparer.Ordinal);
        records.Remove(recorded.Where(record => !presentIdsAndTags.Contains(record.Id)));
        var untagged = recorded.Where(record => record.IsPushed && !presentIdsAndTags.Contains(record.Name));
        foreach (var name in untagged.Select(record => record.Name).Distinct())
            await FindOrRecoverAsync(name, ct);
        return listed;
    }

    /// <summary>Finds or recovers an image. Otherwise deletes its record, so that managers learn of the loss.</summary>
    public async Task<ImageInspectResponse?> FindOrRecoverAsync(string name, CancellationToken ct)
    {
        var before = records.Entries;
        if (await engine.FindAsync(name, ct) is { } found)
            return found;
        if (await RecoverPrunedAsync(name, ct) is { } restored)
            return restored;
        records.Remove(before.Where(record => record.Name == name));
        return null;
    }

    /// <summary>Recovers an image after a Docker prune has untagged it, or removed it along with its pin.</summary>
    private async Task<ImageInspectResponse?> RecoverPrunedAsync(string name, CancellationToken ct)
    {
        using var repositoryLock = await engine.LockRepositoryAsync(name, ct);
        if (records.Entries.FindLast(record => record.Name == name && record.IsPushed) is not { } known)
            return null;
        // A system prune deletes the pin first. Of an image in use, it then removes all tags but one.
        var isRestorable = await pins.IsPinnedAsync(known.Id, ct)
            || (await engine.ListUsedAsync(ct)).Contains(known.Id) || await archives.TryLoadAsync(known, ct);
        if (!isRestorable || await engine.FindAsync(known.Id, ct) is null)
            return null;
        await engine.TagAsync(known.Id, name, ct);
        return await engine.FindAsync(name, ct);
    }
}
