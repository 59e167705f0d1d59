using Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Removes the recorded images that no container uses and no task needs.</summary>
internal sealed class ImagePruner(EngineImages engine, ImageRecords records, ImagePins pins, TimeProvider time)
{
    /// <param name="listed">all images in the engine</param>
    /// <param name="shouldRemove">the caller's policy; its argument is whether a client pushed the image</param>
    public async Task<ImageReply> PruneAsync(
        IList<ImagesListResponse> listed, IEnumerable<string> needed, TimeSpan minAge, Func<bool, bool> shouldRemove,
        CancellationToken ct)
    {
        var (removed, errors) = (new List<string>(), new List<string>());
        var used = await engine.ListUsedAsync(ct);
        foreach (var unused in UnusedImages.Find(records.Entries, listed, [.. needed, .. used]))
        {
            var isTooRecent = unused.Records.Any(record => time.GetUtcNow() - record.ArrivedAt < minAge);
            if (isTooRecent || !shouldRemove(unused.Records.Any(record => record.IsPushed)))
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

    private async Task<bool> TryRemoveAsync(UnusedImage unused, CancellationToken ct)
    {
        var image = unused.Records[0];
        using var repositoryLock = await engine.LockRepositoryAsync(image.Name, ct);
        var current = records.Entries.Where(record => record.Name == image.Name && record.Id == image.Id);
        if (!current.SequenceEqual(unused.Records))
            return false; // pushed again in the meantime
        if (image.IsPushed)
            await pins.WithoutPinAsync(image.Id, RemoveAsync, ct);
        else
            await RemoveAsync();
        return true;

        async Task RemoveAsync()
        {
            foreach (var name in unused.Names)
                await engine.RemoveAsync(name, ct);
            records.Remove(unused.Records);
        }
    }

    private static string NameOf(ImageRecord record) => record.IsPushed ? record.Pushed : record.Name;
}
