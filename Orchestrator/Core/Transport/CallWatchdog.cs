using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Transport;

/// <summary>Releases the caller soon after a streaming call is over, even if the call never completes.</summary>
/// <remarks>If a connection breaks while a body ends, the HTTP/2 client may hold an internal lock forever, so reading,
/// cancelling and disposing never return. <see cref="PushContent"/> avoids the known causes. A call that still hangs is
/// abandoned, which leaks one thread.</remarks>
public sealed class CallWatchdog(TimeProvider clock)
{
    /// <summary>Longer than any orderly shutdown: see <see cref="PushContent"/>.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(7);

    private readonly TaskCompletionSource _finished = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="body">writes the request body; when it ends, the call must complete within the limit</param>
    public async Task WatchBodyAsync(Task body)
    {
        try
        {
            await body;
        }
        finally
        {
            _finished.TrySetResult();
        }
    }

    /// <param name="call">disposes its own resources; abandoned if it does not complete in time</param>
    /// <param name="ct">cancelling it starts the time limit, and cancels the call's own token asynchronously</param>
    public async Task RunAsync(Func<CancellationToken, Task> call, CancellationToken ct)
    {
        // A separate token, cancelled on another thread, so that a hung call cannot block the canceller.
        var lifetime = new CancellationTokenSource();
        await using var registration = ct.UnsafeRegister(_ =>
        {
            lifetime.CancelSoon();
            _finished.TrySetResult();
        }, null);
        var callTask = call(lifetime.Token);
        try
        {
            await Task.WhenAny(callTask, _finished.Task);
            await callTask.WaitAsync(Limit, clock, CancellationToken.None);
        }
        catch (TimeoutException)
        {
            lifetime.CancelSoon();
            if (!callTask.IsCompleted)
                throw new IOException("the connection was lost and did not close in time");
            await callTask;
        }
    }
}
