namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>Limits retries to a fifth of the requests after a burst, so they cannot multiply an overload.</summary>
internal sealed class RetryBudget
{
    public const int Burst = 100;
    public const int RequestsPerRetry = 5;

    /// <summary>Each request adds 1, and each retry costs the requests per retry.</summary>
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
