using Orchestrator.Tests.Support.Raft;

namespace Orchestrator.Tests.Unit.Raft;

/// <summary>Blocks the next disk flush until released.</summary>
internal sealed class HeldFlush : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly TaskCompletionSource _reached = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ManualResetEventSlim _released = new();

    /// <param name="then">Runs inside the flush after the release. May throw.</param>
    /// <param name="suffix">Only files with this suffix are blocked.</param>
    public HeldFlush(FaultyDisk disk, Action? then = null, string suffix = ".log") => disk.OnFlush = path =>
    {
        if (!path.EndsWith(suffix, StringComparison.Ordinal))
            return;
        _reached.TrySetResult();
        _released.Wait(Timeout);
        then?.Invoke();
    };

    public Task Reached => _reached.Task.WaitAsync(Timeout);

    public void Release() => _released.Set();

    public void Dispose() => Release();
}
