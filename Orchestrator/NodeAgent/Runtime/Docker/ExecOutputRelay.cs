using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Sends the output of an exec command to the client. The Docker engine discards output that is still unread
/// 2 s after the command has exited. So while a slow client blocks a send, this class polls for the exit, and then
/// reads the remaining output ahead into memory.</summary>
internal sealed class ExecOutputRelay(ExecOutput output, ExecStatus status, TaskChannel channel, TimeProvider time)
{
    /// <summary>The engine and the pipes before it hold about 1.5 MB.</summary>
    private const int MaxReadAheadBytes = 8 << 20;

    private static readonly TimeSpan SendWait = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ExitCheckInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan SlowResponse = TimeSpan.FromMilliseconds(200);

    private bool _hasExited;

    public async Task RunAsync(CancellationToken ct)
    {
        var checkedAt = time.GetTimestamp();
        while (await output.ReadAsync(ct) is { } frame)
        {
            var sending = channel.SendAsync(frame, ct).AsTask();
            while (!sending.IsCompleted)
            {
                await sending.WaitAsync(SendWait, time, CancellationToken.None)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (time.GetElapsedTime(checkedAt) < ExitCheckInterval)
                    continue;
                await ReadAheadIfExitedAsync(ct);
                checkedAt = time.GetTimestamp();
            }
            await sending;
        }
    }

    private async Task ReadAheadIfExitedAsync(CancellationToken ct)
    {
        if (!_hasExited)
            _hasExited = status.FoundProcess is { } process ? !process.IsRunning : await QueryHasExitedAsync(ct);
        if (_hasExited)
            await output.ReadAheadAsync(MaxReadAheadBytes, ct);
    }

    private async Task<bool> QueryHasExitedAsync(CancellationToken ct)
    {
        using var query = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var reading = UnblockEngineAsync(query.Token);
        try
        {
            return await status.HasExitedAsync(ct);
        }
        catch (RuntimeException)
        {
            return false; // if the engine is gone, the output ends too
        }
        finally
        {
            await query.CancelAndWaitAsync(reading);
        }
    }

    /// <summary>If the engine responds slowly, it may be blocked on the unread output, so this reads ahead. It fills
    /// only half of the buffer, in case the engine was merely slow and the command is still running.</summary>
    private async Task UnblockEngineAsync(CancellationToken ct)
    {
        await Task.Delay(SlowResponse, time, ct);
        await output.ReadAheadAsync(MaxReadAheadBytes / 2, ct);
    }
}
