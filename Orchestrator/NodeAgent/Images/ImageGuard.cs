using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.NodeAgent.Images;

/// <summary>Protects images from <c>swarmnet image push</c> against <c>docker image prune</c> while services need
/// them. Also detects when such an image was removed from the engine.</summary>
/// <param name="readUse">queries the leader for the images that services use; null if no leader responds</param>
internal sealed partial class ImageGuard(
    AgentContext agent, NodeStorage storage, Func<EngineUseRequest, CancellationToken, Task<EngineUse?>> readUse)
{
    /// <summary>Short at first, because a deployment usually follows a push.</summary>
    private static readonly Backoff Interval = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30), Jitter: 0);

    private readonly ILogger _log = agent.Loggers.For("Agents.Images.ImageGuard");
    private readonly Signal _changed = new(agent.Clock);
    private int _checksSinceChange;

    public void ImagesChanged()
    {
        Volatile.Write(ref _checksSinceChange, 0);
        _changed.Set();
    }

    /// <summary>Runs until cancelled. A node without pushed images sends no request.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        if (storage.Images is not { } images)
            return;
        var mayHaveProtectedImages = false; // then a check must release them, even if no pushed image is left
        while (true)
        {
            if (images.Pushed.IsEmpty && !mayHaveProtectedImages)
            {
                await _changed.WaitAsync(ct);
                continue;
            }
            await _changed.WaitAsync(Interval.Delay(Interlocked.Increment(ref _checksSinceChange), 0), ct);
            var hasSucceeded = await TryProtectAsync(images, ct);
            mayHaveProtectedImages = !hasSucceeded || !images.Pushed.IsEmpty;
        }
    }

    /// <summary>Ends all protection when the node leaves its cluster. Call it after the session has ended.</summary>
    /// <exception cref="RuntimeException">the engine does not respond</exception>
    public Task ReleaseAsync(CancellationToken ct) =>
        storage.Images is { Pushed.IsEmpty: false } images ? ProtectAsync(images, new(), ct) : Task.CompletedTask;

    private async Task ProtectAsync(ImageStore store, EngineUse use, CancellationToken ct)
    {
        await store.ProtectAsync(use.Images.Select(used => used.Image), ct);
        await store.ArchiveAsync(use.IdleImages, storage.Disks.HasSpace, ct);
    }

    private async Task<bool> TryProtectAsync(ImageStore store, CancellationToken ct)
    {
        try
        {
            await store.RefreshAsync(ct);
            if (await readUse(new EngineUseRequest { RemovesImages = true }, ct) is not { } use)
                return false;
            await ProtectAsync(store, use, ct);
            return true;
        }
        catch (RuntimeException e)
        {
            LogUnprotected(e.Message);
            return false;
        }
    }

    [LoggerMessage(LogLevel.Information, "cannot protect the pushed images from a prune, retrying: {Error}")]
    private partial void LogUnprotected(string error);
}
