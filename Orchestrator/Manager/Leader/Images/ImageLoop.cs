using Microsoft.Extensions.Logging;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Images;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Leader.Backups;

namespace Orchestrator.Manager.Leader.Images;

/// <summary>Runs on the leader. Copies images between nodes, and prunes unneeded images on nodes that are low on disk
/// space. A "pushed" image is one that a client uploaded to the nodes instead of a registry. Jobs are not stored,
/// because a new leader derives the same ones from the state.</summary>
internal sealed partial class ImageLoop(
    StateStore store, IProposer proposer, INodeStreams streams, TimeProvider time, ILogger log)
{
    private const int MaxParallelJobs = 4; // for copies, and again for prunes
    private const int MaxSources = 3;

    private static readonly TimeSpan ScanInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan CopyBackoff = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan SlowBackoff = TimeSpan.FromMinutes(1);

    /// <summary>Leaves time to deploy an image after pushing it.</summary>
    private static readonly TimeSpan MinAge = TimeSpan.FromMinutes(10);

    private static readonly TableSet Inputs = new(Table.Nodes, Table.Revisions);
    private static readonly TableSet InputsWithPushedImages = new(Table.Nodes, Table.Revisions, Table.Tasks);

    private readonly NodeImages _nodes = new(streams, time);
    private int _copyCount;

    /// <summary>The leader's node, which reads the cluster backup.</summary>
    public NodeId Self { get; init; }

    public async Task RunAsync(CancellationToken ct)
    {
        // A finished job stays here while it is needed or in backoff, so that it is not repeated early or out of order.
        var jobs = new Dictionary<Job, Attempt>();
        try
        {
            await new WatchLoop("images", store, time, log) { Debounce = ScanInterval }
                .RunAsync(token => StepAsync(jobs, token), ct);
        }
        finally
        {
            foreach (var attempt in jobs.Values)
                attempt.Unneeded.TrySetResult();
            await Task.WhenAll(jobs.Values.Select(Task (attempt) => attempt.Work))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<Requeue> StepAsync(Dictionary<Job, Attempt> jobs, CancellationToken ct)
    {
        var state = store.Current;
        var desired = JobsOf(state);
        foreach (var (job, attempt) in jobs)
        {
            if (attempt.Work.IsCompleted)
                await attempt.Work; // an unexpected failure ends the loop
            if (desired.Contains(job))
                continue;
            if (HasBackoffElapsed(job, attempt))
                jobs.Remove(job);
            else if (job.IsCopy)
                attempt.Unneeded.TrySetResult();
        }
        StartDue(jobs, desired, ct);
        if (jobs.Count > 0)
            return new(ScanInterval);
        var inputs = FeatureIndex.WithPushedImage(state).Any() ? InputsWithPushedImages : Inputs;
        return new(OnChange: inputs.IsAffectedBy);
    }

    /// <summary>Jobs that have not run yet go first, then those that ended longest ago.</summary>
    private void StartDue(Dictionary<Job, Attempt> jobs, HashSet<Job> desired, CancellationToken ct)
    {
        foreach (var group in desired.GroupBy(job => job.IsCopy))
        {
            var running = jobs.Count(pair => pair.Key.IsCopy == group.Key && !pair.Value.Work.IsCompleted);
            var due = group.Where(job => !jobs.TryGetValue(job, out var last) || HasBackoffElapsed(job, last))
                .OrderBy(job => jobs.GetValueOrDefault(job)?.EndedAt).Take(MaxParallelJobs - running).ToList();
            foreach (var job in due)
            {
                var attempt = jobs[job] = new Attempt();
                attempt.Work = RunJobAsync(job, attempt, ct);
            }
        }
    }

    private bool HasBackoffElapsed(Job job, Attempt last) =>
        last.Work.IsCompletedSuccessfully && time.GetElapsedTime(last.EndedAt) >= job.RetryDelay;

    private static HashSet<Job> JobsOf(StateSnapshot state)
    {
        var awaited = ImageCatalog.AwaitedByTasks(state).ToList(); // pushed images that tasks wait for
        var awaitedCopies = awaited.Select(need => new Job(JobKind.CopyForTask, need.Node, need.Image));
        var failedPulls = state.Nodes.Values.Where(node => node.IsReady).SelectMany(
            node => PeerImage.RequestedBy(node.Description),
            (node, pull) => new Job(JobKind.CopyAfterFailedPull, node.Id, pull.Image, pull.Service));
        // Pushed images that are left on only one node, or only in the cluster backup.
        var replications = ImageCatalog.NeededReplications(state).Concat(ImageCatalog.NeededRestores(state))
            .Except(awaited).Select(need => new Job(JobKind.Replicate, need.Node, need.Image));
        var prunes = state.Nodes.Values.Where(ImageCatalog.NeedsGarbageCollection)
            .Select(node => new Job(JobKind.Prune, node.Id));
        return [.. awaitedCopies, .. failedPulls, .. replications, .. prunes];
    }

    private async Task RunJobAsync(Job job, Attempt attempt, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var work = job.Kind switch
        {
            JobKind.Prune => PruneAsync(job.Node, stop.Token),
            JobKind.CopyAfterFailedPull => CopyFromPeerAsync(job.Node, new(job.Service!.Value, job.Image), stop.Token),
            _ => CopyPushedAsync(job.Node, job.Image, stop.Token),
        };
        if (await Task.WhenAny(work, attempt.Unneeded.Task) != work)
            await stop.CancelAsync();
        try
        {
            await work;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The job is no longer needed, or the loop is ending.
        }
        attempt.EndedAt = time.GetTimestamp();
    }

    /// <summary>Copies a registry image from a node that ran it. The target stores it under a local tag.</summary>
    private async Task CopyFromPeerAsync(NodeId target, PeerImage image, CancellationToken ct)
    {
        var state = store.Current;
        if (state.Service(image.Service) is not { } service || state.Node(target) is not { } node)
            return; // the task is being removed
        var sources = PeerSources.For(state, node, service, image.Image, time.GetUtcNow());
        var import = new ImageStreamRequest
        {
            Operation = ImageOperation.Import, Image = image.Image, PeerTag = image.NameInEngine(service.Namespace),
        };
        await CopyAsync([.. sources.Nodes.Select(source => (source, image.Image))], target, import, sources.Reason, ct);
    }

    private async Task CopyPushedAsync(NodeId target, string image, CancellationToken ct)
    {
        if (!PushedReference.TryParse(image, out var name))
        {
            await FailTasksAsync(target, new() { Image = image }, "its name is not valid", ct);
            return;
        }
        var state = store.Current;
        var copies = ImageCatalog.Copies(state).Of(image).DistinctBy(copy => copy.Node.Id).ToList();
        var sources = copies.Where(copy => copy.Node.Id != target && ImageCatalog.CanSend(copy.Node))
            .Select(copy => (copy.Node, copy.Image.Reference)).ToList();
        var reason = copies.Count == 0
            ? "no other node has it: push it again with swarmnet image push"
            : $"the nodes that have it are unavailable: {string.Join(", ", copies.Take(MaxSources).Select(NameOf))}";
        var latest = ImageCatalog.Resolve(state, name.WithoutDigest);
        var taggedAt = latest?.Name.Digest == name.Digest ? latest.Image.TaggedAt : 0; // 0: the tag has moved on
        var import = ImageCatalog.ImportRequest(state, name, taggedAt, latest?.Image.Origin ?? "");
        if (sources.Count == 0 && new BackupCatalog(state).PolicyOf("", "") is not null) // the cluster's own backup
        {
            var error = await new ImageBackups(streams, time, Self, state).RestoreAsync(target, import, ct);
            if (error.Length == 0)
                return;
            reason += $". The cluster backup does not provide it: {BackupWorker.Sanitize(error)}";
        }
        await CopyAsync(sources, target, import, reason, ct);
    }

    /// <param name="reason">the error to report if there are no sources</param>
    private async Task CopyAsync(
        List<(Node Node, string Image)> sources, NodeId target, ImageStreamRequest import, string reason,
        CancellationToken ct)
    {
        var first = _copyCount++ & int.MaxValue; // rotates through the sources
        for (var attempt = 0; attempt < Math.Min(MaxSources, sources.Count); attempt++)
        {
            var source = sources[((first % sources.Count) + attempt) % sources.Count];
            var reply = await _nodes.CopyAsync(source.Node.Id, source.Image, target, import, ct);
            if (reply.Error.Length == 0)
                return;
            reason = $"copying it from {source.Node.Description.Hostname} failed: {reply.Error}";
        }
        await FailTasksAsync(target, import, reason, ct);
    }

    private async Task FailTasksAsync(NodeId target, ImageStreamRequest import, string reason, CancellationToken ct)
    {
        LogNotCopied(log, import.Image, target.Value, reason);
        await _nodes.RequestAsync(target, import with { Operation = ImageOperation.Reject, Reason = reason }, ct);
    }

    private async Task PruneAsync(NodeId node, CancellationToken ct)
    {
        try
        {
            await proposer.ReadBarrierAsync(ct); // a deposed leader may not know all revisions
        }
        catch (ProposalException)
        {
            return;
        }
        var request = new ImageStreamRequest { Operation = ImageOperation.Collect, MinAge = MinAge }; // image GC
        var state = store.Current;
        var reply = await _nodes.PruneAsync(
            node, request, [.. ImageCatalog.NeededImages(state), .. ImageCatalog.AwaitingDeployment(state)], ct);
        if (reply.Error.Length > 0)
            LogPruneFailed(log, node.Value, reply.Error);
    }

    private static string NameOf(ImageCopy copy) => copy.Node.Description.Hostname;

    [LoggerMessage(LogLevel.Warning, "node {Node} lacks the image {Image}, and {Reason}")]
    private static partial void LogNotCopied(ILogger log, string image, string node, string reason);

    [LoggerMessage(LogLevel.Warning, "cannot remove unneeded images on node {Node}: {Error}")]
    private static partial void LogPruneFailed(ILogger log, string node, string error);

    private sealed class Attempt
    {
        public TaskCompletionSource Unneeded { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Work { get; set; } = Task.CompletedTask;

        /// <summary>A timestamp, valid once the work has completed.</summary>
        public long EndedAt { get; set; }
    }

    private enum JobKind { CopyForTask, CopyAfterFailedPull, Replicate, Prune }

    private sealed record Job(JobKind Kind, NodeId Node, string Image = "", ServiceId? Service = null)
    {
        public bool IsCopy => Kind != JobKind.Prune;

        public TimeSpan RetryDelay => Kind is JobKind.Replicate or JobKind.Prune ? SlowBackoff : CopyBackoff;
    }
}
