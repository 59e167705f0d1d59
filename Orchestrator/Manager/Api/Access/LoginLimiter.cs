using System.Net;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Api.Access;

/// <summary>Limits failed logins by address. Valid logins are exempt, so a faulty job locks nobody out.</summary>
internal sealed class LoginLimiter
{
    public const int Burst = 20;

    private const int RefillSeconds = 3;

    /// <summary>Beyond this all addresses are forgotten, which bounds the memory.</summary>
    private const int MaxAddresses = 10_000;

    private readonly Dictionary<IPAddress, TokenBucket> _buckets = [];
    private readonly Lock _lock = new();

    /// <exception cref="ApiException">the address has failed too often</exception>
    public void Charge(HttpContext http, TimeProvider time)
    {
        var client = ClientAddress.LimitKey(http.Connection.RemoteIpAddress ?? IPAddress.None);
        lock (_lock)
        {
            if (_buckets.Count >= MaxAddresses)
                _buckets.Clear();
            if (_buckets.GetOrAdd(client, _ => new TokenBucket(Burst, 1.0 / RefillSeconds, time)).TryTake())
                return;
        }
        http.Response.Headers.RetryAfter = $"{RefillSeconds}";
        throw new ApiException(StatusCodes.Status429TooManyRequests,
            $"too many failed logins from this address: check the credential, and retry in {RefillSeconds} s");
    }
}
