using System.Collections.Concurrent;
using Orchestrator.Core.Images;
using Orchestrator.Core.Options;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// Ensures that task images are on the node, according to the service's pull policy. A pushed image came from a client
/// and cannot be pulled. A copy is an image that another node (a peer) sends after a failed or stalled pull.
/// </summary>
/// <remarks>The private methods that pull return an error message, which is empty on success.</remarks>
internal sealed class ImageFetcher(EngineClient client, TimeProvider time, ImageStore? store = null)
{
    /// <summary>Timeout for the registry's first response when the node already has a usable image.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(15);

    /// <summary>How long an unresponsive registry is skipped, so that it does not delay every start.</summary>
    private static readonly TimeSpan Cooldown = TimeSpan.FromMinutes(1);

    /// <summary>The timestamp of each registry's last timeout.</summary>
    private readonly ConcurrentDictionary<string, long> _unresponsive = new();

    private readonly ImagePuller _puller = new(client, time);
    private readonly PullFallback _fallback = new(time);

    /// <summary>Many tasks of one service start together: the image is pulled once.</summary>
    private readonly KeyedLock _pulls = new();

    private static string TimeoutError => $"the registry did not respond within {ResponseTimeout.TotalSeconds:0} s";

    /// <summary>Pulls a tag, which may have moved. On failure, uses the local image and notifies the task.</summary>
    /// <exception cref="RuntimeException">Rejected: the pull failed and there is no local image</exception>
    public async Task RefreshAsync(RuntimeTask task, CancellationToken ct)
    {
        if (task.Pull != PullPolicy.Always || ImageName.IsImmutable(task.Container.Image))
            return;
        var error = await PullAsync(task, force: true, ct);
        if (error.Length == 0)
            return;
        if (!await ExistsAsync(task.Container.Image, ct))
            throw Missing(task, $"pulling it failed: {error}");
        task.Notify($"using the image already on this node because the pull failed: {error}");
    }

    /// <summary>Pulls a missing image, or else gets it from another node.</summary>
    /// <returns>the name under which the engine has it</returns>
    /// <exception cref="RuntimeException">Rejected: the image is unavailable, or pulling is not allowed</exception>
    public async Task<string> FetchAsync(RuntimeTask task, CancellationToken ct)
    {
        var image = task.Container.Image;
        if (store is not null && PushedReference.IsPushed(image))
        {
            await store.RequirePushedAsync(image, ct);
            return PushedReference.EngineNameOf(image);
        }
        if (await ExistsAsync(image, ct))
            return image;
        if (await FindPeerCopyAsync(task, ct) is { } copy)
            return copy;
        if (task.Pull == PullPolicy.Never)
            throw Missing(task, $"the service's pull policy forbids pulling it ({ServiceOptions.Pull.Label})");
        if (ImageName.IsDigest(image))
            throw Missing(task, "an image cannot be pulled by its ID");
        if (await PullOrCopyAsync(task, ct) is { Length: > 0 } error)
            throw Missing(task, $"pulling it failed: {error}");
        return await FindPeerCopyAsync(task, ct) ?? image;
    }

    private Task<string> PullOrCopyAsync(RuntimeTask task, CancellationToken ct)
    {
        var peer = new PeerImage(task.ServiceId, task.Container.Image);
        if (store is null || !task.OffersPeerImages || !PeerImage.CanBeCopied(peer.Image))
            return PullAsync(task, force: false, ct);
        return _fallback.RunAsync(peer.Image, token => PullAsync(task, force: false, token), CopyAsync, ct);

        // Another task of the service may have received the copy in the meantime.
        async Task<string> CopyAsync(CancellationToken token) => await FindPeerCopyAsync(task, token) is null
            ? await store.Requests.RequestAsync(peer, peer.NameInEngine(task.Namespace), token)
            : "";
    }

    /// <returns>the tag of the service's <see cref="PeerImage"/>, if this node has it</returns>
    private async Task<string?> FindPeerCopyAsync(RuntimeTask task, CancellationToken ct)
    {
        if (store is null || !PeerImage.CanBeCopied(task.Container.Image))
            return null;
        var tag = new PeerImage(task.ServiceId, task.Container.Image).NameInEngine(task.Namespace);
        if (await store.FindPeerCopyAsync(tag, ct) is null)
            return null;
        task.Notify("using an image from another node because the pull failed or stalled");
        return tag;
    }

    private async Task<string> PullAsync(RuntimeTask task, bool force, CancellationToken ct)
    {
        var requestedAt = time.GetTimestamp();
        var image = task.Container.Image;
        // The containers of a pod share one X-Registry-Auth header, but may come from different registries.
        task = task with { RegistryAuth = RegistryCredentials.HeaderFor(image, task.RegistryAuth) };
        // The key includes the credentials, so a task cannot reuse the result of another task's authenticated pull.
        using var pullLock = await _pulls.EnterAsync($"{image} {task.RegistryAuth}", ct);
        var isPresent = await ExistsAsync(image, ct);
        if (isPresent && !force)
            return "";
        // Each holder of the lock leaves its outcome for the waiters. Reuse it if that pull began after this request.
        if (pullLock.Result is PullOutcome last && last.StartedAt >= requestedAt)
            return last.Error;
        var startedAt = time.GetTimestamp();
        var error = await (store?.TrackPullAsync(image, SendPullAsync, ct) ?? SendPullAsync());
        pullLock.Result = new PullOutcome(startedAt, error);
        return error;

        Task<string> SendPullAsync() => isPresent
            ? PullWithTimeoutAsync(task, ct)
            : _puller.PullAsync(image, task.RegistryAuth, () => _fallback.ReportProgress(image), ct);
    }

    /// <summary>Best-effort pull: the node has a usable image, so failures are returned, not thrown.</summary>
    private async Task<string> PullWithTimeoutAsync(RuntimeTask task, CancellationToken ct)
    {
        var registry = ImageName.TryParse(task.Container.Image, out var name) ? name.Registry : "";
        if (_unresponsive.TryGetValue(registry, out var since) && time.GetElapsedTime(since) < Cooldown)
            return TimeoutError;
        using var deadline = new Deadline(ResponseTimeout, time, ct);
        Action onProgress = deadline.Suspend;
        try
        {
            return await _puller.PullAsync(task.Container.Image, task.RegistryAuth, onProgress, deadline.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            _unresponsive[registry] = time.GetTimestamp();
            return TimeoutError;
        }
        catch (RuntimeException e)
        {
            return e.Message;
        }
    }

    private async Task<bool> ExistsAsync(string image, CancellationToken ct) =>
        await client.FindImageAsync(image, ct) is not null;

    private static RuntimeException Missing(RuntimeTask task, string reason) => new(
        RuntimeFailure.Rejected, $"No such image: {task.Container.Image}: it is not on this node, and {reason}");

    /// <param name="Error">empty on success</param>
    private sealed record PullOutcome(long StartedAt, string Error);
}
