using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Networks;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>Whether the kernel accepts <c>socket</c> rules. A failure may be transient, so it is retried.</summary>
/// <param name="probe">throws a <see cref="NetworkException"/> if the rules are rejected</param>
internal sealed partial class SocketMatchProbe(Func<CancellationToken, Task> probe, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(1);

    private bool _isSupported;
    private long? _failedAt;
    private string _logged = "";

    internal async Task<bool> IsSupportedAsync(CancellationToken ct)
    {
        if (_isSupported || (_failedAt is { } failedAt && time.GetElapsedTime(failedAt) < RetryInterval))
            return _isSupported;
        try
        {
            await probe(ct);
            _isSupported = true;
        }
        catch (NetworkException e)
        {
            if (e.Message != _logged)
                LogUnsupported(e.Message);
            (_failedAt, _logged) = (time.GetTimestamp(), e.Message);
        }
        return _isSupported;
    }

    [LoggerMessage(LogLevel.Warning,
        "Cannot use the kernel module nft_socket, so mesh connections are refused while the proxy restarts: {Reason}")]
    private partial void LogUnsupported(string reason);
}
