using Microsoft.Extensions.Logging;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft;

/// <summary>Periodically rotates the Raft log's encryption key. Each manager has its own key.</summary>
public sealed partial class KeyRotation(RaftNode node, ILogger logger)
{
    public static readonly TimeSpan Lifetime = TimeSpan.FromDays(90);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(10);

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            await Task.Delay(CheckInterval, node.Time, ct);
            if (node.Time.GetUtcNow() - node.KeysChangedAt < Lifetime)
                continue;
            try
            {
                await node.RotateKeyAsync(ct);
                LogRotated();
            }
            catch (ProposalException e)
            {
                LogUnfinished(e.Message);
            }
        }
    }

    [LoggerMessage(LogLevel.Information,
        "the Raft log key was rotated, and the files encrypted with the old key were deleted")]
    private partial void LogRotated();

    [LoggerMessage(LogLevel.Warning, "the rotation of the Raft log key is not complete: {Why}")]
    private partial void LogUnfinished(string why);
}
