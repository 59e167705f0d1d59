namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// Archives of the images that were pushed to nodes instead of a registry. <c>docker system prune -a</c> spares only
/// the images of running containers, so it would remove the image of a scheduled job from all nodes.
/// </summary>
internal sealed class SavedImages(EngineImages engine, string directory)
{
    private readonly KeyedLock _lock = new();

    public bool Has(ImageRecord entry) => entry.IsPushed && File.Exists(PathOf(entry));

    /// <summary>Saves archives of these images, as far as disk space allows, and deletes all others.</summary>
    /// <exception cref="RuntimeException">an archive cannot be written</exception>
    public async Task ReconcileAsync(
        IEnumerable<ImageRecord> desired, Func<string, long, bool> hasSpace, CancellationToken ct)
    {
        using var directoryLock = await _lock.EnterAsync(directory, ct);
        var byPath = desired.DistinctBy(PathOf).ToDictionary(PathOf);
        try
        {
            foreach (var file in Directory.Exists(directory) ? Directory.GetFiles(directory) : [])
                if (!byPath.ContainsKey(file))
                    File.Delete(file);
            foreach (var (path, entry) in byPath.Where(pair => !File.Exists(pair.Key)))
                if (hasSpace(Directory.CreateDirectory(directory).FullName, entry.Size))
                    await SaveAsync(entry, path, ct);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw RuntimeException.Rejected($"cannot write an image to {directory}: {e.Message}");
        }
    }

    /// <returns>false without an archive, or if the engine rejects it</returns>
    public async Task<bool> TryLoadAsync(ImageRecord entry, CancellationToken ct)
    {
        try
        {
            await using var archive = File.OpenRead(PathOf(entry));
            await engine.LoadAsync(archive, ct);
            return true;
        }
        catch (Exception e) when (e is IOException || (e is RuntimeException error && error.Status() is not null))
        {
            return false;
        }
    }

    private async Task SaveAsync(ImageRecord entry, string path, CancellationToken ct)
    {
        // Shared with readers, because the file is still open when it gets its final name.
        await using var file = File.Open($"{path}.partial", FileMode.Create, FileAccess.ReadWrite, FileShare.Read);
        await engine.SaveAsync(entry.Name, file, ct);
        DurableFile.Publish(file, path, overwrite: false);
    }

    private string PathOf(ImageRecord entry) => Path.Combine(directory, $"{entry.Id.Split(':')[^1]}.tar");
}
