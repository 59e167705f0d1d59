namespace Orchestrator.Tests.Support.Builders;

/// <summary>Polls another process or thread for a condition. On timeout, reports the last value seen.</summary>
internal static class Eventually
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private const double MinPauseMs = 20;
    private const double MaxPauseMs = 250;

    /// <summary>Returns the first value that satisfies the condition.</summary>
    public static async Task<T> Get<T>(
        string missing, Func<Task<T>> read, Func<T, bool> expected, TimeSpan? patience = null,
        double pauseMs = MinPauseMs)
    {
        var limit = patience ?? Patience;
        var start = TimeProvider.System.GetTimestamp();
        object? last;
        while (true)
        {
            var readStart = TimeProvider.System.GetTimestamp();
            try
            {
                var seen = await read();
                if (expected(seen))
                    return seen;
                last = seen;
            }
            catch (HttpRequestException exception)
            {
                last = exception.Message;
            }
            if (TimeProvider.System.GetElapsedTime(start) >= limit)
                break;
            // Without a longer pause, a reading that starts a process would occupy a core for the whole wait.
            var cost = TimeProvider.System.GetElapsedTime(readStart).TotalMilliseconds;
            var pause = TimeSpan.FromMilliseconds(Math.Clamp(2 * cost, pauseMs, MaxPauseMs));
            await Task.Delay(pause, TimeProvider.System);
        }
        throw new AssertionException($"after {limit.TotalSeconds} s still missing: {missing}. Last seen: {Text(last)}");
    }

    public static Task True(string missing, Func<bool> look, TimeSpan? patience = null, double pauseMs = MinPauseMs) =>
        Get(missing, () => Task.FromResult(look()), seen => seen, patience, pauseMs);

    /// <param name="seen">supplies details for the timeout message</param>
    public static async Task TrueAsync(Func<bool> condition, string what, Func<string>? seen = null)
    {
        try
        {
            await True(what, condition);
        }
        catch (AssertionException missing) when (seen is not null)
        {
            throw new AssertionException($"{missing.Message} {seen()}");
        }
    }

    private static string Text(object? seen) =>
        seen is System.Collections.IEnumerable many and not string
            ? string.Join(", ", many.Cast<object>())
            : seen?.ToString() ?? "nothing";
}
