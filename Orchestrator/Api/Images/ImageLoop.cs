using Microsoft.Extensions.Logging;
using Orchestrator.Model;
using Orchestrator.Primitives;
using Orchestrator.Registries;
using Orchestrator.Store;

namespace Orchestrator.Api.Images;

/// <summary>
/// Runs on the leader. It copies pushed images to the nodes whose tasks wait for them, and has nodes that are short of
/// disk space remove unneeded images. All work follows from the state, so a new leader continues it.
/// </summary>
internal sealed partial class ImageLoop(
    StateStore store, IProposer proposer, INodeStreams streams, TimeProvider time, ILogger log)
{
    private const int MaxJobsOfKind = 4;
    private const int MaxSources = 3;

    private static readonly TimeSpan ScanInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan CopyPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CollectionPause = TimeSpan.FromMinutes(1);

    /// <summary>Leaves time to deploy an image after pushing it.</summary>
    private static readonly TimeSpan MinAge = TimeSpan.FromMinutes(10);

    private readonly NodeImages _nodes = new(streams, time);
    private int _copies;

    public async Task RunAsync(CancellationToken ct)
    {
        // A finished job stays for a pause, so that it is not repeated at once. Its result is its end's timestamp.
        var jobs = new Dictionary<Job, Task<long>>();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        try
        {
            while (true)
            {
                foreach (var (job, work) in jobs)
                    if (work.IsCompleted && time.GetElapsedTime(await work) >= job.Pause)
                        jobs.Remove(job);
                var state = store.Current;
                foreach (var job in JobsOf(state).Where(job => !jobs.ContainsKey(job)))
                    if (jobs.Count(other => !other.Value.IsCompleted && other.Key.IsCopy == job.IsCopy) < MaxJobsOfKind)
                        jobs[job] = RunJobAsync(job, stop.Token);
                if (jobs.Count == 0)
                    await store.WatchAsync(state.Index, ct).FirstAsync(ct);
                await Task.Delay(ScanInterval, time, ct);
            }
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(jobs.Values.Cast<Task>()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static IEnumerable<Job> JobsOf(StateSnapshot state) =>
        ImageCatalog.Missing(state).Select(need => new Job(need.Node, need.Image))
            .Concat(state.Nodes.Values.Where(ImageCatalog.NeedsCollection).Select(node => new Job(node.Id, "")));

    private async Task<long> RunJobAsync(Job job, CancellationToken ct)
    {
        await (job.IsCopy ? CopyAsync(job.Node, job.Image, ct) : CollectAsync(job.Node, ct));
        return time.GetTimestamp();
    }

    private async Task CopyAsync(NodeId target, string image, CancellationToken ct)
    {
        if (!PushedReference.TryParse(image, out var name))
        {
            await RejectAsync(target, image, "its name is not valid", ct);
            return;
        }
        var state = store.Current;
        var copies = ImageCatalog.Copies(state).Of(image).DistinctBy(copy => copy.Node.Id).ToList();
        var sources = copies.Where(copy => copy.Node.Id != target && ImageCatalog.SkipReason(copy.Node) is null)
            .ToList();
        var reason = copies.Count == 0
            ? "no other node has it: push it again with swarmnet image push"
            : $"the nodes that have it are unavailable: {string.Join(", ", copies.Take(MaxSources).Select(NameOf))}";
        var latest = ImageCatalog.Resolve(state, name.WithoutDigest);
        var taggedAt = latest?.Name.Digest == name.Digest ? latest.Image.TaggedAt : 0;
        var import = ImageCatalog.ImportRequest(state, name, taggedAt);
        var first = _copies++ & int.MaxValue; // rotates through the sources
        for (var attempt = 0; attempt < Math.Min(MaxSources, sources.Count); attempt++)
        {
            var source = sources[((first % sources.Count) + attempt) % sources.Count];
            var reply = await _nodes.CopyAsync(source, target, import, ct);
            if (reply.Error.Length == 0)
                return;
            reason = $"copying it from {NameOf(source)} failed: {reply.Error}";
        }
        await RejectAsync(target, image, reason, ct);
    }

    private async Task RejectAsync(NodeId target, string image, string reason, CancellationToken ct)
    {
        LogNotCopied(log, image, target.Value, reason);
        await _nodes.RequestAsync(
            target, new ImageStreamRequest { Operation = ImageOperation.Reject, Image = image, Reason = reason }, ct);
    }

    private async Task CollectAsync(NodeId node, CancellationToken ct)
    {
        try
        {
            await proposer.ReadBarrierAsync(ct); // a deposed leader may not know all revisions
        }
        catch (ProposalException)
        {
            return;
        }
        var request = new ImageStreamRequest { Operation = ImageOperation.Collect, MinAge = MinAge };
        var state = store.Current;
        var reply = await _nodes.PruneAsync(
            node, request, [.. ImageCatalog.Needed(state), .. ImageCatalog.AwaitingDeployment(state)], ct);
        if (reply.Error.Length > 0)
            LogNotCollected(log, node.Value, reply.Error);
    }

    private static string NameOf(ImageCopy copy) => copy.Node.Description.Hostname;

    [LoggerMessage(LogLevel.Warning, "node {Node} lacks the pushed image {Image}, and {Reason}")]
    private static partial void LogNotCopied(ILogger log, string image, string node, string reason);

    [LoggerMessage(LogLevel.Warning, "cannot remove unneeded images on node {Node}: {Error}")]
    private static partial void LogNotCollected(ILogger log, string node, string error);

    /// <param name="Image">to copy to the node; empty to collect the node's garbage</param>
    private sealed record Job(NodeId Node, string Image)
    {
        public bool IsCopy => Image.Length > 0;

        public TimeSpan Pause => IsCopy ? CopyPause : CollectionPause;
    }
}
