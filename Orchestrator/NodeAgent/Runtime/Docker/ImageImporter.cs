using Docker.DotNet.Models;
using Orchestrator.Core.Images;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Stores and records the images that a client pushes to this node, or that another node (a peer) copies to
/// it. Each pushed version has its own name in the engine, such as <c>app:swarmnet-…</c>. The user's tag, such as
/// <c>app:1</c>, belongs to the version that was pushed last.</summary>
internal sealed class ImageImporter(
    EngineImages engine, ImageRecords records, ImageLoader loader, ImageTracker tracker, TimeProvider time)
{
    /// <param name="onStored">called while the repository is still locked</param>
    /// <returns>false if the sender must resend the image with the layers that it omitted</returns>
    public async Task<bool> ImportPushAsync(
        ImageStreamRequest request, Stream transfer, Func<long, bool> hasSpace, Action onStored, CancellationToken ct)
    {
        var pushed = ParsePushed(request.Image);
        var name = PushedReference.EngineNameOf(request.Image);
        var header = await ImageTransfer.BeginUnlessEmptyAsync(transfer, ct);
        if (header is not null && header.Config.Digest != pushed.Digest)
            throw RuntimeException.Rejected($"the data that was sent is not the image {request.Image}");
        using var repositoryLock = await engine.LockRepositoryAsync(name, ct);
        if (await loader.LoadPushedAsync(pushed, request.MayUseAnyContent, header, transfer, hasSpace, ct)
            is not { } loaded)
            return false;
        try
        {
            var added = RecordOf(await InspectLoadedAsync(name, ct));
            await RecordPushAsync(added with { TaggedAt = request.TaggedAt, Signature = request.Signature }, ct);
        }
        catch (Exception e) when (e is RuntimeException or OperationCanceledException)
        {
            // Record it later, so that it can be pruned. The push has failed, so it does not take the user's tag.
            tracker.RecordLater(name, stored => records.Update(all =>
                all.Any(record => record.Name == name) ? all : all.Add(RecordOf(stored))));
            throw;
        }
        onStored();
        return true;

        ImageRecord RecordOf(ImageInspectResponse stored) =>
            new(name, stored.ID, time.GetUtcNow(), $"{PushedReference.TagOf(pushed)}@{pushed.Digest}")
            {
                Size = stored.Size, Os = header?.Config.Platform.Os ?? stored.Os,
                Architecture = header?.Config.Platform.Architecture ?? stored.Architecture, Blobs = loaded.Blobs,
            };
    }

    /// <param name="onStored">called while the repository is still locked</param>
    /// <returns>false if the sender must resend the image with the layers that it omitted</returns>
    public async Task<bool> ImportPeerCopyAsync(
        ImageStreamRequest request, Stream transfer, Func<long, bool> hasSpace, Action onStored, CancellationToken ct)
    {
        var tag = request.PeerTag;
        var header = await ImageTransfer.BeginAsync(transfer, ct);
        using var repositoryLock = await engine.LockRepositoryAsync(tag, ct);
        if (await loader.LoadAsync(tag, header, transfer, hasSpace, ct) is not { } loaded)
            return false;
        var id = (await InspectLoadedAsync(tag, ct)).ID;
        var added = new ImageRecord(
            tag, id, time.GetUtcNow(), Blobs: loaded.Blobs, CopyOf: PushedReference.EngineNameOf(request.Image));
        records.Update(all => all.RemoveAll(record => record.Name == tag && record.Id == id).Add(added));
        onStored();
        return true;
    }

    public async Task UntagAsync(string tag, CancellationToken ct)
    {
        using var repositoryLock = await engine.LockRepositoryAsync(tag, ct);
        if (await engine.FindAsync(tag, ct) is { } tagged && IsTagSetBySwarmnet(tag, tagged.ID))
            await engine.RemoveAsync(tag, ct);
        records.Update(all => all.Select(record => record.Tag == tag ? WithoutUserTag(record) : record));
    }

    public static ImageName ParsePushed(string image) => PushedReference.TryParse(image, out var name)
        ? name
        : throw RuntimeException.Rejected($"{image} is not the reference of a pushed image");

    private async Task<ImageInspectResponse> InspectLoadedAsync(string name, CancellationToken ct) =>
        await engine.FindAsync(name, ct) ?? throw RuntimeException.Rejected("the engine did not store the image");

    /// <summary>The latest push takes the user's tag from all other versions. Any other push changes no tag.</summary>
    private async Task RecordPushAsync(ImageRecord added, CancellationToken ct)
    {
        var earlier = records.Entries.Find(record => record.Pushed == added.Pushed);
        var isLatestPush = added.TaggedAt > 0
            && !records.Entries.Any(record => record.Tag == added.Tag && record.TaggedAt > added.TaggedAt);
        var stored = isLatestPush
            ? added with { OwnsTag = await TrySetUserTagAsync(added, ct) }
            : WithUserTagOf(earlier, added);
        records.Update(all => all.Where(record => record.Pushed != added.Pushed)
            .Select(other => isLatestPush && other.Tag == added.Tag ? WithoutUserTag(other) : other).Append(stored));
    }

    /// <param name="earlier">the record from an earlier push of the same version, if there was one</param>
    private static ImageRecord WithUserTagOf(ImageRecord? earlier, ImageRecord record) => record with
    {
        TaggedAt = earlier?.TaggedAt ?? 0, Signature = earlier?.Signature ?? "", OwnsTag = earlier?.OwnsTag ?? false,
    };

    private static ImageRecord WithoutUserTag(ImageRecord record) => record with { TaggedAt = 0, OwnsTag = false };

    /// <returns>false if one of the host's own images has that tag in the engine</returns>
    private async Task<bool> TrySetUserTagAsync(ImageRecord pushed, CancellationToken ct)
    {
        if (await engine.FindAsync(pushed.Tag, ct) is { } tagged && !IsTagSetBySwarmnet(pushed.Tag, tagged.ID))
            return false;
        await engine.TagAsync(pushed.Id, pushed.Tag, ct);
        return true;
    }

    private bool IsTagSetBySwarmnet(string tag, string id) =>
        records.Entries.Any(record => record.OwnsTag && record.Tag == tag && record.Id == id);
}
