using System.Collections.Concurrent;

namespace Orchestrator.Manager.Api.Http;

/// <summary>
/// Limits how many large request bodies are in memory at once. Other requests wait partly read, which costs the daemon
/// only one connection buffer each, however many clients send slowly.
/// </summary>
internal sealed class RequestBodyLimiter : IDisposable
{
    public const int Count = 16;

    /// <summary>One user's slow requests must leave permits for the others.</summary>
    private const int CountPerUser = 4;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly SemaphoreSlim _free = new(Count);

    /// <summary>Users share a fixed number of semaphores, which bounds the memory.</summary>
    private readonly ConcurrentDictionary<int, SemaphoreSlim> _shares = new();

    /// <param name="user">null for a local caller</param>
    /// <returns>a handle that holds no permit yet; disposing it releases any permit that it has acquired</returns>
    public Place None(string? user = null) => new(this, user);

    public void Dispose()
    {
        _free.Dispose();
        foreach (var share in _shares.Values)
            share.Dispose();
    }

    internal sealed class Place(RequestBodyLimiter limiter, string? user) : IDisposable
    {
        private SemaphoreSlim? _share;
        private SemaphoreSlim? _permit;

        /// <exception cref="ApiException">no permit became free in time</exception>
        public async ValueTask TakeAsync(CancellationToken ct)
        {
            if (user is not null)
                _share ??= await WaitAsync(limiter._shares.GetOrAdd(
                    user.GetHashCode(StringComparison.Ordinal) & 0xffff, static _ => new(CountPerUser)), ct);
            _permit ??= await WaitAsync(limiter._free, ct);
        }

        public void Dispose()
        {
            _permit?.Release();
            _share?.Release();
            (_permit, _share) = (null, null);
        }

        private static async Task<SemaphoreSlim> WaitAsync(SemaphoreSlim permits, CancellationToken ct) =>
            await permits.WaitAsync(Timeout, ct)
                ? permits
                : throw ApiException.Unavailable("too many other large requests are still being sent: try again");
    }
}
