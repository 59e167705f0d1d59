using System.IO.Pipelines;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Images;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Leader.Images;

namespace Orchestrator.Manager.Leader.Backups;

/// <summary>
/// Backs up images that were pushed to nodes instead of a registry. Each becomes a snapshot in the cluster state's
/// repository. restic runs on the leader, so no worker gets that repository's secrets. Use one instance per operation.
/// </summary>
/// <param name="self">the leader's node</param>
internal sealed class ImageBackups(INodeStreams streams, TimeProvider time, NodeId self, StateSnapshot state)
{
    private const string FileName = "image";

    private readonly NodeImages _nodeImages = new(streams, time);
    private readonly BackupOwners _owners = new(state.Cluster!);
    private RepositoryClient? _client;

    /// <summary>Backs up the images of the current services that this cluster has not backed up yet.</summary>
    /// <returns>a warning; empty if all images are in the repository</returns>
    public async Task<string> SaveAsync(CancellationToken ct)
    {
        var images = ImageCatalog.CurrentImages(state).DistinctBy(SnapshotNames.ImageTag).ToList();
        if (images.Count == 0)
            return "";
        var listing = await ListAsync(ct);
        var backedUpTags = listing.Snapshots.Where(_owners.IsOwn).SelectMany(snapshot => snapshot.Tags).ToHashSet();
        List<string> failures = [];
        foreach (var image in images.Where(image => !backedUpTags.Contains(SnapshotNames.ImageTag(image))))
            if (await SaveImageAsync(image, ct) is { Length: > 0 } error)
                failures.Add($"the image {image.Split('@')[0]} is not in the backup: {error}");
        return string.Join("; ", failures);
    }

    /// <param name="kept">the cluster state's remaining snapshots, each tagged with the images that it needs</param>
    /// <returns>a warning; empty on success</returns>
    public async Task<string> PruneAsync(IEnumerable<ResticSnapshot> kept, CancellationToken ct)
    {
        var stateSnapshots = kept.Where(_owners.IsOwn).ToList();
        if (stateSnapshots.Exists(snapshot => snapshot.Tags.Length >= ResticSnapshot.MaxTags))
            return ""; // a listing truncates tags, so some needed images are unknown
        var result = await ListAsync(ct);
        var unneeded = result.Snapshots.Where(image => _owners.IsOwn(image) && !IsNeeded(image)).ToList();
        if (unneeded.Count > 0)
            result = await RunAsync(new ResticExchange(streams, time), new ResticStreamRequest
            {
                Operation = ResticOperation.Prune, Tags = SnapshotNames.OwnerTags(state.Cluster!),
                Forget = [.. unneeded.Select(image => image.Id)],
            }, ct);
        return result.Error.Length == 0 ? "" : $"old images were not removed: {result.Error}";

        bool IsNeeded(ResticSnapshot image) => stateSnapshots.Exists(backup => image.Tags.All(backup.Tags.Contains));
    }

    /// <summary>Restores an image to a node. Any cluster's snapshot is safe, as the node verifies the digest.</summary>
    /// <returns>an error; empty on success</returns>
    public async Task<string> RestoreAsync(NodeId node, ImageStreamRequest import, CancellationToken ct)
    {
        var listing = await ListAsync(ct);
        var tag = SnapshotNames.ImageTag(import.Image);
        var snapshot = listing.Snapshots.OrderBy(_owners.RankOf).LastOrDefault(image => image.Tags.Contains(tag));
        if (snapshot is null)
            return listing.Error.Length > 0 ? listing.Error : "it is in no snapshot";
        var pipe = new Pipe();
        var importing = ImportAsync();
        ResticResult download;
        try
        {
            var exchange = new ResticExchange(streams, time)
            {
                Output = (data, token) => pipe.Writer.WriteAsync(data, token).AsTask(),
            };
            download = await RunAsync(
                exchange, new() { Operation = ResticOperation.RestoreStream, Snapshot = snapshot.Id }, ct);
        }
        finally
        {
            await pipe.Writer.CompleteAsync();
            await ((Task)importing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        return download.Error.Length > 0 ? download.Error : (await importing).Error;

        async Task<ImageReply> ImportAsync()
        {
            await using var data = pipe.Reader.AsStream();
            return await _nodeImages.ImportAsync(node, import, data, ct);
        }
    }

    /// <returns>an error; empty on success</returns>
    private async Task<string> SaveImageAsync(string image, CancellationToken ct)
    {
        var source = ImageCatalog.Copies(state).Of(image)
            .FirstOrDefault(copy => ImageCatalog.CanSend(copy.Node));
        if (source is null)
            return "no available node has it";
        var request = new ResticStreamRequest
        {
            Operation = ResticOperation.BackUpStream,
            Tags = SnapshotNames.OwnerTags(state.Cluster!).Add(SnapshotNames.ImageTag(image)),
        };
        var reply = await _nodeImages.ExportAsync(source.Node.Id, source.Image.Reference, async (transfer, token) =>
        {
            var exchange = new ResticExchange(streams, time)
            {
                Input = (sink, cancel) => CopyVerifiedAsync(transfer, sink, cancel),
            };
            return new ImageReply { Error = (await RunAsync(exchange, request, token)).Error };
        }, ct);
        return reply.Error;
    }

    /// <summary>Parses the image stream while copying it, so that a truncated image is never backed up.</summary>
    private static async Task CopyVerifiedAsync(Stream transfer, ResticExchange.Sink sink, CancellationToken ct)
    {
        var (pipe, buffer) = (new Pipe(), new byte[ResticStreamRequest.MaxDataBytes]);
        try
        {
            await Task.WhenAll(ParseAsync(), CopyAsync());
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            throw StorageException.Conflict($"its transfer failed: {e.Message}");
        }

        async Task CopyAsync()
        {
            await using var parser = pipe.Writer.AsStream();
            while (await transfer.ReadAsync(buffer, ct) is > 0 and var count)
            {
                await sink(buffer.AsMemory(0, count), ct);
                await parser.WriteAsync(buffer.AsMemory(0, count), ct);
            }
        }

        async Task ParseAsync()
        {
            await using var input = pipe.Reader.AsStream();
            var header = await ImageTransfer.BeginAsync(input, ct);
            await header.WriteArchiveAsync( // only to read and check all layers, so the archive is discarded
                input, Stream.Null, tag: "unused:1", blobs: null, requireSpace: null, onChunkWritten: () => { }, ct);
        }
    }

    private Task<ResticResult> ListAsync(CancellationToken ct) =>
        RunAsync(new ResticExchange(streams, time), new ResticStreamRequest { Operation = ResticOperation.List }, ct);

    private async Task<ResticResult> RunAsync(
        ResticExchange exchange, ResticStreamRequest request, CancellationToken ct)
    {
        try
        {
            var policy = new BackupCatalog(state).PolicyOf("", "") // empty names select the cluster state
                ?? throw StorageException.Conflict("the cluster state has no backup policy");
            _client ??= new(state, policy.Namespace, self, new ResticExchange(streams, time).TrySender(self));
            return await _client.RunAsync(policy.Settings.Repository, request with
            {
                Host = SnapshotNames.ImageHost, FileName = FileName,
                StallLimit = request.Operation == ResticOperation.List ? StepPlan.ListTimeout : StepPlan.StallTimeout,
            }, exchange.TrySender(self), ct);
        }
        catch (StorageException e)
        {
            return new ResticResult { Error = e.Message };
        }
    }
}
