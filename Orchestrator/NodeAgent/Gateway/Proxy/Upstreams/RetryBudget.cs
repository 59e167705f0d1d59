namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>Allows a burst of retries, then one per five requests, so that they cannot amplify an overload.</summary>
internal sealed class RetryBudget
{
    public const int Burst = 100;
    public const int RequestsPerRetry = 5;

    /// <summary>A token bucket: each request adds 1, and each retry costs <see cref="RequestsPerRetry"/>.</summary>
    private int _balance = Burst * RequestsPerRetry;

    public void CountRequest()
    {
        if (Volatile.Read(ref _balance) < Burst * RequestsPerRetry)
            Interlocked.Increment(ref _balance);
    }

    public bool TryRetry()
    {
        if (Interlocked.Add(ref _balance, -RequestsPerRetry) >= 0)
            return true;
        Interlocked.Add(ref _balance, RequestsPerRetry);
        return false;
    }
}
