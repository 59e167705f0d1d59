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
    private readonly ConcurrentDictionary<int, SemaphoreSlim> _userPermits = new();

    /// <param name="user">null for a local caller</param>
    /// <returns>a handle that holds no permit yet; disposing it releases any permit that it has acquired</returns>
    public Lease CreateLease(string? user = null) => new(this, user);

    public void Dispose()
    {
        _free.Dispose();
        foreach (var permits in _userPermits.Values)
            permits.Dispose();
    }

    internal sealed class Lease(RequestBodyLimiter limiter, string? user) : IDisposable
    {
        private SemaphoreSlim? _userPermit;
        private SemaphoreSlim? _permit;

        /// <exception cref="ApiException">no permit became free in time</exception>
        public async ValueTask AcquireAsync(CancellationToken ct)
        {
            if (user is not null)
                _userPermit ??= await WaitAsync(limiter._userPermits.GetOrAdd(
                    user.GetHashCode(StringComparison.Ordinal) & 0xffff, static _ => new(CountPerUser)), ct);
            _permit ??= await WaitAsync(limiter._free, ct);
        }

        public void Dispose()
        {
            _permit?.Release();
            _userPermit?.Release();
            (_permit, _userPermit) = (null, null);
        }

        private static async Task<SemaphoreSlim> WaitAsync(SemaphoreSlim permits, CancellationToken ct) =>
            await permits.WaitAsync(Timeout, ct)
                ? permits
                : throw ApiException.Unavailable("too many other large requests are still being sent: try again");
    }
}
