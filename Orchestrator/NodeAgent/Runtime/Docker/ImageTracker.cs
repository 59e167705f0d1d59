using System.Collections.Concurrent;
using Docker.DotNet.Models;
using Orchestrator.Core.Images;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Records the images that swarmnet pulls, so that it may prune them later. An image that the host had before
/// the pull is never recorded, because swarmnet must not remove it.</summary>
internal sealed class ImageTracker(EngineImages engine, ImageRecords records, TimeProvider time)
{
    /// <summary>By image name: the callbacks of <see cref="RecordLater"/>.</summary>
    private readonly ConcurrentDictionary<string, Action<ImageInspectResponse>> _pending = new(StringComparer.Ordinal);

    /// <param name="pull">returns why it failed, or an empty string</param>
    /// <returns>the result of <paramref name="pull"/></returns>
    public async Task<string> TrackPullAsync(string image, Func<Task<string>> pull, CancellationToken ct)
    {
        var name = PushedReference.EngineNameOf(image);
        var previousId = (await engine.FindAsync(name, ct))?.ID;
        if (previousId is not null && !records.Entries.Any(record => record.Id == previousId && record.Name == name))
            return await pull(); // the name belongs to one of the host's own images
        if (await engine.TryListAsync(ct) is not { } listed)
            return await pull(); // without the list, a new image cannot be distinguished from the host's own
        var idsBeforePull = listed.Select(other => other.ID).ToHashSet(StringComparer.Ordinal);
        var error = await pull();
        try
        {
            if (error.Length == 0 && await engine.FindAsync(name, ct) is { } pulled)
                RecordIfChanged(pulled);
        }
        catch (Exception e) when (e is RuntimeException or OperationCanceledException)
        {
            RecordLater(name, RecordIfChanged);
            throw;
        }
        return error;

        void RecordIfChanged(ImageInspectResponse pulled)
        {
            if (pulled.ID != previousId)
                RecordPull(name, pulled.ID, existedBeforePull: idsBeforePull.Contains(pulled.ID));
        }
    }

    /// <summary>For an image that has arrived, but whose inspection has failed.</summary>
    /// <param name="record">called by <see cref="RecordPendingAsync"/>, once the inspection succeeds</param>
    public void RecordLater(string name, Action<ImageInspectResponse> record) => _pending[name] = record;

    public async Task RecordPendingAsync(CancellationToken ct)
    {
        foreach (var pending in _pending)
            try
            {
                if (await engine.FindAsync(pending.Key, ct) is { } found)
                    pending.Value(found);
                _pending.TryRemove(pending);
            }
            catch (RuntimeException)
            {
                // The next listing retries.
            }
    }

    private void RecordPull(string name, string id, bool existedBeforePull) => records.Update(all =>
    {
        bool IsPulledOrCopied(ImageRecord record) => !record.IsPushed && record.Id == id;
        if (existedBeforePull && !all.Any(IsPulledOrCopied))
            return all; // the pull has only added a name to an image that swarmnet did not pull
        return all.RemoveAll(record => IsPulledOrCopied(record) && record.Name == name)
            .Add(new ImageRecord(name, id, time.GetUtcNow()));
    });
}
